//! Logins at identity providers.

use hellojohn_control::{ClientId, Slug};
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::organizations::OrganizationRef;
use schemars::{JsonSchema, json_schema};
use serde::{Deserialize, Serialize};

use super::accounts::{LOGGED_IN, LoginResponse, TokensBody};
use super::session::BrowserSessionBody;
use crate::Auth;
use crate::Credential::{
    AccessToken, ClientProof, IdToken, MfaToken, OneTimeCode, ProviderResponse, RefreshCookie, RefreshToken,
    SecondFactor, SessionCookie,
};
use crate::operation::operations;
use crate::parameter::{Parameter, SLUG};
use crate::request::{FormFields, RequiredJson};
use crate::response::{ResponseSpec, body, empty};
use crate::schema::schema_of;

const PROVIDER: Parameter = Parameter::path("provider", schema_of::<String>)
    .about("The provider's name, as in the client's `providers`.")
    .example("google");

// These queries are no structs, because they are read by the rules of OAuth (RFC 6749 §3.1).
pub const LOGIN_TENANT: Parameter = Parameter::query("tenant_id", schema_of::<Slug>)
    .about("The tenant. Optional if only one tenant has the client.")
    .example("acme");
pub const LOGIN_CLIENT: Parameter = Parameter::query("client_id", schema_of::<ClientId>).example("web");
const RETURN_TO: Parameter =
    Parameter::query("return_to", |_| json_schema!({"type": "string", "maxLength": 8192}))
        .about("A path of this server. It cannot be combined with `redirect_uri`.")
        .example("/account");
pub const REDIRECT_URI: Parameter =
    Parameter::query("redirect_uri", schema_of::<String>).about("A registered redirect URI of the client.");
pub const APPLICATION_STATE: Parameter =
    Parameter::query("state", |_| json_schema!({"type": "string", "maxLength": 1024}))
        .about("Returned unchanged to `redirect_uri`.");
pub const CODE_CHALLENGE: Parameter = Parameter::query("code_challenge", schema_of::<String>)
    .about("Needs `code_challenge_method` (RFC 7636 §4.2).");
pub const CODE_CHALLENGE_METHOD: Parameter =
    Parameter::query("code_challenge_method", |_| json_schema!({"type": "string", "const": "S256"}));
pub const LOGIN_HINT: Parameter = Parameter::query("login_hint", schema_of::<String>)
    .about("The expected email address.")
    .example("ann@example.com");
pub const ACR_VALUES: Parameter = Parameter::query("acr_values", schema_of::<String>)
    .about("`loa:2`: the second factor is needed also on a trusted device.")
    .example("loa:2");
pub const UI_LOCALES: Parameter = Parameter::query("ui_locales", schema_of::<String>)
    .about("Languages of the pages, in order of preference.")
    .example("es en");
pub const STATE: Parameter = Parameter::query("state", schema_of::<String>);
pub const CODE: Parameter = Parameter::query("code", schema_of::<String>);
pub const ERROR: Parameter = Parameter::query("error", schema_of::<String>);
pub const ERROR_DESCRIPTION: Parameter = Parameter::query("error_description", schema_of::<String>);
pub const ISS: Parameter =
    Parameter::query("iss", schema_of::<String>).about("The issuer of the identity provider (RFC 9207).");
pub const USER: Parameter =
    Parameter::query("user", schema_of::<String>).about("The user's name from Apple, as JSON.");

const CALLBACK_GUARD: Auth =
    Auth::public(&[ProviderResponse, SecondFactor, SessionCookie], &[SessionCookie, MfaToken, OneTimeCode]);
const FINISHED: ResponseSpec = body("The session is in a cookie, or the login still needs a second factor.")
    .or_body::<String>("text/html");
const LOCATION: Parameter = Parameter::header("Location", schema_of::<String>).required().about("The URL.");
const ONWARD: ResponseSpec = empty("Continue at `Location`.").headers(&[LOCATION]);

operations! {
    /// List the login methods of a client
    ///
    /// In the order of the client's `providers`. Without `client_id`, the providers that every client of the tenant can
    /// use.
    ListLoginProviders() = Get "/v1/auth/providers" {
        tag: "social login", plane: User, guard: Auth::ANONYMOUS,
        parameters: [LOGIN_TENANT, LOGIN_CLIENT],
        response: LoginMethodsBody,
        statuses: [200: body("The providers.")],
        codes: [TenantNotFound, ClientNotFound],
    }

    /// Start a login at an identity provider
    ///
    /// For browsers: the answer redirects to the provider. With `return_to`, or with neither parameter, the login ends
    /// in a browser session. With `redirect_uri` it ends at that URI with a `code` for `POST /v1/auth/social/exchange`.
    /// An application should send a `code_challenge`; without one, only this browser can exchange the code.
    StartSocialLogin(provider: PROVIDER) = Get "/v1/auth/social/{provider}/start" {
        tag: "social login", plane: User, guard: Auth::ANONYMOUS,
        has_error_pages: true,
        parameters: [
            LOGIN_TENANT, LOGIN_CLIENT, RETURN_TO, REDIRECT_URI, APPLICATION_STATE, CODE_CHALLENGE,
            CODE_CHALLENGE_METHOD, LOGIN_HINT, ACR_VALUES, UI_LOCALES,
        ],
        statuses: [303: ONWARD],
        codes: [
            UnauthorizedClient, TenantNotFound, ClientNotFound, TenantSuspended, ClientDisabled, ProviderNotAllowed,
            ProviderFailed,
        ],
    }

    /// Finish a login at an identity provider
    ///
    /// The redirect URI of the installation's own provider (`GOOGLE_*`). A browser continues from here by itself. A
    /// failed login leads to the login page, which shows the reason, or to the application with `error` and
    /// `error_description`.
    FinishSocialLogin(provider: PROVIDER) = Get "/v1/auth/social/{provider}/callback" {
        tag: "social login", plane: User, guard: CALLBACK_GUARD,
        has_error_pages: true,
        parameters: [STATE, CODE, ERROR, ERROR_DESCRIPTION, ISS, USER],
        response: LoginResponse<BrowserSessionBody>,
        statuses: [200: FINISHED, 303: ONWARD],
        codes: [
            InvalidLoginState, TenantNotFound, ClientNotFound, TenantSuspended, ClientDisabled, ProviderNotAllowed,
            ProviderFailed, ProviderEmailUnverified, ProviderDomainRefused, RegistrationClosed, AccessDenied,
            RegistrationRefused, HookFailed,
            EmailTaken, UserNotFound, AccountDisabled, AccountLocked, TenantDbMissing, TenantDbError,
            NetworkNotAllowed, LoginRequired, MailboxProofRequired,
        ],
    }

    /// Finish a login at an identity provider of a tenant
    ///
    /// The redirect URI of a tenant's own provider. Otherwise as `GET /v1/auth/social/{provider}/callback`.
    FinishTenantSocialLogin(slug: SLUG, provider: PROVIDER) = Get "/t/{slug}/v1/auth/social/{provider}/callback" {
        tag: "social login", plane: User, guard: CALLBACK_GUARD,
        has_error_pages: true,
        parameters: [STATE, CODE, ERROR, ERROR_DESCRIPTION, ISS, USER],
        response: LoginResponse<BrowserSessionBody>,
        statuses: [200: FINISHED, 303: ONWARD],
        codes: [
            InvalidLoginState, TenantNotFound, ClientNotFound, TenantSuspended, ClientDisabled, ProviderNotAllowed,
            ProviderFailed, ProviderEmailUnverified, ProviderDomainRefused, RegistrationClosed, AccessDenied,
            RegistrationRefused, HookFailed,
            EmailTaken, UserNotFound, AccountDisabled, AccountLocked, TenantDbMissing, TenantDbError,
            NetworkNotAllowed, LoginRequired, MailboxProofRequired,
        ],
    }

    /// Receive an identity provider's response by POST
    ///
    /// Apple answers by `form_post`. A POST from another site has none of our cookies, so it is redirected to the GET.
    RelayTenantSocialLogin(slug: SLUG, provider: PROVIDER) = Post "/t/{slug}/v1/auth/social/{provider}/callback" {
        tag: "social login", plane: User, guard: Auth::ANONYMOUS,
        has_error_pages: true,
        request: FormFields<ProviderFormSchema>,
        example: r#"{"state": "s", "code": "c"}"#,
        statuses: [303: ONWARD],
        codes: [InvalidParameter],
    }

    /// Exchange the code of a provider's login for tokens
    ///
    /// `code` works once, for a minute (`SOCIAL_LOGIN_CODE_TTL`). It needs the `code_verifier` for the `code_challenge`
    /// of the login, or must come from the same browser. For an account with a second factor the answer has an
    /// `mfa_token`.
    ExchangeSocialLogin() = Post "/v1/auth/social/exchange" {
        tag: "social login", plane: User,
        guard: Auth::public(
            &[OneTimeCode, SecondFactor],
            &[MfaToken, AccessToken, RefreshToken, RefreshCookie, IdToken],
        ),
        request: RequiredJson<CollectLoginBody>,
        response: LoginResponse<TokensBody>,
        statuses: [200: LOGGED_IN],
        codes: [
            ConsentRequired, InvalidLoginCode, TenantSuspended, ClientDisabled, ProviderNotAllowed, AccountDisabled,
            AccountLocked, EmailUnverified, TenantDbMissing, UnmetAuthenticationRequirements, AccessDenied,
            NetworkNotAllowed, LoginRequired, OrganizationRequired, TermsRequired, MfaSetupRequired, TenantDbError, SigningKeyPending, ClaimsUnavailable,
            MailboxProofRequired,
        ],
    }

    /// Request a nonce for a native login
    ///
    /// Give it, or its SHA-256 in lower-case hexadecimal digits, to Apple's or Google's SDK. It works once, and only for
    /// this tenant, client and provider. The provider needs `nativeClientIds`, and the client needs `first_party`.
    RequestNativeNonce(provider: PROVIDER) = Post "/v1/auth/social/{provider}/nonce" {
        tag: "social login", plane: User, guard: Auth::ANONYMOUS,
        request: RequiredJson<NativeNonceRequestBody>,
        example: r#"{"tenant_id": "acme", "client_id": "web"}"#,
        response: NativeNonceBody,
        statuses: [200: body("The nonce.")],
        codes: [UnauthorizedClient, TenantNotFound, ClientNotFound, TenantSuspended, ClientDisabled, ProviderNotAllowed],
    }

    /// Log in with the ID token of Apple's or Google's SDK
    ///
    /// The token must be at most five minutes old. Its `aud` and `azp` must be in the provider's `nativeClientIds`. The
    /// account is found, linked or created as in a browser's login. An account with a second factor gets an `mfa_token`.
    /// The tokens have only the scopes that need no consent page. A refused login uses up its nonce too.
    LogInNatively(provider: PROVIDER) = Post "/v1/auth/social/{provider}/token" {
        tag: "social login", plane: User,
        guard: Auth::public(
            &[ProviderResponse, SecondFactor, ClientProof],
            &[MfaToken, AccessToken, RefreshToken, RefreshCookie, IdToken],
        ),
        request: RequiredJson<NativeLoginBody>,
        example: r#"{"tenant_id": "acme", "client_id": "web", "nonce": "NONCE", "id_token": "ID_TOKEN"}"#,
        response: LoginResponse<TokensBody>,
        statuses: [200: LOGGED_IN],
        codes: [
            InvalidIdToken, UnauthorizedClient, InvalidClient, ConsentRequired, TenantNotFound, ClientNotFound,
            TenantSuspended, ClientDisabled, ProviderNotAllowed, ProviderFailed, ProviderEmailUnverified,
            ProviderDomainRefused, RegistrationClosed, RegistrationRefused, HookFailed, EmailTaken, AccountDisabled,
            AccountLocked, EmailUnverified, UnmetAuthenticationRequirements, AccessDenied, CsrfRefused,
            NetworkNotAllowed, LoginRequired, OrganizationRequired, TermsRequired, MfaSetupRequired, TenantDbMissing,
            TenantDbError, SigningKeyPending, ClaimsUnavailable, MailboxProofRequired,
        ],
    }
}

/// Without `tenant_id`, exactly one tenant must have the client.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "NativeNonceRequest")]
#[schemars(extend("x-minimal" = ["tenant_id", "client_id"]))]
pub struct NativeNonceRequestBody {
    #[serde(default)]
    #[schemars(with = "Slug")]
    pub tenant_id: Option<Slug>,
    pub client_id: ClientId,
}

#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "NativeNonce")]
pub struct NativeNonceBody {
    pub nonce: String,
    /// In seconds.
    pub expires_in: u64,
}

/// Without `tenant_id`, exactly one tenant must have the client.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "NativeLoginRequest")]
#[schemars(extend("x-minimal" = ["tenant_id", "client_id", "nonce", "id_token"]))]
pub struct NativeLoginBody {
    #[serde(default)]
    #[schemars(with = "Slug")]
    pub tenant_id: Option<Slug>,
    pub client_id: ClientId,
    /// As hellojohn has issued it, also if the SDK got its hash.
    #[schemars(with = "String")]
    pub nonce: SecretString,
    #[schemars(with = "String")]
    pub id_token: SecretString,
    /// Only for Apple. With it, the deletion of the account revokes the user's grant at Apple.
    #[schemars(with = "Option<String>")]
    pub authorization_code: Option<SecretString>,
    /// Only for Apple, whose ID token has no name. An invalid name is ignored.
    #[schemars(extend("example" = "Ann"))]
    pub given_name: Option<String>,
    /// As `given_name`.
    #[schemars(extend("example" = "Lee"))]
    pub family_name: Option<String>,
    /// The organization that the tokens name. Default: the user's only one.
    pub organization: Option<OrganizationRef>,
}

#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "LoginProviders")]
pub struct LoginMethodsBody {
    pub providers: Vec<LoginMethodBody>,
}

#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "LoginProvider")]
pub struct LoginMethodBody {
    #[schemars(extend("example" = "google"))]
    pub name: String,
    #[schemars(extend("enum" = ["password", "google", "github", "oidc", "apple", "oauth2", "saml"]))]
    pub kind: &'static str,
    /// Path at which a browser starts the login; absent for the password.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub start_url: Option<String>,
}

// Only a schema: the handler reads the form by the rules of OAuth, as it does the query.
#[derive(Debug, Default, JsonSchema)]
#[schemars(rename = "PostedProviderAnswer", default)]
pub struct ProviderFormSchema {
    pub state: String,
    pub code: String,
    pub error: String,
    pub error_description: String,
    pub iss: String,
    /// JSON with the user's name.
    pub user: String,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "SocialLoginExchange")]
pub struct CollectLoginBody {
    #[schemars(with = "String", extend("example" = "hja_acme.AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"))]
    pub code: SecretString,
    #[schemars(with = "Option<String>", extend("example" = "dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk"))]
    pub code_verifier: Option<SecretString>,
    pub tenant_id: Option<Slug>,
    pub client_id: Option<ClientId>,
    /// The organization that the tokens name. After `organization_required`, the same `code` can be sent again.
    pub organization: Option<OrganizationRef>,
}
