//! Authenticates access tokens and decides who may administer.
//!
//! First the signature must fit a published key of the token's issuer. Then the tenant, client, session and account
//! must still be live, according to the view and the user database, so a token ends with its session and not at its
//! `exp`. A look-up that fails refuses the request. The key is chosen by issuer, tenant and kid alone.

use std::collections::BTreeSet;
use std::mem;
use std::sync::Arc;

use arc_swap::ArcSwapOption;
use futures::future::{BoxFuture, FutureExt as _};
use hellojohn_cluster::ControlPlane;
use hellojohn_control::documents::TenantStatus;
use hellojohn_control::{KeyRing, Slug, TenantEntry, Timestamp, View};
use hellojohn_crypto::jwt::{AccessClaims, ExpectedClaims, TokenError, UnverifiedToken, keys_of};
use hellojohn_domain::clock::Clock;
use hellojohn_domain::refresh_token::FamilyId;
use hellojohn_domain::role::Role;
use hellojohn_domain::user::{User, UserId, UserStatus};
use hellojohn_store::pg::token_status::{ClaimedSession, TokenStatus};
use serde_json::{Map, Value};

use super::principal::{ADMIN_SCOPE, Authorizer, Principal};
use super::tokens::SYS_CLAIM;
use super::user_store::UserStores;
use super::{AdminRights, Code, Error, Result};
use crate::break_glass;

/// Who may administer the installation.
#[derive(Debug, Clone)]
pub struct AdminPolicy {
    /// `ADMIN_ENFORCE`. If off, any live token of an admin tenant may administer. Cluster mode refuses to run with
    /// it off.
    pub enforce: bool,
    /// `ADMIN_SUBS`.
    pub subs: BTreeSet<String>,
    /// `ADMIN_TENANTS`.
    pub tenants: Arc<[Slug]>,
}

/// The person that a verified access token speaks for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TokenPerson {
    /// The tenant.
    pub tenant: Slug,
    /// The account.
    pub user: UserId,
    /// The session.
    pub session: FamilyId,
    /// The token's `jti`.
    pub token_id: String,
    /// The token's end.
    pub expires_at: Timestamp,
}

/// The owner of a live access token.
pub(super) struct TokenOwner {
    /// The verified token.
    pub(super) principal: Principal,
    /// The token's claims for applications, such as `roles`.
    pub(super) rights: Map<String, Value>,
    /// Their tenant.
    pub(super) entry: Arc<TenantEntry>,
    /// Their account.
    pub(super) user: User,
}

/// Verifies access tokens. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Authenticator {
    plane: ControlPlane,
    stores: UserStores,
    clock: Arc<dyn Clock>,
    admins: AdminPolicy,
    /// `jti` of the last break-glass token that was logged, and the minute in which it was.
    logged_break_glass: Arc<ArcSwapOption<(String, i64)>>,
}

/// A token whose signature and claims are valid.
struct VerifiedToken {
    claims: AccessClaims,
    entry: Arc<TenantEntry>,
    /// Whether the global issuer signed it.
    global: bool,
}

impl Authenticator {
    /// Whether `ADMIN_SUBS` names the account.
    pub(super) fn is_in_admin_subs(&self, user: UserId) -> bool {
        self.admins.subs.contains(&user.to_string())
    }

    /// An authenticator that trusts the keys of `plane`'s view.
    pub fn new(plane: ControlPlane, stores: UserStores, clock: Arc<dyn Clock>, admins: AdminPolicy) -> Self {
        if !admins.enforce {
            tracing::warn!("ADMIN_ENFORCE is off: every valid token of an admin tenant may administer");
        }
        Self { plane, stores, clock, admins, logged_break_glass: Arc::default() }
    }

    /// The person that a token of ours speaks for. Does not check whether the session is still live.
    ///
    /// # Errors
    /// `invalid_token`.
    pub fn read_person(&self, bearer: &str) -> Result<TokenPerson> {
        let view = self.plane.view();
        let token = UnverifiedToken::parse(bearer).map_err(token_refused)?;
        let VerifiedToken { claims, .. } = verify_for_us(&view, token, self.clock.now())?;
        person_in(&claims)
    }

    /// The claims of an access token of ours. Does not check whether it is still live.
    ///
    /// # Errors
    /// `invalid_token`.
    pub(super) fn verify(&self, bearer: &str) -> Result<AccessClaims> {
        let token = UnverifiedToken::parse(bearer).map_err(token_refused)?;
        Ok(verify_for_any_audience(&self.plane.view(), token, self.clock.now())?.claims)
    }

    /// The claims of an access token of ours, for any audience, and the person's account, if the token and its session,
    /// client and tenant are live.
    ///
    /// # Errors
    /// `invalid_token`; `storage_unavailable` if a look-up fails.
    pub(super) async fn verify_live(&self, bearer: &str) -> Result<(AccessClaims, Option<User>)> {
        let view = self.plane.view();
        let token = UnverifiedToken::parse(bearer).map_err(token_refused)?;
        let verified = verify_for_any_audience(&view, token, self.clock.now())?;
        if verified.claims.sid.is_some() {
            let (verified, standing) = self.check_live(verified).await?;
            return Ok((verified.claims, Some(standing.user)));
        }
        self.check_client_live(&verified).await?;
        Ok((verified.claims, None))
    }

    /// Checks the token of a client itself.
    async fn check_client_live(&self, VerifiedToken { claims, entry, .. }: &VerifiedToken) -> Result<()> {
        match entry.tenant.status {
            TenantStatus::Active => {}
            TenantStatus::Suspended => return Err(invalid_token("the tenant is suspended")),
        }
        // A client that was deleted and created again is another client.
        let client = entry.clients.get(claims.client_id.as_str());
        if client.is_none_or(|client| !client.enabled || claims.iat < client.created_at.secs()) {
            return Err(invalid_token("the client is gone"));
        }
        // Without a database no token was ever denied.
        if !self.stores.has_no_database(&entry.tenant) {
            let mut work = self.stores.read(&entry.tenant).await?;
            let denied = work.denied_jtis().contains(&claims.jti).await?;
            if denied {
                return Err(invalid_token("the token is denied"));
            }
        }
        Ok(())
    }

    async fn check_live(&self, verified: VerifiedToken) -> Result<(VerifiedToken, TokenStatus)> {
        let person = person_in(&verified.claims)?;
        match verified.entry.tenant.status {
            TenantStatus::Active => {}
            TenantStatus::Suspended => return Err(invalid_token("the tenant is suspended")),
        }
        let TokenPerson { tenant, user, session, token_id: jti, .. } = person;
        let standing = self
            .stores
            .token_status(&verified.entry.tenant, ClaimedSession { tenant, jti, session, user })
            .await?;
        let standing = standing.ok_or_else(|| invalid_token("the account is gone"))?;
        let client = verified.entry.clients.get(verified.claims.client_id.as_str());
        let client = client.filter(|client| client.enabled).map(|client| client.id);
        let why = match &standing {
            TokenStatus { denied: true, .. } => "the token is denied",
            TokenStatus { session_live: false, .. } => "the session is over",
            TokenStatus { client_uuid, .. } if client_uuid.is_none() || *client_uuid != client => {
                "the client is gone"
            }
            TokenStatus { user, .. } => match user.status {
                UserStatus::Active => return Ok((verified, standing)),
                UserStatus::Disabled | UserStatus::Locked => "the account is not active",
            },
        };
        Err(invalid_token(why))
    }

    /// The owner of a live access token.
    ///
    /// # Errors
    /// `invalid_token`; `storage_unavailable` if a look-up fails.
    pub(super) async fn find_owner(&self, bearer: &str) -> Result<TokenOwner> {
        let view = self.plane.view();
        let token = UnverifiedToken::parse(bearer).map_err(token_refused)?;
        let verified = verify_for_us(&view, token, self.clock.now())?;
        let (VerifiedToken { mut claims, entry, .. }, standing) = self.check_live(verified).await?;
        let rights = mem::take(&mut claims.rights);
        let principal = principal_of(claims, standing.delegated);
        Ok(TokenOwner { principal, rights, entry, user: standing.user })
    }

    /// Logs the use of a break-glass token once a minute. Each write made with it has its own audit record.
    fn log_break_glass(&self, principal: &Principal) {
        let minute = self.clock.now().secs() / 60;
        if self
            .logged_break_glass
            .load()
            .as_deref()
            .is_some_and(|(jti, at)| *jti == principal.token_id && *at == minute)
        {
            return;
        }
        self.logged_break_glass.store(Some(Arc::new((principal.token_id.clone(), minute))));
        tracing::warn!(
            target: "audit",
            actor = principal.actor(),
            jti = principal.token_id,
            "a break-glass token is used"
        );
    }

    async fn find_administrator(&self, bearer: &str) -> Result<Principal> {
        let view = self.plane.view();
        let token = UnverifiedToken::parse(bearer).map_err(token_refused)?;
        if token.tid() == break_glass::TENANT {
            let principal = break_glass::verify(&view, token, self.clock.now())?;
            self.log_break_glass(&principal);
            return Ok(principal);
        }
        let verified = verify_for_us(&view, token, self.clock.now())?;
        if verified.claims.sid.is_none() {
            return self.find_service_account(verified).await;
        }
        let (verified, standing) = self.check_live(verified).await?;
        if standing.delegated && !verified.claims.scope.split(' ').any(|scope| scope == ADMIN_SCOPE) {
            return forbidden("the token is for an application, which was not given the scope sys:admin");
        }
        let rights = if self.admins.tenants.contains(&verified.entry.tenant.slug) {
            self.rights_in_admin_tenant(&verified, &standing)?
        } else {
            // Tokens do not tell tenant roles, so that logins need not read them.
            self.rights_of_account(&verified.entry, &standing.user).await?
        };
        if rights == AdminRights::None {
            return forbidden("the tenant is not in ADMIN_TENANTS, and the person has no tenant role");
        }
        Ok(Principal { rights, ..principal_of(verified.claims, standing.delegated) })
    }

    fn rights_in_admin_tenant(
        &self,
        verified: &VerifiedToken,
        standing: &TokenStatus,
    ) -> Result<AdminRights> {
        if !verified.global {
            return forbidden("the token is not from the global issuer");
        }
        if verified.entry.tenant.settings.user_store.is_some() {
            return forbidden("a tenant with a database of its own has no administrators");
        }
        let claimed = claimed_rights(&verified.claims);
        // The token may be older than a change in the database, so both must say it.
        let flagged = claimed.is_admin && standing.user.sys_admin;
        let role = claimed.has_role && standing.admin_role;
        if !self.admins.enforce || flagged || role || self.admins.subs.contains(&verified.claims.sub) {
            return Ok(AdminRights::Installation);
        }
        forbidden("not an administrator")
    }

    /// The rights of an account as the database tells them, without any token.
    ///
    /// # Errors
    /// `storage_unavailable`.
    pub(super) async fn rights_of_account(&self, entry: &TenantEntry, user: &User) -> Result<AdminRights> {
        let roles = self.stores.read(&entry.tenant).await?.roles().of_user(user.id).await?;
        if !self.admins.tenants.contains(&entry.tenant.slug) {
            let roles: Vec<_> = roles.iter().filter_map(Role::in_tenant).collect();
            return Ok(if roles.is_empty() {
                AdminRights::None
            } else {
                AdminRights::Tenant(entry.tenant.slug.clone(), roles)
            });
        }
        let has_role = roles.iter().any(|role| role.as_str() == Role::ADMIN);
        let administers =
            !self.admins.enforce || user.sys_admin || has_role || self.is_in_admin_subs(user.id);
        let counts = administers && entry.tenant.settings.user_store.is_none();
        Ok(if counts { AdminRights::Installation } else { AdminRights::None })
    }

    /// The client behind its own token, with the role that it has now.
    async fn find_service_account(&self, verified: VerifiedToken) -> Result<Principal> {
        let (claims, slug) = (&verified.claims, &verified.entry.tenant.slug);
        let role = verified.entry.clients.get(claims.client_id.as_str()).and_then(|client| client.admin_role);
        let role = role.filter(|_| claims.sub == claims.client_id && !self.admins.tenants.contains(slug));
        let role = role.ok_or_else(|| {
            invalid_token("the token speaks for no person, and its client has no admin_role")
        })?;
        self.check_client_live(&verified).await?;
        let rights = AdminRights::Tenant(slug.clone(), vec![role]);
        Ok(Principal { rights, ..principal_of(verified.claims, false) })
    }
}

fn forbidden<T>(why: &'static str) -> Result<T> {
    Err(Error::new(Code::Forbidden).context(why))
}

impl Authorizer for Authenticator {
    fn authenticate<'a>(&'a self, bearer: &'a str) -> BoxFuture<'a, Result<Principal>> {
        async move { Ok(self.find_owner(bearer).await?.principal) }.boxed()
    }

    fn authorize_admin<'a>(&'a self, bearer: &'a str) -> BoxFuture<'a, Result<Principal>> {
        self.find_administrator(bearer).boxed()
    }
}

/// Verifies a token against the key set of its issuer and tenant.
///
/// A tenant that switched to its own issuer may have older tokens of the global issuer. Those verify with the
/// global keys while these are published.
fn verify_for_us(view: &View, token: UnverifiedToken<'_>, now: Timestamp) -> Result<VerifiedToken> {
    let verified = verify_for_any_audience(view, token, now)?;
    // Our routes take only tokens that are for the client they were issued to.
    if !verified.claims.aud.contains(&verified.claims.client_id) {
        return Err(token_refused(TokenError::WrongAudience));
    }
    Ok(verified)
}

/// As [`verify_for_us`], for any audience.
fn verify_for_any_audience(view: &View, token: UnverifiedToken<'_>, now: Timestamp) -> Result<VerifiedToken> {
    let slug = Slug::parse(token.tid()).map_err(|_| invalid_token("the token names no tenant"))?;
    let entry = view.tenant(&slug).ok_or_else(|| invalid_token("the token names an unknown tenant"))?;
    let issuer = token.iss().to_owned();
    let global = issuer == view.global_issuer();
    if !global && issuer != view.issuer_of(entry) {
        return Err(token_refused(TokenError::WrongIssuer));
    }
    let ring: &KeyRing = if global { view.global_keys() } else { &entry.keys };
    let find = keys_of(|kid| ring.get(kid.as_str()).map(AsRef::as_ref));
    let expect = ExpectedClaims { issuer: &issuer, audience: None, tenant: Some(slug.as_str()) };
    let claims = token.verify(&find, now, &expect).map_err(token_refused)?;
    Ok(VerifiedToken { claims, entry: Arc::clone(entry), global })
}

/// The person that a principal is.
///
/// # Errors
/// `invalid_token` for a token without a person: that of a client, or a break-glass token.
pub fn person_of(principal: &Principal) -> Result<TokenPerson> {
    let Principal { tenant, subject, session_id, token_id, expires_at, .. } = principal;
    person(tenant, subject, session_id.as_deref(), token_id, *expires_at)
}

fn person_in(claims: &AccessClaims) -> Result<TokenPerson> {
    let AccessClaims { tid, sub, sid, jti, exp, .. } = claims;
    person(tid, sub, sid.as_deref(), jti, Timestamp::from_secs(*exp))
}

fn person(
    tenant: &str,
    subject: &str,
    session: Option<&str>,
    jti: &str,
    end: Timestamp,
) -> Result<TokenPerson> {
    let nobody = || invalid_token("the token speaks for no person");
    let session = session.and_then(|sid| sid.parse().ok()).map(FamilyId);
    Ok(TokenPerson {
        tenant: Slug::parse(tenant).map_err(|_| nobody())?,
        user: subject.parse().map_err(|_| nobody())?,
        session: session.ok_or_else(nobody)?,
        token_id: jti.to_owned(),
        expires_at: end,
    })
}

/// `delegated` is as in [`Principal`]. The session tells it, no claim does.
pub(super) fn principal_of(claims: AccessClaims, delegated: bool) -> Principal {
    Principal {
        subject: claims.sub,
        tenant: claims.tid,
        client_id: Some(claims.client_id),
        session_id: claims.sid,
        token_id: claims.jti,
        scopes: claims.scope.split(' ').filter(|scope| !scope.is_empty()).map(str::to_owned).collect(),
        expires_at: Timestamp::from_secs(claims.exp),
        delegated,
        rights: AdminRights::None,
    }
}

/// The administrator's rights in the claim `custom`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct ClaimedRights {
    pub(super) is_admin: bool,
    pub(super) has_role: bool,
}

pub(super) fn claimed_rights(claims: &AccessClaims) -> ClaimedRights {
    let Some(sys) = claims.custom.as_ref().and_then(|custom| custom.get(SYS_CLAIM)) else {
        return ClaimedRights::default();
    };
    let roles = sys.get("roles").and_then(Value::as_array);
    ClaimedRights {
        is_admin: sys.get("is_admin").and_then(Value::as_bool) == Some(true),
        has_role: roles.is_some_and(|roles| roles.iter().any(|role| role.as_str() == Some(Role::ADMIN))),
    }
}

pub(super) fn token_refused(error: TokenError) -> Error {
    invalid_token(&error.to_string())
}

pub(super) fn invalid_token(why: &str) -> Error {
    Error::new(Code::InvalidToken).context(why)
}
