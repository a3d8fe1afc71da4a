//! Authenticates access tokens.
//!
//! First the signature must fit a published key of the token's issuer. Then the tenant, client, session and account
//! must still be live, according to the view and the user database, so a token ends with its session and not at its
//! `exp`. A look-up that fails refuses the request. The key is chosen by issuer, tenant and kid alone.
//!
//! `tokens::dpop` decides who may use a bound token. `sessions::api_keys` checks API keys.

pub(crate) mod session_state;

use std::mem;
use std::net::IpAddr;
use std::sync::Arc;

use arc_swap::ArcSwapOption;
use futures::future::{BoxFuture, FutureExt as _};
use hellojohn_cluster::ControlPlane;
use hellojohn_control::documents::{Client, HookKind};
use hellojohn_control::{KeyRing, Slug, TenantEntry, Timestamp, View};
use hellojohn_crypto::jwt::{AccessClaims, ExpectedClaims, TokenError, UnverifiedToken, keys_of};
use hellojohn_crypto::paseto::{UnverifiedPaseto, is_paseto};
use hellojohn_crypto::signer::KeyOpener;
use hellojohn_domain::accounts::user::{User, UserId};
use hellojohn_domain::login::provenance::Provenance;
use hellojohn_domain::roles::role::Role;
use hellojohn_domain::runtime::clock::Clock;
use hellojohn_domain::sessions::organization_key::OrganizationKey;
use hellojohn_domain::sessions::refresh_token::FamilyId;
use hellojohn_store::pg::tokens::status::{ClaimedSession, TokenStatus};
use serde_json::{Map, Value};

use super::hook_claims::renew_hook_claims;
use super::losable_claims::LosableClaims;
use super::organization_keys::check_machine_token;
use super::paseto::verifies_paseto;
use super::subjects::user_of_subject;
use super::{SYS_CLAIM, renew_organization_claims};
use crate::access::client_tokens::check_client_token;
use crate::access::delegation::{check_actors_unrevoked, client_of_session};
use crate::access::{
    AccessPoint, AccessPolicy, AccessRefusal, AccessRequest, AllowedAccess, FactSource, Grant, check_tenant,
    invalid_token, may_depend_on_roles, narrow_claims,
};
use crate::request::presenter::Presenter;
use crate::request::principal::{ADMIN_SCOPE, Authorizer, Principal, PrincipalGrant};
use crate::tokens::break_glass;
use crate::tokens::dpop::check_possession;
use crate::user_store::UserStores;
use crate::{AdminRights, Code, Error, Result};

/// It reveals nothing, because the holder can read the audience in the token.
const FOR_AN_API: &str = "the token's audience is an API: read the claims from the ID token, or request the token without \
    resource and list the API in the client's default_audiences";

/// The user that a verified access token speaks for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TokenUser {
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
pub(crate) struct TokenOwner {
    /// The verified token.
    pub(crate) principal: Principal,
    /// The token's claims for applications, such as `roles`.
    pub(crate) rights: Map<String, Value>,
    /// How the session was authenticated (RFC 8176).
    pub(crate) amr: Vec<String>,
    pub(crate) provenance: Provenance,
    /// Their tenant.
    pub(crate) entry: Arc<TenantEntry>,
    /// Their account.
    pub(crate) user: User,
}

/// Verifies access tokens. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Authenticator {
    plane: ControlPlane,
    stores: UserStores,
    clock: Arc<dyn Clock>,
    access: AccessPolicy,
    /// The view has no public PASETO keys. They are derived from opened keys.
    keys: Arc<KeyOpener>,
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

/// The token of a user that has passed an access point.
struct LiveToken {
    user: User,
    /// As in [`Principal`].
    delegated: bool,
    provenance: Provenance,
    grant: PrincipalGrant,
    rights: AdminRights,
    rights_expire_at: Option<Timestamp>,
}

impl Authenticator {
    /// An authenticator that trusts the keys of `plane`'s view.
    pub fn new(
        plane: ControlPlane,
        stores: UserStores,
        clock: Arc<dyn Clock>,
        access: AccessPolicy,
        keys: Arc<KeyOpener>,
    ) -> Self {
        Self { plane, stores, clock, access, keys, logged_break_glass: Arc::default() }
    }

    /// The user that a token of ours speaks for. Does not check whether the session is still live.
    ///
    /// # Errors
    /// `invalid_token`.
    pub fn read_token_user(&self, bearer: &str) -> Result<TokenUser> {
        let view = self.plane.view();
        let token = UnverifiedToken::parse(bearer).map_err(token_refused)?;
        let VerifiedToken { claims, .. } = verify_for_us(&view, token, self.clock.now())?;
        token_user_in(&claims)
    }

    /// The claims of an access token of ours. Does not check whether it is still live.
    ///
    /// # Errors
    /// `invalid_token`.
    pub(crate) fn verify(&self, bearer: &str) -> Result<AccessClaims> {
        let token = UnverifiedToken::parse(bearer).map_err(token_refused)?;
        Ok(verify_for_any_audience(&self.plane.view(), token, self.clock.now())?.claims)
    }

    /// The claims of an access token of ours, for any audience, and the user's account, if the token and its session,
    /// client and tenant are live. Only this function accepts PASETO. The caller must heed `cnf`.
    ///
    /// # Errors
    /// `invalid_token`; `storage_unavailable` if a look-up fails.
    pub(crate) async fn verify_live(&self, bearer: &str) -> Result<(AccessClaims, Option<User>)> {
        let view = self.plane.view();
        let mut verified = if is_paseto(bearer) {
            self.verify_paseto(&view, bearer)?
        } else {
            let token = UnverifiedToken::parse(bearer).map_err(token_refused)?;
            verify_for_any_audience(&view, token, self.clock.now())?
        };
        if verified.claims.sid.is_some() {
            let live = self.check_live(&mut verified, AccessPoint::Introspection, None).await?;
            return Ok((verified.claims, Some(live.user)));
        }
        if let Some(key) = OrganizationKey::id_in_subject(&verified.claims.sub) {
            Box::pin(check_machine_token(&self.stores, &verified.entry, key, &mut verified.claims)).await?;
            return Ok((verified.claims, None));
        }
        if let Some(losable) =
            LosableClaims::of(&verified.entry, &verified.claims, AccessPoint::Introspection)
        {
            losable.narrow_for_service(&mut verified.claims.rights);
        }
        Box::pin(check_client_token(
            &self.stores,
            &verified.entry,
            &mut verified.claims,
            AccessPoint::Introspection,
            None,
        ))
        .await?;
        Ok((verified.claims, None))
    }

    fn verify_paseto(&self, view: &View, bearer: &str) -> Result<VerifiedToken> {
        let token = UnverifiedPaseto::parse(bearer).map_err(token_refused)?;
        let issuer = token.iss().to_owned();
        let (entry, ring, global) = find_key_set(view, token.tid(), &issuer)?;
        let slug = &entry.tenant.slug;
        let key = ring.get(token.kid().as_str()).filter(|key| verifies_paseto(key));
        let key = key.ok_or_else(|| token_refused(TokenError::UnknownKey))?;
        let opened = self.keys.open((!global).then_some(slug), key).map_err(Error::internal)?;
        let key = opened.paseto().ok_or_else(|| token_refused(TokenError::UnfitKey))?;
        let expect = ExpectedClaims { issuer: &issuer, audience: None, tenant: Some(slug.as_str()) };
        let claims = token.verify(key, self.clock.now(), &expect).map_err(token_refused)?;
        Ok(VerifiedToken { claims, entry: Arc::clone(entry), global })
    }

    /// Leaves only the scopes in the claims that are still granted. Where `point` repeats roles and permissions, only those
    /// are left that the user still has.
    async fn check_live(
        &self,
        VerifiedToken { claims, entry, .. }: &mut VerifiedToken,
        point: AccessPoint,
        ip: Option<IpAddr>,
    ) -> Result<LiveToken> {
        let refused = |refusal: AccessRefusal| match refusal {
            AccessRefusal::NoAdministrator => Error::new(Code::Forbidden).context(refusal.explanation()),
            _ => invalid_token(refusal.explanation()),
        };
        let TokenUser { tenant, user, session: family, token_id: jti, .. } = token_user_in(claims)?;
        // Before the look-up, because the database of a suspended tenant may be gone.
        check_tenant(&entry.tenant).map_err(refused)?;
        let holder: Option<&Client> = entry.clients.get(claims.client_id.as_str()).map(AsRef::as_ref);
        let losable = LosableClaims::of(entry, claims, point);
        let with_roles = may_depend_on_roles(point, entry, holder, &claims.aud)
            || losable.as_ref().is_some_and(LosableClaims::need_roles);
        let claimed = ClaimedSession { tenant, jti, session: family, user };
        let status = self.stores.token_status_and_roles(&entry.tenant, claimed, with_roles).await?;
        let (TokenStatus { denied, session, user }, roles) =
            status.ok_or_else(|| invalid_token("the account is gone"))?;
        if denied {
            return Err(invalid_token("the token is denied"));
        }
        let session = session.ok_or_else(|| invalid_token("the session is over"))?;
        let is_exchanged = claims.actors().next().is_some();
        let client = if is_exchanged {
            Box::pin(check_actors_unrevoked(&self.stores, entry, claims)).await?;
            client_of_session(entry, &session)
        } else {
            holder.filter(|client| client.id == session.client_uuid)
        };
        let (holder, client) = holder.zip(client).ok_or_else(|| invalid_token("the client is gone"))?;
        let grant = Grant::of_access_token(claims, Some(session));
        let request = AccessRequest { point, entry, client: Some(client), user: &user, grant, ip };
        let AllowedAccess { grant, rights, rights_expire_at } = self
            .access
            .check(FactSource::Roles(&self.stores, roles.as_ref()), request)
            .await?
            .map_err(refused)?;
        let (delegated, provenance) = (grant.is_delegated(), grant.provenance());
        if let Some(losable) = &losable {
            losable.narrow_for_user(&self.stores, &mut claims.rights, roles.as_ref(), &grant).await?;
        }
        renew_organization_claims(&mut claims.rights, client, grant.organization_claims());
        if matches!(point, AccessPoint::Introspection | AccessPoint::Userinfo)
            && !is_exchanged
            && entry.tenant.settings.hook(HookKind::Claims).is_some()
        {
            Box::pin(renew_hook_claims(&self.stores, (entry, client), (family, &grant), &mut claims.rights))
                .await?;
        }
        let own = if point == AccessPoint::AccountApi {
            PrincipalGrant::new(Grant::clone(&grant))
        } else {
            PrincipalGrant::default()
        };
        narrow_claims(claims, entry, holder, grant)?;
        Ok(LiveToken { user, delegated, provenance, grant: own, rights, rights_expire_at })
    }

    /// The owner of a live access token.
    ///
    /// # Errors
    /// `invalid_token`; `storage_unavailable` if a look-up fails.
    pub(crate) async fn find_owner(
        &self,
        bearer: &str,
        point: AccessPoint,
        presenter: &Presenter,
    ) -> Result<TokenOwner> {
        let view = self.plane.view();
        let token = UnverifiedToken::parse(bearer).map_err(token_refused)?;
        let mut verified = verify_for_any_audience(&view, token, self.clock.now())?;
        // MCP makes an agent name a resource in every request, so it has no other token for userinfo. Auth0's libraries
        // have none either.
        let client = verified.entry.clients.get(verified.claims.client_id.as_str());
        if !(point == AccessPoint::Userinfo
            && client.is_some_and(|client| client.is_agent() || client.sends_audience()))
        {
            check_is_for_us(&verified.claims).map_err(|error| {
                if point == AccessPoint::Userinfo { error.detail(FOR_AN_API) } else { error }
            })?;
        }
        let LiveToken { user, delegated, provenance, grant, .. } =
            self.check_live(&mut verified, point, Some(presenter.ip)).await?;
        check_possession(&self.stores, &verified.entry, &verified.claims, bearer, &presenter.dpop).await?;
        let VerifiedToken { mut claims, entry, .. } = verified;
        let (rights, amr) = (mem::take(&mut claims.rights), mem::take(&mut claims.amr));
        let principal = Principal { grant, ..principal_of(claims, delegated) };
        Ok(TokenOwner { principal, rights, amr, provenance, entry, user })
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

    async fn find_administrator(&self, bearer: &str, presenter: &Presenter) -> Result<Principal> {
        let view = self.plane.view();
        let token = UnverifiedToken::parse(bearer).map_err(token_refused)?;
        if token.tid() == break_glass::TENANT {
            let principal = break_glass::verify(&view, token, self.clock.now())?;
            self.log_break_glass(&principal);
            return Ok(principal);
        }
        let mut verified = verify_for_us(&view, token, self.clock.now())?;
        if verified.claims.sid.is_none() {
            return self.find_service_account(verified, bearer, presenter).await;
        }
        let LiveToken { user, delegated, rights, rights_expire_at, .. } =
            self.check_live(&mut verified, AccessPoint::AdminApi, Some(presenter.ip)).await?;
        check_possession(&self.stores, &verified.entry, &verified.claims, bearer, &presenter.dpop).await?;
        if delegated && !verified.claims.scope.split(' ').any(|scope| scope == ADMIN_SCOPE) {
            return forbidden("the token is for an application, which was not given the scope sys:admin");
        }
        if rights == AdminRights::Installation {
            if !verified.global {
                return forbidden("the token is not from the global issuer");
            }
            // A token from before its user became an administrator gains nothing.
            let claimed = claimed_rights(&verified.claims);
            if !(claimed.is_admin && user.sys_admin
                || claimed.has_role
                || self.access.is_admin_by_settings(user.id))
            {
                return forbidden("not an administrator");
            }
        }
        Ok(Principal { rights, rights_expire_at, ..principal_of(verified.claims, delegated) })
    }

    /// The client behind its own token, with the role that it has now.
    async fn find_service_account(
        &self,
        mut verified: VerifiedToken,
        bearer: &str,
        presenter: &Presenter,
    ) -> Result<Principal> {
        let (claims, slug) = (&verified.claims, &verified.entry.tenant.slug);
        let role = verified.entry.clients.get(claims.client_id.as_str()).and_then(|client| client.admin_role);
        let role = role.filter(|_| claims.sub == claims.client_id && !self.access.is_admin_tenant(slug));
        let role = role
            .ok_or_else(|| invalid_token("the token speaks for no user, and its client has no admin_role"))?;
        check_client_token(
            &self.stores,
            &verified.entry,
            &mut verified.claims,
            AccessPoint::AdminApi,
            Some(presenter.ip),
        )
        .await?;
        check_possession(&self.stores, &verified.entry, &verified.claims, bearer, &presenter.dpop).await?;
        let rights = AdminRights::Tenant(slug.clone(), vec![role]);
        Ok(Principal { rights, ..principal_of(verified.claims, false) })
    }
}

fn forbidden<T>(why: &'static str) -> Result<T> {
    Err(Error::new(Code::Forbidden).context(why))
}

impl Authorizer for Authenticator {
    fn authenticate<'a>(
        &'a self,
        bearer: &'a str,
        presenter: &'a Presenter,
    ) -> BoxFuture<'a, Result<Principal>> {
        async move { Ok(self.find_owner(bearer, AccessPoint::AccountApi, presenter).await?.principal) }
            .boxed()
    }

    fn authorize_admin<'a>(
        &'a self,
        bearer: &'a str,
        presenter: &'a Presenter,
    ) -> BoxFuture<'a, Result<Principal>> {
        let find = move || self.find_administrator(bearer, presenter);
        self.stores.check_presented_token(presenter.dpop.has_proof(), find).boxed()
    }
}

/// Verifies a token against the key set of its issuer and tenant.
///
/// A tenant that switched to its own issuer may have older tokens of the global issuer. Those verify with the
/// global keys while these are published.
fn verify_for_us(view: &View, token: UnverifiedToken<'_>, now: Timestamp) -> Result<VerifiedToken> {
    let verified = verify_for_any_audience(view, token, now)?;
    check_is_for_us(&verified.claims)?;
    Ok(verified)
}

/// Our routes take only tokens that are for the client they were issued to.
fn check_is_for_us(claims: &AccessClaims) -> Result<()> {
    if claims.aud.contains(&claims.client_id) {
        Ok(())
    } else {
        Err(token_refused(TokenError::WrongAudience))
    }
}

/// As [`verify_for_us`], for any audience.
fn verify_for_any_audience(view: &View, token: UnverifiedToken<'_>, now: Timestamp) -> Result<VerifiedToken> {
    let issuer = token.iss().to_owned();
    let (entry, ring, global) = find_key_set(view, token.tid(), &issuer)?;
    let slug = &entry.tenant.slug;
    let find = keys_of(|kid| ring.get(kid.as_str()).map(AsRef::as_ref));
    let expect = ExpectedClaims { issuer: &issuer, audience: None, tenant: Some(slug.as_str()) };
    let claims = token.verify(&find, now, &expect).map_err(token_refused)?;
    Ok(VerifiedToken { claims, entry: Arc::clone(entry), global })
}

/// The tenant that a token names, the keys of its issuer, and whether that is the global issuer.
fn find_key_set<'a>(
    view: &'a View,
    tenant: &str,
    issuer: &str,
) -> Result<(&'a Arc<TenantEntry>, &'a KeyRing, bool)> {
    let slug = Slug::parse(tenant).map_err(|_| invalid_token("the token names no tenant"))?;
    let entry = view.tenant(&slug).ok_or_else(|| invalid_token("the token names an unknown tenant"))?;
    let global = issuer == view.global_issuer();
    if !global && issuer != view.issuer_of(entry) {
        return Err(token_refused(TokenError::WrongIssuer));
    }
    let ring: &KeyRing = if global { view.global_keys() } else { &entry.keys };
    Ok((entry, ring, global))
}

/// The user that a principal is.
///
/// # Errors
/// `invalid_token` for a token without a user: that of a client, or a break-glass token.
pub fn token_user_of(principal: &Principal) -> Result<TokenUser> {
    let Principal { tenant, subject, session_id, token_id, expires_at, .. } = principal;
    token_user(tenant, subject, session_id.as_deref(), token_id, *expires_at)
}

pub(crate) fn token_user_in(claims: &AccessClaims) -> Result<TokenUser> {
    let AccessClaims { tid, sub, sid, jti, exp, .. } = claims;
    token_user(tid, sub, sid.as_deref(), jti, Timestamp::from_secs(*exp))
}

fn token_user(
    tenant: &str,
    subject: &str,
    session: Option<&str>,
    jti: &str,
    end: Timestamp,
) -> Result<TokenUser> {
    let nobody = || invalid_token("the token speaks for no user");
    let session = session.and_then(|sid| sid.parse().ok()).map(FamilyId);
    Ok(TokenUser {
        tenant: Slug::parse(tenant).map_err(|_| nobody())?,
        user: user_of_subject(tenant, subject),
        session: session.ok_or_else(nobody)?,
        token_id: jti.to_owned(),
        expires_at: end,
    })
}

/// `delegated` is as in [`Principal`]. The session tells it, no claim does.
pub(super) fn principal_of(claims: AccessClaims, delegated: bool) -> Principal {
    // Only the client knows a user by a former id.
    let subject =
        if claims.sid.is_some() { user_of_subject(&claims.tid, &claims.sub).to_string() } else { claims.sub };
    Principal {
        subject,
        tenant: claims.tid,
        client_id: Some(claims.client_id),
        session_id: claims.sid,
        token_id: claims.jti,
        scopes: claims.scope.split(' ').filter(|scope| !scope.is_empty()).map(str::to_owned).collect(),
        expires_at: Timestamp::from_secs(claims.exp),
        delegated,
        rights: AdminRights::None,
        rights_expire_at: None,
        grant: PrincipalGrant::default(),
    }
}

/// The administrator's rights in the claim `custom`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct ClaimedRights {
    pub(crate) is_admin: bool,
    pub(crate) has_role: bool,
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

pub(crate) fn token_refused(error: TokenError) -> Error {
    invalid_token(&error.to_string())
}
