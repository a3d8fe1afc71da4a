//! Issues tokens: their claims, lifetimes and signing keys.
//!
//! Tokens are signed only with the active key of the tenant's key set and the chosen algorithm. The claim `custom`
//! is only for tenants that may administer.
//!
//! `SigningKeyHandle::sign` in `src/crypto/signer.rs` makes the signature. `source_values` gives their values to claims, SAML
//! attributes and the headers of proxies.
//!
//! `authenticator` verifies the access tokens that callers present. A node caches only which signatures are valid, so a
//! revocation counts at once.
//!
//! `dpop` checks the proof for a bound token. An API key is a session, so `sessions::api_keys` checks it.
//!
//! It may use `access`, `request` and `user_store`. Must never grant more than the access decision has allowed.

pub mod authenticator;
pub mod break_glass;
pub mod dpop;
pub(super) mod exchanged;
mod hook_claims;
mod id_token;
mod keycloak_claims;
mod logout_token;
mod losable_claims;
mod organization_claims;
mod organization_keys;
pub(super) mod organization_list;
pub mod paseto;
mod preview;
mod refresh_cookie;
pub(super) mod rights_claims;
pub(super) mod source_values;
pub(super) mod subjects;
pub(super) mod user_claims;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use hellojohn_config::JwtConfig;
use hellojohn_control::documents::{Alg, Client, KeySet, OrganizationField, Tenant, TokenFormat};
use hellojohn_control::{ScopeName, Slug, TenantEntry, Timestamp, View};
use hellojohn_crypto::jwt::{ACT_CLAIM, API_KEY_CLAIM, AccessClaims, KeyConfirmation, SKEW_SECS};
use hellojohn_crypto::jwt_shaped_token;
use hellojohn_crypto::secret::SecretString;
use hellojohn_crypto::signer::{KeyOpener, SignError, SigningKeyHandle};
use hellojohn_domain::accounts::user::User;
use hellojohn_domain::factors::mfa::{LOA_ONE, LOA_TWO};
use hellojohn_domain::login::provider_mfa::counts_as_mfa;
use hellojohn_domain::oauth::consent::join_scopes;
use hellojohn_domain::roles::held_roles::visible_roles;
use hellojohn_domain::roles::role::{Permission, Role};
use hellojohn_domain::runtime::rng::{self, Rng};
use hellojohn_domain::sessions::refresh_token::TokenFamily;
use serde_json::{Map, Value, json};

pub use self::id_token::id_alg;
pub(crate) use self::organization_claims::renew_organization_claims;
use self::organization_list::{ListedOrganization, fits_id_token};
pub use self::refresh_cookie::RefreshCookieTerms;
use self::rights_claims::RightsClaims;
use super::{Code, Error, Result};
use crate::access::client_tokens::new_token_id;
use crate::access::{AllowedGrant, OrganizationClaims};
use crate::request::principal::ADMIN_SCOPE;
use crate::tokens::dpop::token_type_of;

/// The claim with an administrator's rights, inside `custom`.
pub const SYS_CLAIM: &str = "urn:hellojohn:sys";

/// Token lifetimes of the node. Client and tenant can override them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TokenLifetimes {
    /// `JWT_ACCESS_TTL`.
    pub access: Duration,
    /// `JWT_REFRESH_TTL`: lifetime of a session's refresh tokens, counted from the login. Rotation does not extend
    /// it.
    pub refresh: Duration,
    /// `JWT_REFRESH_IDLE_TTL`: lifetime of an unused refresh token.
    pub refresh_idle: Option<Duration>,
    /// `JWT_REFRESH_OVERLAP`: how long a used refresh token still yields its successor.
    pub refresh_overlap: Duration,
}

impl TokenLifetimes {
    pub fn new(jwt: &JwtConfig) -> Self {
        Self {
            access: jwt.access_ttl,
            refresh: jwt.refresh_ttl,
            refresh_idle: jwt.refresh_idle_ttl,
            refresh_overlap: jwt.refresh_overlap,
        }
    }

    /// Lifetime of an access token: the client's, otherwise the tenant's, otherwise the node's.
    pub fn access_of(&self, entry: &TenantEntry, client: &Client) -> Duration {
        let tenant = entry.tenant.settings.tokens.as_ref().and_then(|ttls| ttls.access_ttl_seconds);
        client.access_ttl_seconds.or(tenant).map_or(self.access, seconds)
    }

    /// The longest life of an access token of the tenant, whichever client has it.
    pub fn longest_access_of(&self, entry: &TenantEntry) -> Duration {
        entry.clients.values().map(|client| self.access_of(entry, client)).max().unwrap_or_default()
    }

    /// Lifetime of a family of refresh tokens: the client's, otherwise the tenant's, otherwise the node's.
    pub fn refresh_of(&self, entry: &TenantEntry, client: &Client) -> Duration {
        let tenant = entry.tenant.settings.tokens.as_ref().and_then(|ttls| ttls.refresh_ttl_seconds);
        client.refresh_ttl_seconds.or(tenant).map_or(self.refresh, seconds)
    }

    /// Expiry of a new refresh token that nobody uses: half of the family's lifetime unless the node says
    /// otherwise, and never after the family. It is at least twice the access token's lifetime, because some
    /// clients refresh only after that has expired.
    pub fn refresh_expiry(&self, family: &TokenFamily, access: Duration, now: Timestamp) -> Timestamp {
        let idle = self.refresh_idle.unwrap_or_else(|| family.expires_at.since(family.created_at) / 2);
        now.plus(idle.max(access * 2)).min(family.expires_at)
    }
}

fn seconds(count: u32) -> Duration {
    Duration::from_secs(count.into())
}

/// What a token is issued for. Everything in it has been checked.
#[derive(Debug, Clone, Copy)]
pub struct AuthorizedGrant<'a> {
    /// The view that the checks used.
    pub view: &'a View,
    /// The tenant.
    pub entry: &'a TenantEntry,
    /// The client.
    pub client: &'a Client,
    /// The user.
    pub user: &'a User,
    /// The session. The access token is bound to its DPoP key.
    pub family: &'a TokenFamily,
    /// The grant of the access token.
    pub(crate) allowed: &'a AllowedGrant,
    /// The claims of the scopes that tell roles, permissions and attributes.
    pub(crate) rights: &'a RightsClaims<'a>,
    /// The roles and permissions for them.
    pub role_claims: &'a RoleClaims,
    /// `nonce` of the authorization request. None after a refresh (OpenID Connect Core §12.2).
    pub nonce: Option<&'a str>,
}

/// A user's roles and permissions, as far as the granted scopes need them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RoleClaims {
    /// The roles in the tenant.
    pub roles: Vec<Role>,
    /// Those of them that are groups.
    pub groups: Vec<Role>,
    /// What the roles allow. `None` if that is too much for a token.
    pub permissions: Option<Vec<Permission>>,
    /// Roles in the whole installation, for the claim `custom`.
    pub system: Vec<Role>,
    /// When the user loses one of the roles. A token or assertion with these claims must not last longer.
    pub expires_at: Option<Timestamp>,
    /// The rights in the organization that the user has logged in to.
    pub organization: Option<OrganizationClaims>,
    /// The organizations that the login opens, if a scope asks for them.
    pub(crate) listed_organizations: Vec<ListedOrganization>,
    /// What the hook for claims has supplied.
    pub(crate) hook_values: Map<String, Value>,
}

impl RoleClaims {
    /// Those of the roles that the client receives, without permissions.
    pub(crate) fn of(roles: &BTreeSet<&str>, tenant: &Tenant, client: &Client) -> Self {
        let (system, roles): (Vec<Role>, Vec<Role>) =
            visible_roles(roles, tenant, client).into_iter().partition(Role::is_system);
        let groups = roles.iter().filter(|role| tenant.settings.groups.contains_key(role.as_str()));
        Self { groups: groups.cloned().collect(), roles, system, ..Self::default() }
    }

    /// With the organization of a decision.
    pub(crate) fn with_organization_of(self, allowed: &AllowedGrant) -> Self {
        Self { organization: allowed.organization_claims().cloned(), ..self }
    }
}

/// A signed access token.
#[derive(Debug)]
pub struct AccessToken {
    /// The token.
    pub token: SecretString,
    /// `Bearer` or `DPoP`.
    pub token_type: &'static str,
    /// Lifetime in seconds.
    pub expires_in: u64,
    /// Expiry.
    pub expires_at: Timestamp,
    /// The granted scopes, separated by spaces.
    pub scope: String,
    format: TokenFormat,
}

impl AccessToken {
    /// Counts the token as issued.
    fn count(&self) {
        let kind = match self.format {
            TokenFormat::Jwt => "access",
            TokenFormat::Paseto => "paseto",
        };
        metrics::counter!("hellojohn_tokens_issued_total", "kind" => kind).increment(1);
    }
}

/// The tokens of a login or a refresh.
#[derive(Debug)]
pub struct TokenSet {
    /// The access token.
    pub access: AccessToken,
    /// The refresh token, if the client may refresh.
    pub refresh: Option<SecretString>,
    /// The refresh token's lifetime in seconds, for a client with `keycloak_profile`.
    pub refresh_expires_in: Option<u64>,
    /// Present if the client wants the refresh token of `/v1/auth` in a cookie.
    pub cookie: Option<RefreshCookieTerms>,
    /// The ID token, if `openid` is granted.
    pub id: Option<SecretString>,
}

impl TokenSet {
    /// Counts the tokens as issued. Signing does not, because a request that loses a race signs again.
    pub(crate) fn counted(self) -> Self {
        self.access.count();
        if self.id.is_some() {
            metrics::counter!("hellojohn_tokens_issued_total", "kind" => "id").increment(1);
        }
        self
    }
}

/// Why a token was not signed.
enum IssueError {
    Key(Error),
    Target(Error),
    Sign(SignError),
}

impl From<IssueError> for Error {
    fn from(error: IssueError) -> Self {
        match error {
            IssueError::Key(error) | IssueError::Target(error) => error,
            IssueError::Sign(error) => Self::internal(error),
        }
    }
}

/// Signs access tokens, ID tokens and logout tokens.
#[derive(Debug)]
pub struct TokenIssuer {
    keys: Arc<KeyOpener>,
    rng: Arc<dyn Rng>,
    lifetimes: TokenLifetimes,
    admin_tenants: Arc<[Slug]>,
}

impl TokenIssuer {
    /// An issuer with the signing keys of `keys`. `admin_tenants` is `ADMIN_TENANTS`.
    pub fn new(
        keys: Arc<KeyOpener>,
        rng: Arc<dyn Rng>,
        lifetimes: TokenLifetimes,
        admin_tenants: Arc<[Slug]>,
    ) -> Self {
        Self { keys, rng, lifetimes, admin_tenants }
    }

    /// The node's token lifetimes.
    pub fn lifetimes(&self) -> &TokenLifetimes {
        &self.lifetimes
    }

    /// Drops opened keys that the view no longer has.
    pub fn forget_old_keys(&self, view: &View) {
        self.keys.remove_old(&|tenant, kid| {
            let ring = match tenant {
                None => Some(view.global_keys()),
                Some(slug) => view.tenant(slug).map(|entry| &entry.keys),
            };
            ring.is_some_and(|ring| ring.get(kid.as_str()).is_some())
        });
    }

    /// Signs the access token and ID token of a grant. `refresh` is passed through.
    ///
    /// # Errors
    /// `cluster_not_formed` or `signing_key_pending` while there is no key yet; `internal` if a key cannot be
    /// opened; `invalid_target` for resources that cannot share a token.
    pub fn issue(
        &self,
        grant: &AuthorizedGrant<'_>,
        refresh: Option<SecretString>,
        now: Timestamp,
    ) -> Result<TokenSet> {
        self.sign_set(grant, refresh, true, now)
    }

    /// The same for a refresh, whose response may lack the ID token (OpenID Connect Core §12.2).
    pub(crate) fn issue_at_refresh(
        &self,
        grant: &AuthorizedGrant<'_>,
        refresh: SecretString,
        now: Timestamp,
    ) -> Result<TokenSet> {
        self.sign_set(grant, Some(refresh), grant.client.id_token_on_refresh, now)
    }

    fn sign_set(
        &self,
        grant: &AuthorizedGrant<'_>,
        refresh: Option<SecretString>,
        with_id_token: bool,
        now: Timestamp,
    ) -> Result<TokenSet> {
        let lifetime = self.access_lifetime(grant, now);
        let mut claims = self.claims(grant, now, now.plus(lifetime));
        let (refresh, refresh_expires_in) = match refresh {
            Some(token) if grant.client.keycloak_profile => {
                let access = self.lifetimes.access_of(grant.entry, grant.client);
                let end = self.lifetimes.refresh_expiry(grant.family, access, now);
                (Some(jwt_shaped_token::wrap(&token, now, end)), Some(end.since(now).as_secs()))
            }
            plain => (plain, None),
        };
        let listed = &grant.role_claims.listed_organizations;
        let mut list = grant.rights.organization_list(&claims.rights, listed).filter(fits_id_token);
        loop {
            let signed = self
                .sign_access_token(grant.view, grant.entry, grant.client, &mut claims, lifetime, now)
                .and_then(|access| {
                    if !with_id_token {
                        return Ok((None, access));
                    }
                    let mut rights = grant.rights.of_user(&claims.rights, grant.user);
                    rights.extend(list.clone());
                    Ok((self.id_token(grant, rights, &access, now)?, access))
                });
            match signed {
                Ok((id, access)) => {
                    let cookie = RefreshCookieTerms::of(grant, now);
                    return Ok(TokenSet { access, refresh, refresh_expires_in, cookie, id });
                }
                Err(IssueError::Sign(SignError::TooLarge(_))) if list.is_some() => list = None,
                Err(IssueError::Sign(SignError::TooLarge(_))) if drop_longest_right(&mut claims) => {}
                Err(error) => return Err(error.into()),
            }
        }
    }

    fn access_lifetime(&self, grant: &AuthorizedGrant<'_>, now: Timestamp) -> Duration {
        let ends = grant.allowed.access_expires_at().into_iter().chain(grant.role_claims.expires_at);
        let end = ends.fold(grant.allowed.expires_at(), Timestamp::min);
        self.lifetimes.access_of(grant.entry, grant.client).min(end.since(now))
    }

    fn sign_access_token(
        &self,
        view: &View,
        entry: &TenantEntry,
        client: &Client,
        claims: &mut AccessClaims,
        lifetime: Duration,
        now: Timestamp,
    ) -> std::result::Result<AccessToken, IssueError> {
        let format = paseto::choose_format(client, claims).map_err(IssueError::Target)?;
        let token = match format {
            TokenFormat::Jwt => {
                let is_for_client = claims.aud.contains(&claims.client_id);
                let requested: &[String] = if is_for_client { &[] } else { &claims.aud };
                let alg = crate::access::resources::find_signing_alg(&entry.tenant, requested)
                    .map_err(IssueError::Target)?;
                let alg = alg.unwrap_or_else(|| access_alg(entry, client));
                let key = self.signing_key(view, entry, alg).map_err(IssueError::Key)?;
                let signed = if has_keycloaks_form(client, claims) {
                    claims.mark_as_bearer();
                    key.sign_access_as_plain_jwt(claims)
                } else {
                    key.sign_access(claims)
                };
                signed.map_err(IssueError::Sign)?
            }
            TokenFormat::Paseto => {
                let key = self.signing_key(view, entry, Alg::EdDsa).map_err(IssueError::Key)?;
                key.sign_paseto(claims).map_err(IssueError::Sign)?
            }
        };
        Ok(AccessToken {
            token: SecretString::from(token),
            token_type: token_type_of(claims.cnf.is_some()),
            expires_in: lifetime.as_secs(),
            expires_at: now.plus(lifetime),
            scope: claims.scope.clone(),
            format,
        })
    }

    /// The tenant's active key for `alg`. There is no fallback to another algorithm, because the verifier may know
    /// only this one.
    fn signing_key(&self, view: &View, entry: &TenantEntry, alg: Alg) -> Result<Arc<SigningKeyHandle>> {
        let set = view.signing_set(entry);
        let owner = match &set {
            KeySet::Global => None,
            KeySet::Tenant(slug) => Some(slug),
        };
        let ring = view.keys(&set).filter(|ring| !ring.is_empty());
        let ring = ring.ok_or_else(|| Error::new(Code::ClusterNotFormed).context("no signing key yet"))?;
        let key = ring.active(alg).ok_or_else(Error::signing_key_pending)?;
        self.keys.open(owner, key).map_err(Error::internal)
    }

    /// Signs an access token for the client itself (RFC 6749 §4.4, RFC 9068 §2.2).
    pub(super) fn issue_for_client(
        &self,
        view: &View,
        entry: &TenantEntry,
        client: &Client,
        grant: &AllowedGrant,
        dpop_jkt: Option<String>,
        now: Timestamp,
    ) -> Result<AccessToken> {
        let lifetime = grant.expires_at().since(now);
        let mut claims = self.claims_of_client(view, entry, client, grant, dpop_jkt, now);
        Ok(self
            .sign_access_token(view, entry, client, &mut claims, lifetime, now)
            .inspect(AccessToken::count)?)
    }

    fn claims_of_client(
        &self,
        view: &View,
        entry: &TenantEntry,
        client: &Client,
        grant: &AllowedGrant,
        dpop_jkt: Option<String>,
        now: Timestamp,
    ) -> AccessClaims {
        let lifetime = grant.expires_at().since(now);
        let client_id = client.client_id.as_str().to_owned();
        AccessClaims {
            iss: view.issuer_of(entry),
            sub: client_id.clone(),
            aud: audience(grant, &client_id),
            azp: Some(client_id.clone()),
            client_id,
            scope: join_scopes(grant.scope()),
            tid: entry.tenant.slug.as_str().to_owned(),
            sid: None,
            exp: now.plus(lifetime).secs(),
            iat: now.secs(),
            nbf: now.secs() - SKEW_SECS,
            jti: new_token_id(self.rng.as_ref(), client, now).to_string(),
            amr: Vec::new(),
            acr: None,
            auth_time: None,
            cnf: dpop_jkt.map(|jkt| KeyConfirmation { jkt }),
            custom: None,
            rights: RightsClaims::of_service_token(entry, client, grant.scope()),
        }
    }

    pub(crate) fn claims(
        &self,
        grant: &AuthorizedGrant<'_>,
        now: Timestamp,
        expires_at: Timestamp,
    ) -> AccessClaims {
        let client_id = grant.client.client_id.as_str().to_owned();
        let of_member = grant
            .allowed
            .organization()
            .map(|_| grant.role_claims.clone().with_organization_of(grant.allowed));
        let mut rights =
            grant.rights.of_access_token(grant.user, of_member.as_ref().unwrap_or(grant.role_claims));
        rights.extend(grant.allowed.impersonator().map(|by| (ACT_CLAIM.to_owned(), json!(by))));
        AccessClaims {
            iss: grant.view.issuer_of(grant.entry),
            sub: subjects::subject_for(grant.entry, grant.client, grant.user),
            aud: audience(grant.allowed, &client_id),
            azp: Some(client_id.clone()),
            client_id,
            scope: join_scopes(grant.allowed.scope()),
            tid: grant.entry.tenant.slug.as_str().to_owned(),
            sid: Some(grant.family.id.to_string()),
            exp: expires_at.secs(),
            iat: now.secs(),
            nbf: now.secs() - SKEW_SECS,
            jti: rng::uuid(self.rng.as_ref()).to_string(),
            amr: grant.family.amr.clone(),
            acr: Some(acr_of(grant.entry, &grant.family.amr).to_owned()),
            // A key works without its user, so it must not pass for a recent login.
            auth_time: (!grant.allowed.is_api_key()).then(|| grant.family.auth_time.secs()),
            cnf: grant.family.dpop_jkt.clone().map(|jkt| KeyConfirmation { jkt }),
            custom: self.admin_claims(grant),
            rights,
        }
    }

    /// Whether users of the tenant can be administrators. Not with a database of its own: whoever runs that could
    /// make anybody an administrator.
    pub fn has_administrators(&self, entry: &TenantEntry) -> bool {
        self.is_admin_tenant(entry) && entry.tenant.settings.user_store.is_none()
    }

    /// Whether `ADMIN_TENANTS` names the tenant.
    pub fn is_admin_tenant(&self, entry: &TenantEntry) -> bool {
        self.admin_tenants.contains(&entry.tenant.slug)
    }

    /// The claim `custom` of an administrator. An application gets it only with the scope `sys:admin`.
    fn admin_claims(&self, grant: &AuthorizedGrant<'_>) -> Option<Map<String, Value>> {
        if grant.allowed.is_delegated()
            && !grant.allowed.scope().iter().any(|scope| scope.as_str() == ADMIN_SCOPE)
        {
            return None;
        }
        let system = &grant.role_claims.system;
        let has = grant.user.sys_admin || !system.is_empty();
        (has && self.has_administrators(grant.entry)).then(|| {
            let rights = json!({"is_admin": grant.user.sys_admin, "roles": system});
            Map::from_iter([(SYS_CLAIM.to_owned(), rights)])
        })
    }
}

/// An application that names a resource follows RFC 9068.
fn has_keycloaks_form(client: &Client, claims: &AccessClaims) -> bool {
    client.keycloak_profile && claims.aud.contains(&claims.client_id)
}

/// Leaves a whole claim out, because an application would take a shortened list for the whole one. False if none is left.
fn drop_longest_right(claims: &mut AccessClaims) -> bool {
    // The mark of an access token is set again at each attempt.
    let rights = claims.rights.iter().filter(|(name, value)| !(*name == "typ" && *value == "Bearer"));
    let rights = rights.filter(|(name, _)| *name != ACT_CLAIM && *name != API_KEY_CLAIM);
    // The decision about a presented token reads its organization.
    let names_organization = [OrganizationField::Id, OrganizationField::Name].map(OrganizationField::claim);
    let rights = rights.filter(|(name, _)| !names_organization.contains(&name.as_str()));
    let longest = rights.max_by_key(|(_, value)| value.to_string().len());
    let Some(claim) = longest.map(|(name, _)| name.clone()) else { return false };
    tracing::warn!(
        user = claims.sub,
        client_id = claims.client_id,
        claim,
        "a claim is left out, because the token would be too long"
    );
    metrics::counter!("hellojohn_claims_left_out_total").increment(1);
    claims.rights.remove(&claim).is_some()
}

/// The algorithm of access tokens whose API names none: the client's choice, otherwise EdDSA if the tenant has it,
/// otherwise the tenant's first.
pub fn access_alg(entry: &TenantEntry, client: &Client) -> Alg {
    client.access_token_signed_response_alg.unwrap_or_else(|| {
        let of_tenant = &entry.tenant.settings.signing_algs;
        if of_tenant.contains(&Alg::EdDsa) { Alg::EdDsa } else { default_alg(of_tenant) }
    })
}

/// The tenant's default algorithm. The list is never empty.
fn default_alg(of_tenant: &[Alg]) -> Alg {
    of_tenant.first().copied().unwrap_or(Alg::EdDsa)
}

/// The requested resources (RFC 8707 §2), otherwise the client itself and its default audiences.
fn audience(grant: &AllowedGrant, client_id: &str) -> Vec<String> {
    if grant.audience().is_empty() {
        std::iter::once(client_id.to_owned()).chain(grant.default_audiences().iter().cloned()).collect()
    } else {
        grant.audience().to_vec()
    }
}

/// The authentication level for these methods.
fn acr_of(entry: &TenantEntry, amr: &[String]) -> &'static str {
    if counts_as_mfa(&entry.tenant, amr) { LOA_TWO } else { LOA_ONE }
}

/// The scopes of `wanted` that the client is registered for and that the tenant still has.
pub fn allowed_scopes<'a>(
    entry: &TenantEntry,
    client: &Client,
    wanted: impl IntoIterator<Item = &'a ScopeName>,
) -> Vec<ScopeName> {
    let allowed = |scope: &&ScopeName| client.scopes.contains(scope) && entry.scopes.contains(scope);
    wanted.into_iter().filter(allowed).cloned().collect()
}
