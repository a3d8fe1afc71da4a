//! The client document, and when it is valid.

pub(super) mod exceptions;
pub mod jwks;
pub(super) mod provisioning;
pub(super) mod proxy;
pub(super) mod saml_source;
pub mod secret_hash;
pub(super) mod wildcards;
pub(super) mod workload_jwks;
pub(super) mod workloads;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use self::proxy::ClientProxy;
use self::workloads::Workload;
use super::claim_source::{check_claims, refuse_hook_sources};
use super::declaration::declare::document;
use super::declaration::value::{TextRule, choices};
use super::organizations::ClientOrganizations;
use super::requirements::LoginRequirement;
use super::saml::SamlApplication;
use super::{
    Alg, Branding, ClaimSource, ClientAccess, ClientExceptions, ClientJwks, Patch, RedirectKind, Scope,
    SecretHash, TenantRole,
};
use crate::format::{
    ACCESS_FORMAT, APPLICATIONS_FORMAT, BRANDING_FORMAT, CLAIMS_FORMAT, FACTOR_API_FORMAT, GRANTS_FORMAT,
    IMPERSONATION_FORMAT, LATE_RETRY_FORMAT, LEAN_REFRESH_FORMAT, LISTED_SCOPES_FORMAT, OIDC_FORMAT,
    ORIGINS_FORMAT, PRODUCTS_FORMAT,
};
use crate::validate::{DocumentError, DocumentErrors, is_on_loopback_origin};
use crate::{ClientId, ScopeName, Timestamp, limits, redirect_uri_matches};

/// Whether a client can keep a secret (RFC 6749 §2.1).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ClientType {
    /// A browser or mobile application.
    #[default]
    Public,
    /// A server.
    Confidential,
}

/// The `grant_type` of [`GrantType::DeviceCode`] in a token request (RFC 8628 §3.4).
pub const DEVICE_GRANT: &str = "urn:ietf:params:oauth:grant-type:device_code";
/// The `grant_type` of [`GrantType::TokenExchange`] in a token request (RFC 8693 §2.1).
pub const EXCHANGE_GRANT: &str = "urn:ietf:params:oauth:grant-type:token-exchange";

/// Grants a client may use.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum GrantType {
    /// RFC 6749 §4.1, with PKCE.
    AuthorizationCode,
    /// RFC 6749 §6.
    RefreshToken,
    /// RFC 6749 §4.4; confidential clients only.
    ClientCredentials,
    /// RFC 8628.
    #[serde(alias = "urn:ietf:params:oauth:grant-type:device_code")]
    DeviceCode,
    /// RFC 8693; confidential clients only.
    #[serde(alias = "urn:ietf:params:oauth:grant-type:token-exchange")]
    TokenExchange,
}

/// How a client authenticates at the token endpoint (OIDC Core §9).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AuthMethod {
    /// Public clients: PKCE alone.
    None,
    /// Secret in the Authorization header.
    ClientSecretBasic,
    /// Secret in the body.
    ClientSecretPost,
    /// Signed assertion (RFC 7523).
    PrivateKeyJwt,
    /// A token of the platform on which the client runs.
    WorkloadJwt,
}

impl AuthMethod {
    /// Whether the client shows a JWT in place of a secret.
    pub fn uses_jwt(self) -> bool {
        matches!(self, Self::PrivateKeyJwt | Self::WorkloadJwt)
    }
}

/// How an authorization response may reach the client (OAuth 2.0 Multiple Response Types §2.1, Form Post Response Mode).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ResponseMode {
    /// In the query of a redirect.
    Query,
    /// In a form that the browser posts.
    FormPost,
    /// In the fragment of a redirect.
    Fragment,
}

/// The format of an access token.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TokenFormat {
    /// RFC 9068.
    Jwt,
    /// PASETO `v4.public`.
    Paseto,
}

choices! {
    ClientType { Public, Confidential }
    GrantType { AuthorizationCode, RefreshToken, ClientCredentials, DeviceCode since ACCESS_FORMAT, TokenExchange since CLAIMS_FORMAT }
    AuthMethod { None, ClientSecretBasic, ClientSecretPost, PrivateKeyJwt, WorkloadJwt since ACCESS_FORMAT }
    TokenFormat { Jwt, Paseto }
    ResponseMode { Query, FormPost, Fragment since CLAIMS_FORMAT }
}

/// A client secret. Only its hash is stored and replicated.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClientSecret {
    /// Identifier of the secret, to tell several apart.
    pub id: Uuid,
    /// SHA-256 of the random secret, or Argon2id of a short one.
    pub hash: SecretHash,
    /// When it was made.
    pub created_at: Timestamp,
    /// When it expires; absent for the current one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<Timestamp>,
}

/// A new client secret, as a command carries it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewClientSecret {
    /// Identifier of the secret.
    pub id: Uuid,
    /// The hash of the secret.
    pub hash: SecretHash,
}

document! {
    /// An OAuth client, as in `tenants/{slug}/clients/{client_id}.yaml`.
    pub struct Client in "snake_case", patch ClientPatch {
        stored {
            /// New for each creation: tokens of a deleted client stay invalid when its name is used again.
            id: Uuid,
            /// Identifier within the tenant.
            client_id: ClientId,
        }
        members show_identity {
            /// The name that users see. Default: the `client_id`.
            Harmless name: String [TextRule::Short("Web")] = String::new();
            /// Whether the client can keep a secret. A client that becomes `confidential` gets a secret.
            /// Default: `public`.
            RecentLogin client_type / "clientType": ClientType = ClientType::Public;
        }
        stored {
            /// Counts up at each change; equals `revision`.
            version: u64,
            /// Secrets that work now, newest last.
            secrets: Vec<ClientSecret> = Vec::new(),
        }
        members show_settings {
            /// The redirect URIs that may receive an authorization response. Each uses https, http on a loopback host,
            /// or a private-use scheme in reverse domain form. The URI in a request must match byte for byte. Only a
            /// public client on a loopback host may use another port.
            RecentLogin redirect_uris / "redirectUris": Vec<String>
                [TextRule::RedirectUri("https://app.example.com/callback")] = Vec::new();
            /// The redirect URIs to which a user may return after a logout. The rules of `redirect_uris` apply.
            RecentLogin post_logout_redirect_uris / "postLogoutRedirectUris": Vec<String>
                [TextRule::RedirectUri("https://app.example.com/")] = Vec::new();
            /// The origins of browser pages that may call the API for this client (CORS). An origin may have an
            /// application's own scheme, such as `capacitor://localhost`.
            RecentLogin allowed_origins / "allowedOrigins": Vec<String>
                [TextRule::Origin("https://app.example.com")] = Vec::new();
            /// The login methods that the client accepts. The values are `password`, `passkey`, `mail_code`, and the
            /// names of identity providers and directories. `password` includes the tenant's passkeys, email codes and
            /// directories. Default: `[password]`.
            RecentLogin providers: Vec<String> [TextRule::Short("password")] = vec!["password".to_owned()];
            /// The scopes that the client may request. OpenID Connect needs `openid`. Default: none, but `openid`,
            /// `profile`, `email` and `offline_access` for a new client that logs users in, if the tenant's
            /// `clientDefaults` is `compatible`.
            RecentLogin scopes: Vec<ScopeName> = Vec::new();
            /// The grants that the client may use. Only a confidential client may use `client_credentials` and
            /// `token_exchange` (RFC 8693). `device_code` is the device grant (RFC 8628). Their URNs are accepted too.
            /// Default: `[authorization_code, refresh_token]`.
            RecentLogin grant_types / "grantTypes": Vec<GrantType>
                = vec![GrantType::AuthorizationCode, GrantType::RefreshToken];
            /// How the client authenticates at the token endpoint. A public client must use `none`. A confidential
            /// client must use another method, by default `client_secret_basic`.
            RecentLogin token_endpoint_auth_method / "tokenEndpointAuthMethod": AuthMethod = AuthMethod::None;
            /// The algorithm that signs the client's ID tokens. Default: the first of the tenant's `signingAlgs`.
            RecentLogin id_token_signed_response_alg / "idTokenSignedResponseAlg": Option<Alg> = None;
            /// The lifetime of the client's access tokens, in seconds. Default: the tenant's value.
            RecentLogin access_ttl_seconds / "accessTtlSeconds": Option<u32> [1..=limits::ACCESS_TTL_SECONDS] = None;
            /// The lifetime of the client's refresh token families, in seconds. Default: the tenant's value.
            RecentLogin refresh_ttl_seconds / "refreshTtlSeconds": Option<u32> [1..=limits::REFRESH_TTL_SECONDS] = None;
            /// Whether the client can be used. Disabling a client ends its sessions. Default: true.
            RecentLogin enabled: bool = true;
            /// Whether users must consent to every scope. By default, the scopes in `CONSENT_AUTO_SCOPES` are granted
            /// without asking.
            RecentLogin require_consent / "requireConsent": bool = false;
            /// Whether an authorization request must have a PKCE challenge. Only a confidential client may turn this
            /// off. Default: true, but false for a new confidential client if the tenant's `clientDefaults` is
            /// `compatible`.
            RecentLogin require_pkce / "requirePkce": bool = true;
            /// Whether the client must push its authorization requests (PAR, RFC 9126). The tenant needs `pushedRequests`.
            /// Default: false.
            RecentLogin require_pushed_requests / "requirePushedRequests": bool = false, since CLAIMS_FORMAT;
            /// Whether the client's tokens are bound to a key of the application (DPoP, RFC 9449). Each request for tokens
            /// then needs a proof of that key. Default: false.
            RecentLogin require_dpop / "requireDpop": bool = false, since CLAIMS_FORMAT;
            /// The public keys of a client that authenticates with `private_key_jwt`. That method requires this field.
            /// Other methods do not allow it.
            RecentLogin jwks: Option<ClientJwks> = None, since OIDC_FORMAT;
            /// The pod or pipeline that authenticates as this client, with a token of its platform. Setting it selects the
            /// method `workload_jwt`. A change ends the client's own tokens.
            RecentLogin workload: Option<Workload> = None, since ACCESS_FORMAT;
            /// The algorithm that signs the client's access tokens. Default: EdDSA if the tenant's `signingAlgs`
            /// include it, otherwise the first of them.
            RecentLogin access_token_signed_response_alg / "accessTokenSignedResponseAlg": Option<Alg>
                = None, since OIDC_FORMAT;
            /// The response modes that the client may use. At least one is required. Default: `[query, form_post]`.
            RecentLogin response_modes / "responseModes": Vec<ResponseMode>
                = vec![ResponseMode::Query, ResponseMode::FormPost], since OIDC_FORMAT;
            /// The URL that receives a logout token when a session ends (OIDC Back-Channel Logout 1.0 §2.2). It uses
            /// https, or http on a loopback host.
            RecentLogin backchannel_logout_uri / "backchannelLogoutUri": Option<String>
                [TextRule::WebUrl("https://app.example.com/logout")] = None, since OIDC_FORMAT;
            /// Whether the client requires the session ID in logout tokens. Logout tokens include it in either case.
            /// Default: false.
            RecentLogin backchannel_logout_session_required / "backchannelLogoutSessionRequired": bool
                = false, since OIDC_FORMAT;
            /// The resource indicators that the client may request (RFC 8707). Each is an absolute URI without a
            /// fragment.
            RecentLogin resources: Vec<String>
                [TextRule::Resource("https://api.example.com")] = Vec::new(), since OIDC_FORMAT;
            /// The format of access tokens that are requested with a `resource`. `paseto` is PASETO `v4.public`, with one
            /// resource in each token. All other tokens are JWTs. Default: `jwt`.
            RecentLogin resource_token_format / "resourceTokenFormat": TokenFormat
                = TokenFormat::Jwt, since ACCESS_FORMAT;
            /// The URL of an agent's client ID metadata document. The agent sends it as its `client_id`, and may also
            /// use the document's redirect URIs. The client must be public, and always asks for consent.
            RecentLogin metadata_url / "metadataUrl": Option<String>
                [TextRule::WebUrl("https://agent.example.com/oauth/client.json")] = None, since ACCESS_FORMAT;
            /// Whether an agent that registers one of the client's redirect URIs receives this client (RFC 7591). The
            /// client must be public, and always asks for consent. Its redirect URIs `http://127.0.0.1` and
            /// `http://localhost` match any port and path. Default: false.
            RecentLogin open_registration / "openRegistration": bool = false, since ACCESS_FORMAT;
            /// The URL of the application's logo. The consent page shows it.
            Harmless logo_uri / "logoUri": Option<String>
                [TextRule::WebUrl("https://app.example.com/logo.png")] = None, since OIDC_FORMAT;
            /// The URL of the application's home page.
            Harmless client_uri / "clientUri": Option<String>
                [TextRule::WebUrl("https://app.example.com")] = None, since OIDC_FORMAT;
            /// The URL of the application's privacy policy.
            Harmless policy_uri / "policyUri": Option<String>
                [TextRule::WebUrl("https://app.example.com/privacy")] = None, since OIDC_FORMAT;
            /// The URL of the application's terms of service.
            Harmless tos_uri / "tosUri": Option<String>
                [TextRule::WebUrl("https://app.example.com/terms")] = None, since OIDC_FORMAT;
            /// The maximum age of a login, in seconds (OIDC Dynamic Client Registration 1.0 §2). A user with an older
            /// login must log in again. Default: no limit.
            RecentLogin default_max_age / "defaultMaxAge": Option<u32>
                [0..=limits::DEFAULT_MAX_AGE_SECONDS] = None, since OIDC_FORMAT;
            /// Whether this is one of your own applications, which skips the consent page. Users are still asked for
            /// the scopes `account` and `sys:admin`, and with `prompt=consent`. Default: false.
            RecentLogin first_party / "firstParty": bool = false, since APPLICATIONS_FORMAT;
            /// Whether users need a verified email address to log in. Set this for every application that identifies
            /// users by their email address. Default: false.
            RecentLogin require_verified_email / "requireVerifiedEmail": bool = false, since APPLICATIONS_FORMAT;
            /// The claims that each scope adds for this client. An entry replaces the scope's own `claim_sources`.
            RecentLogin claim_sources / "claimSources": BTreeMap<String, BTreeMap<String, ClaimSource>>
                = BTreeMap::new(), since APPLICATIONS_FORMAT;
            /// The role with which the client's own tokens administer its tenant. This makes the client a service
            /// account. The client needs the grant `client_credentials`. Only users can have `sys:tenant-impersonator`.
            RecentLogin admin_role / "adminRole": Option<TenantRole> = None, since APPLICATIONS_FORMAT;
            /// The roles whose users need MFA at this application. The tenant's `logins.twoFactorRoles` apply as well.
            RecentLogin two_factor_roles / "twoFactorRoles": Vec<String>
                [TextRule::Short("finance")] = Vec::new(), since APPLICATIONS_FORMAT;
            /// The login rule of this application, such as `{"level": "mfa"}`. The tenant's rule applies as well.
            RecentLogin require: Option<LoginRequirement> = None, since CLAIMS_FORMAT;
            /// Whether the client's tokens name an organization of the user. With `required`, a user without one is
            /// refused. It needs the tenant's `organizations`. Default: `off`.
            RecentLogin organizations: ClientOrganizations = ClientOrganizations::Off, since CLAIMS_FORMAT;
            /// The settings that make the client a SAML service provider (SP).
            RecentLogin saml: Option<SamlApplication> = None, since APPLICATIONS_FORMAT;
            /// The sites that a reverse proxy protects with this client (forward auth).
            RecentLogin proxy: Option<ClientProxy> = None, since ACCESS_FORMAT;
            /// Whether `/v1/auth` keeps the refresh token in an `HttpOnly` cookie, which scripts cannot read. Pages of
            /// `allowed_origins` may use the cookie. They must be on the same site as hellojohn. Default: false.
            RecentLogin refresh_cookie / "refreshCookie": bool = false, since ACCESS_FORMAT;
            /// Who may use the client. Default: all users of the tenant.
            RecentLogin access: Option<ClientAccess> = None, since ACCESS_FORMAT;
            /// Whether the client refuses the accounts that an organization created. Their groups make no difference.
            /// Set this for internal applications. Default: false.
            RecentLogin exclude_organization_accounts / "excludeOrganizationAccounts": bool = false, since ORIGINS_FORMAT;
            /// The only groups that the client receives in claims and SAML attributes. Default: all groups of the user.
            RecentLogin visible_groups / "visibleGroups": Option<Vec<String>> [TextRule::Short("engineering")] = None, since ACCESS_FORMAT;
            /// Whether the application's own form may get tokens for a password at `/v1/auth`. Default: true.
            RecentLogin password_api / "passwordApi": bool = true, since GRANTS_FORMAT;
            /// Whether tokens without `offline_access` expire with the browser session in which they were granted.
            /// Those with `sys:admin` or `account`, and those of agents, always do. Default: false.
            RecentLogin ends_with_session / "endsWithSession": bool = false, since GRANTS_FORMAT;
            /// Whether each refresh replaces the refresh token. A public client may turn this off only with
            /// `require_dpop`. Default: true.
            RecentLogin rotate_refresh_tokens / "rotateRefreshTokens": bool = true, since PRODUCTS_FORMAT;
            /// The longest life of a new API key, in days. With it, users can make keys for the APIs among `resources`.
            /// Default: no API keys.
            RecentLogin api_key_max_days / "apiKeyMaxDays": Option<u32> [1..=730] = None, since CLAIMS_FORMAT;
            /// The scopes that every request gets in addition to those that it names. Each must be among `scopes`.
            RecentLogin default_scopes / "defaultScopes": Vec<ScopeName> = Vec::new(), since CLAIMS_FORMAT;
            /// Further audiences of the access tokens that are requested without a `resource`. Each is another client of
            /// the tenant, or a resource that this client may request. A token names only those that allow its user.
            RecentLogin default_audiences / "defaultAudiences": Vec<String>
                [TextRule::Short("orders-api")] = Vec::new(), since CLAIMS_FORMAT;
            /// The claims that the client's tokens have with any scope.
            RecentLogin claims: BTreeMap<String, ClaimSource> = BTreeMap::new(), since CLAIMS_FORMAT;
            /// The groups and roles of the client itself, for its tokens from `client_credentials`. None may begin with
            /// `sys:`.
            RecentLogin service_roles / "serviceRoles": Vec<String>
                [TextRule::Short("reporting")] = Vec::new(), since CLAIMS_FORMAT;
            /// Further claims of the client's tokens from `client_credentials`.
            RecentLogin service_claims / "serviceClaims": BTreeMap<String, ClaimSource>
                = BTreeMap::new(), since CLAIMS_FORMAT;
            /// Whether the client gets tokens, CORS headers and a logout in the form that Keycloak's libraries expect.
            /// Default: false.
            RecentLogin keycloak_profile / "keycloakProfile": bool = false, since CLAIMS_FORMAT;
            /// The URL at which the application starts a login (OpenID Connect Core §4). Invitations and tiles open it,
            /// with the issuer in the parameter `iss`.
            Harmless initiate_login_uri / "initiateLoginUri": Option<String>
                [TextRule::WebUrl("https://app.example.com/login")] = None, since CLAIMS_FORMAT;
            /// Exceptions from the rules for redirect URIs, secrets and grants. By default there are none.
            RecentLogin exceptions: Option<ClientExceptions> = None, since CLAIMS_FORMAT;
            /// Whether the client gets only the scopes in `scopes`. Otherwise it also gets all scopes of each API that it
            /// requests. Default: false.
            RecentLogin only_listed_scopes / "onlyListedScopes": bool = false, since LISTED_SCOPES_FORMAT;
            /// The branding of the client's pages and emails. Each field overrides that of the tenant's `settings.branding`.
            Harmless branding: Option<Branding> = None, since BRANDING_FORMAT;
            /// Whether the previous refresh token works for as long as its successor is unused, so that a lost response
            /// logs nobody out. Meant for mobile applications. Default: false.
            RecentLogin accept_previous_refresh_token / "acceptPreviousRefreshToken": bool = false, since LATE_RETRY_FORMAT;
            /// Whether the application's own screens may use passkeys, manage phone numbers and set up required MFA, by the
            /// JSON API. Its logins there get the scope `account` without a consent page, if `scopes` has it. It needs
            /// `first_party`. Default: false.
            RecentLogin factor_api / "factorApi": bool = false, since FACTOR_API_FORMAT;
            /// Whether holders of `sys:tenant-impersonator` may open the application as a user. They start at its
            /// `initiate_login_uri`. Default: false.
            RecentLogin impersonation: bool = false, since IMPERSONATION_FORMAT;
            /// Whether a refresh returns a new ID token. Signing it is most of the work of a refresh. Default: true.
            Harmless id_token_on_refresh / "idTokenOnRefresh": bool = true, since LEAN_REFRESH_FORMAT;
        }
        stored_last {
            /// Counter of changes, from 1, never reused for the name; the ETag.
            revision: u64,
            /// When it was made.
            created_at: Timestamp,
            /// When it last changed.
            updated_at: Timestamp,
        }
    }
}

fn default_auth_method(client_type: ClientType) -> AuthMethod {
    match client_type {
        ClientType::Public => AuthMethod::None,
        ClientType::Confidential => AuthMethod::ClientSecretBasic,
    }
}

impl Client {
    /// Whether it refuses some users by their roles or by the origin of their account.
    pub fn limits_users(&self) -> bool {
        self.access.is_some() || self.exclude_organization_accounts
    }

    /// A client with defaults only. The machine sets its revision.
    pub fn new(id: Uuid, client_id: ClientId, at: Timestamp) -> Self {
        let (version, revision) = (0, 0);
        let name = client_id.as_str().to_owned();
        Self { name, ..Self::with_defaults(id, client_id, version, Vec::new(), revision, at, at) }
    }

    /// Whether an authorization response may go to this address: it must equal one of [`Client::redirect_uris`]. For a
    /// public client on a loopback address the port may differ (RFC 8252 §7.3).
    /// Each origin of [`Client::proxy`] adds its callback, and [`Client::exceptions`] can add more.
    pub fn allows_redirect_uri(&self, presented: &str) -> bool {
        self.is_listed(RedirectKind::Login, presented)
            || self.is_below_wildcard(RedirectKind::Login, presented)
    }

    /// As [`Client::allows_redirect_uri`], for [`Client::post_logout_redirect_uris`].
    pub fn allows_post_logout_redirect_uri(&self, presented: &str) -> bool {
        self.is_listed(RedirectKind::Logout, presented)
            || self.is_below_wildcard(RedirectKind::Logout, presented)
    }

    /// Whether the URI is allowed without a wildcard.
    pub(super) fn is_listed(&self, kind: RedirectKind, presented: &str) -> bool {
        let is_registered = match kind {
            RedirectKind::Login => {
                self.is_registered(&self.redirect_uris, presented)
                    // Local agents choose their own paths. MCP's SDK for Python puts a hash of the issuer there.
                    || self.open_registration && self.redirect_uris.iter().any(|uri| is_on_loopback_origin(uri, presented))
                    || self.proxy.as_ref().is_some_and(|proxy| proxy.is_callback(presented))
            }
            RedirectKind::Logout => self.is_registered(&self.post_logout_redirect_uris, presented),
        };
        is_registered || self.exact_exceptions(kind).any(|uri| uri == presented)
    }

    fn is_registered(&self, uris: &[String], presented: &str) -> bool {
        uris.iter().any(|registered| match self.client_type {
            ClientType::Public => redirect_uri_matches(registered, presented),
            ClientType::Confidential => registered == presented,
        })
    }

    /// The claims that the scope adds for this client, and what they tell.
    pub fn claim_sources_of<'a>(&'a self, scope: &'a Scope) -> &'a BTreeMap<String, ClaimSource> {
        self.claim_sources.get(scope.name.as_str()).unwrap_or(&scope.claim_sources)
    }

    /// The client with the patch merged in, or all errors in the result. The machine checks whether its scopes exist.
    /// `format` is the format of the cluster: a rule that came with a format applies from that format on, so that all
    /// releases in one cluster decide the same.
    pub fn merged(&self, patch: &ClientPatch, format: u16) -> Result<Client, Vec<DocumentError>> {
        let mut client = self.clone();
        client.merge(patch);
        if patch.name == Patch::Clear {
            client.name = self.client_id.as_str().to_owned();
        }
        let is_another_type = client.client_type != self.client_type;
        match patch.token_endpoint_auth_method {
            Patch::Keep if patch.workload.as_set().is_some() => {
                client.token_endpoint_auth_method = AuthMethod::WorkloadJwt;
            }
            Patch::Keep if !is_another_type => {}
            Patch::Keep | Patch::Clear => {
                client.token_endpoint_auth_method = default_auth_method(client.client_type);
            }
            Patch::Set(_) => {}
        }
        if patch.jwks.is_keep() && client.token_endpoint_auth_method != AuthMethod::PrivateKeyJwt {
            // The keys have no effect any more.
            client.jwks = None;
        }
        if patch.workload.is_keep() && client.token_endpoint_auth_method != AuthMethod::WorkloadJwt {
            client.workload = None;
        }
        if client.workload != self.workload {
            // The machine then makes a new secret, which ends the tokens of whoever was this client before.
            client.secrets.clear();
        }
        client.response_modes.sort_unstable();
        client.claim_sources.retain(|_, sources| !sources.is_empty());
        if client.client_type == ClientType::Public {
            client.secrets.clear();
            client.rotate_refresh_tokens |=
                patch.rotate_refresh_tokens.is_keep() && client.must_rotate(format);
        }
        let mut errors = DocumentErrors::of_format(format);
        client.check(&mut errors);
        if format >= OIDC_FORMAT && client.lacks_keys() && !self.lacks_keys() {
            errors.add("jwks", "required", "private_key_jwt needs the client's public keys");
        }
        errors.into_result()?;
        Ok(client)
    }

    /// As [`Client::sys_admin_changes`], for a patch that need not be valid. A new client is compared with the defaults.
    pub fn sys_admin_changes_by(
        before: Option<&Self>,
        client_id: &ClientId,
        patch: &ClientPatch,
    ) -> Vec<String> {
        let defaults = Self::new(Uuid::nil(), client_id.clone(), Timestamp::default());
        let before = before.unwrap_or(&defaults);
        let mut after = before.clone();
        after.merge(patch);
        before.sys_admin_changes(&after)
    }

    /// Whether the client uses `private_key_jwt` without keys, so that it can never authenticate. Documents from before
    /// [`OIDC_FORMAT`] may be like this, and their other members can still be changed.
    fn lacks_keys(&self) -> bool {
        self.token_endpoint_auth_method == AuthMethod::PrivateKeyJwt && self.jwks.is_none()
    }

    /// A later rule must not refuse documents in existing logs, so it applies from a new format on, see
    /// [`Client::merged`].
    fn check(&self, errors: &mut DocumentErrors) {
        self.check_members("", errors);
        self.check_agent(errors);
        self.check_token_contents(errors);
        self.check_impersonation(errors);
        if self.factor_api && !self.first_party {
            let message = "is only for your own applications; set first_party, or switch this off";
            errors.add("factor_api", "invalid_value", message);
        }
        if self.jwks.is_some() && self.token_endpoint_auth_method != AuthMethod::PrivateKeyJwt {
            errors.add("jwks", "invalid_value", "is for token_endpoint_auth_method private_key_jwt alone");
        }
        match (&self.workload, self.token_endpoint_auth_method == AuthMethod::WorkloadJwt) {
            (Some(workload), true) if self.client_type == ClientType::Confidential => {
                workload.check_rules(errors);
            }
            (Some(_), _) => {
                errors.add("workload", "invalid_value", "needs a confidential client with workload_jwt");
            }
            (None, true) => {
                errors.add("workload", "required", "set it, or choose another token_endpoint_auth_method");
            }
            (None, false) => {}
        }
        if self.response_modes.is_empty() {
            errors.add("response_modes", "required", "must name at least one of query and form_post");
        }
        if self.admin_role.is_some() && !self.grant_types.contains(&GrantType::ClientCredentials) {
            errors.add(
                "admin_role",
                "invalid_value",
                "needs a confidential client with the grant client_credentials",
            );
        }
        if let Some(saml) = &self.saml {
            saml.check_rules(errors);
        }
        if let Some(proxy) = &self.proxy {
            proxy.check_rules(errors);
        }
        for (scope, sources) in &self.claim_sources {
            let field = format!("claim_sources.{scope}");
            check_claims(sources, &field, errors);
            if let Err(error) = ScopeName::parse(scope) {
                errors.add(field, "invalid_name", error.to_string());
            }
        }
        match self.client_type {
            ClientType::Public => self.check_public(errors),
            ClientType::Confidential if self.token_endpoint_auth_method == AuthMethod::None => {
                let message = "must not be none for a confidential client";
                errors.add("token_endpoint_auth_method", "invalid_value", message);
            }
            ClientType::Confidential => {}
        }
    }

    fn check_impersonation(&self, errors: &mut DocumentErrors) {
        if self.impersonation && (self.proxy.is_some() || self.saml.is_some() || self.is_agent()) {
            let message = "is only for OpenID Connect applications; sites, SAML applications and agents do not get the claim act";
            errors.add("impersonation", "invalid_value", message);
        }
        if self.admin_role == Some(TenantRole::Impersonator) {
            errors.add(
                "admin_role",
                "invalid_value",
                "an impersonation needs a user's own login; give this role to users",
            );
        }
    }

    fn check_token_contents(&self, errors: &mut DocumentErrors) {
        check_claims(&self.claims, "claims", errors);
        check_claims(&self.service_claims, "service_claims", errors);
        refuse_hook_sources(&self.service_claims, "service_claims", errors);
        for (index, scope) in self.default_scopes.iter().enumerate() {
            if !self.scopes.contains(scope) {
                errors.add(
                    format!("default_scopes[{index}]"),
                    "invalid_value",
                    "must be among the client's scopes",
                );
            }
        }
        for (index, role) in self.service_roles.iter().enumerate() {
            if role.to_ascii_lowercase().starts_with("sys:") {
                let message = "must not begin with sys:; set admin_role for a client that administers";
                errors.add(format!("service_roles[{index}]"), "invalid_value", message);
            }
        }
    }

    fn check_public(&self, errors: &mut DocumentErrors) {
        if self.token_endpoint_auth_method != AuthMethod::None {
            let message = "must be none for a public client";
            errors.add("token_endpoint_auth_method", "invalid_value", message);
        }
        if self.grant_types.contains(&GrantType::ClientCredentials) {
            errors.add("grant_types", "invalid_value", "client_credentials needs a confidential client");
        }
        if self.grant_types.contains(&GrantType::TokenExchange) {
            errors.add("grant_types", "invalid_value", "token_exchange needs a confidential client");
        }
        if !self.require_pkce {
            errors.add("require_pkce", "invalid_value", "must be true for a public client");
        }
        if !self.rotate_refresh_tokens && self.must_rotate(errors.format()) {
            let message = if errors.format() < LATE_RETRY_FORMAT {
                "must be true for a public client; set client_type to confidential to turn it off"
            } else {
                "must be true for a public client without DPoP; set require_dpop to turn it off, or set \
                 accept_previous_refresh_token against lost responses"
            };
            errors.add("rotate_refresh_tokens", "invalid_value", message);
        }
    }

    /// The refresh token of a public client must rotate, unless it is bound to a key (RFC 9700 §4.14.2).
    fn must_rotate(&self, format: u16) -> bool {
        !self.require_dpop || format < LATE_RETRY_FORMAT
    }
}
