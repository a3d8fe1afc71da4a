//! Registration, login, refresh and logout with tokens.

use std::borrow::Cow;

use hellojohn_control::{ClientId, Slug, Timestamp, named_schema};
use hellojohn_crypto::recovery_code::RecoveryCode;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::accounts::email::Email;
use hellojohn_domain::accounts::user::{User, UserId};
use hellojohn_domain::factors::mfa::TotpCode;
use hellojohn_domain::organizations::OrganizationRef;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize, Serializer};
use serde_json::{Map, Value};

use super::factor_logins::PendingSetupBody;
use super::mail::{ACCEPTED, AcceptedBody};
use super::mfa::{MaybeRecoveryCodeSchema, MaybeTotpCodeSchema, MfaRequiredBody, SessionResponse};
use super::users::CustomSchema;
use crate::Auth;
use crate::Credential::{
    AccessToken, ClientProof, IdToken, MfaToken, Password, RefreshCookie, RefreshToken, SecondFactor,
    SessionCookie,
};
use crate::operation::operations;
use crate::request::{OptionalJson, RequiredJson};
use crate::response::{DONE, ResponseSpec, body, empty};
use crate::schema::{AccountEmailSchema, MaybeTimeSchema, PasswordSchema, expose, expose_option};

pub(super) const LOGGED_IN: ResponseSpec = body("Tokens, or an `mfa_token` when a second factor is needed.");

operations! {
    /// Register an account
    ///
    /// A password that violates the tenant's password policy is answered with 422 and one error for each rule:
    /// `too_short`, `too_long`, `needs_upper`, `needs_lower`, `needs_digit`, `needs_symbol`, `blacklisted`, `common`,
    /// `same_as_account`, `contains_context`, `predictable`, `breached`. An email address outside the tenant's
    /// `registrationDomains` gets the error `domain_not_allowed`. With that setting, the user gets tokens only after
    /// confirming the email address.
    Register() = Post "/v1/auth/register" {
        tag: "accounts", plane: User,
        guard: Auth::public(&[Password, ClientProof], &[MfaToken, AccessToken, RefreshToken, RefreshCookie, IdToken]),
        request: RequiredJson<RegisterBody>,
        example: r#"{"tenant_id": "acme", "client_id": "web", "email": "lee@example.com",
            "password": "correct horse battery", "given_name": "Lee", "family_name": "Ito"}"#,
        response: RegisteredBody,
        statuses: [
            201: body("The account. With `REGISTER_AUTO_LOGIN` the answer also has tokens, or `mfa_setup`."),
            202: empty(ACCEPTED.description).or_body::<AcceptedBody>("application/json"),
        ],
        codes: [
            UnauthorizedClient, TenantNotFound, ClientNotFound, TenantSuspended, ClientDisabled, ProviderNotAllowed,
            RegistrationClosed, EmailTaken, TenantDbMissing, TenantDbError, SigningKeyPending,
            RegistrationRefused, HookFailed,
            ChallengeRequired, ChallengeUnavailable,
        ],
    }

    /// Log in with a password
    ///
    /// Wrong credentials are always answered with 401 `invalid_credentials`; only the right password leads to
    /// `account_disabled`, `account_locked` or `email_unverified`. An account with a second factor needs `mfa_code` or
    /// `recovery_code`. Without them the answer has an `mfa_token` for `POST /v1/mfa/totp/challenge`. The cookie
    /// `hj_device` of a trusted device replaces the second factor. Ten failed logins in a row lock an account for 15
    /// minutes (`AUTH_MAX_FAILED_LOGINS`, `AUTH_LOCK_DURATION`). The client needs `password_api`. One with the grant
    /// `client_credentials` or `token_exchange` must send its secret by HTTP Basic.
    Login() = Post "/v1/auth/login" {
        tag: "accounts", plane: User,
        guard: Auth::public(
            &[Password, SecondFactor, ClientProof],
            &[MfaToken, AccessToken, RefreshToken, RefreshCookie, IdToken],
        ),
        request: RequiredJson<LoginBody>,
        example: r#"{"tenant_id": "acme", "client_id": "web", "email": "ann@example.com",
            "password": "correct horse battery"}"#,
        response: LoginResponse<TokensBody>,
        statuses: [200: LOGGED_IN],
        codes: [
            UnauthorizedClient, ConsentRequired, TenantNotFound, ClientNotFound, TenantSuspended, ClientDisabled,
            ProviderNotAllowed, InvalidCredentials, AccountDisabled, AccountLocked, EmailUnverified, InvalidMfaCode,
            ProviderFailed, EmailTaken, UnmetAuthenticationRequirements, AccessDenied, CsrfRefused, InvalidClient,
            NetworkNotAllowed, OrganizationRequired, LoginRequired,
            InvalidTarget, UpgradePending, PasswordChangeRequired, TermsRequired, MfaSetupRequired, TenantDbMissing, TenantDbError,
            SigningKeyPending, ClaimsUnavailable, MailboxProofRequired,
            ChallengeRequired, ChallengeUnavailable,
        ],
    }

    /// Finish a login with a new password
    ///
    /// A login is answered with 403 `password_change_required` if an administrator has demanded a new password. That
    /// answer comes after the second factor, and has the `password_token`. The new password must follow the password
    /// policy and differ from the old one (`unchanged`). A refused password leaves the token valid. All other sessions
    /// end. A login that started at `/v1/session/login` ends with a cookie and without tokens; the rules for origin and
    /// content type of that operation apply.
    SetDemandedPassword() = Post "/v1/auth/new-password" {
        tag: "accounts", plane: User,
        guard: Auth::public(
            &[MfaToken],
            &[MfaToken, SessionCookie, AccessToken, RefreshToken, RefreshCookie, IdToken],
        ),
        request: RequiredJson<DemandedPasswordBody>,
        response: SessionResponse,
        statuses: [200: body("Tokens, or the cookie of a browser session.")],
        codes: [
            AccessDenied, ConsentRequired, InvalidMfaToken, CsrfRefused, AccountDisabled, AccountLocked, EmailUnverified,
            TenantSuspended, ClientDisabled, ProviderNotAllowed, UnmetAuthenticationRequirements, TenantDbMissing,
            NetworkNotAllowed, OrganizationRequired, LoginRequired,
            TermsRequired, MfaSetupRequired, TenantDbError, SigningKeyPending, ClaimsUnavailable, MailboxProofRequired,
        ],
    }

    /// Finish a login by accepting the terms
    ///
    /// A login is answered with 403 `terms_required` if the user has not accepted the present version of the tenant's
    /// terms. That answer comes after all other steps, and has `terms_token`, `terms_version` and `terms_url`. Call this
    /// operation once the user has agreed. Another version than the present one gets `terms_required` again. A login
    /// that started at `/v1/session/login` ends with a cookie and without tokens; the rules for origin and content type
    /// of that operation apply.
    AcceptTerms() = Post "/v1/auth/terms" {
        tag: "accounts", plane: User,
        guard: Auth::public(
            &[MfaToken],
            &[MfaToken, SessionCookie, AccessToken, RefreshToken, RefreshCookie, IdToken],
        ),
        request: RequiredJson<AcceptTermsBody>,
        response: SessionResponse,
        statuses: [200: body("Tokens, or the cookie of a browser session.")],
        codes: [
            AccessDenied, ConsentRequired, InvalidMfaToken, CsrfRefused, AccountDisabled, AccountLocked, EmailUnverified,
            TenantSuspended, ClientDisabled, ProviderNotAllowed, UnmetAuthenticationRequirements, TenantDbMissing,
            NetworkNotAllowed, OrganizationRequired, LoginRequired,
            TermsRequired, MfaSetupRequired, TenantDbError, SigningKeyPending, ClaimsUnavailable, MailboxProofRequired,
        ],
    }

    /// Exchange a refresh token for new tokens
    ///
    /// Every use replaces the refresh token. For ten seconds, and until the new token is used, the old one returns the
    /// same new token again. A later use of the old token ends the whole session. For a client with `refresh_cookie`,
    /// send `client_id` in place of `refresh_token`. The token is then read from the cookie.
    RefreshTokens() = Post "/v1/auth/refresh" {
        tag: "accounts", plane: User,
        guard: Auth::public(&[RefreshToken, RefreshCookie], &[AccessToken, RefreshToken, RefreshCookie, IdToken]),
        request: RequiredJson<RefreshBody>,
        response: TokensBody,
        statuses: [200: body("Tokens.")],
        codes: [
            InvalidRefreshToken, CsrfRefused, TenantNotFound, ClientNotFound, TenantSuspended, ClientDisabled,
            ProviderNotAllowed, AccountDisabled, TenantDbMissing, TenantDbError, UnauthorizedClient, AccessDenied,
            LoginRequired, NetworkNotAllowed, UnmetAuthenticationRequirements, SigningKeyPending, ClaimsUnavailable, MailboxProofRequired,
        ],
    }

    /// End a session
    ///
    /// Ends the session of the refresh token and the session of the bearer token. One of them is enough. The answer is
    /// 204 also for invalid tokens. 503 means that the database does not answer and no session was ended. `client_id`
    /// of a client with `refresh_cookie` ends the session of its cookie, and deletes the cookie.
    Logout() = Post "/v1/auth/logout" {
        tag: "accounts", plane: User, guard: Auth::public(&[AccessToken, RefreshToken, RefreshCookie], &[]),
        takes_optional_token: true,
        request: OptionalJson<LogoutBody>,
        statuses: [204: DONE],
        codes: [CsrfRefused, TenantDbMissing, TenantDbError],
    }

    /// End every session of the account
    LogoutAll() = Post "/v1/auth/logout-all" {
        tag: "accounts", plane: User, guard: Auth::Owner,
        statuses: [204: DONE],
        codes: [InsufficientScope, TenantDbMissing, TenantDbError],
    }
}

/// Without `tenant_id`, exactly one tenant must have the client.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "Registration")]
#[schemars(extend("x-minimal" = ["tenant_id", "client_id", "email", "password"]))]
pub struct RegisterBody {
    #[serde(default)]
    #[schemars(with = "Slug")]
    pub tenant_id: Option<Slug>,
    pub client_id: ClientId,
    #[schemars(with = "Email")]
    pub email: String,
    #[schemars(with = "PasswordSchema")]
    pub password: SecretString,
    #[schemars(length(max = 200), extend("example" = "Ann"))]
    pub given_name: Option<String>,
    #[schemars(length(max = 200), extend("example" = "Lee"))]
    pub family_name: Option<String>,
    /// The attributes that the tenant declares with `user: write`. Any other gets the error `not_writable`.
    #[serde(default)]
    #[schemars(with = "CustomSchema")]
    pub custom: Map<String, Value>,
    /// With bot protection: the solved challenge of the action `register`.
    pub challenge_response: Option<String>,
}

/// The new account, with tokens if the registration also logs in.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "Registered", extend("dependentRequired" = {
    "access_token": ["token_type", "expires_in", "expires_at", "scope"],
    "refresh_token": ["access_token"],
    "id_token": ["access_token"],
}))]
pub struct RegisteredBody {
    pub user: OwnAccountBody,
    #[serde(flatten)]
    pub tokens: Option<TokensBody>,
    /// In place of the tokens, if the user must set up a second factor and the client has `factor_api`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "PendingSetupBody")]
    pub mfa_setup: Option<PendingSetupBody>,
}

/// Without `tenant_id`, exactly one tenant must have the client.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "Credentials")]
#[schemars(extend("x-minimal" = ["tenant_id", "client_id", "email", "password"]))]
#[schemars(extend("x-exclusive" = ["mfa_code", "recovery_code"]))]
pub struct LoginBody {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Slug")]
    pub tenant_id: Option<Slug>,
    pub client_id: ClientId,
    /// A directory user can also give `name` or `DOMAIN\name`. With `logins.username`, other users can give their username.
    #[schemars(extend("example" = "ann@example.com"))]
    pub email: String,
    #[serde(serialize_with = "expose")]
    #[schemars(with = "PasswordSchema")]
    pub password: SecretString,
    #[serde(default, skip_serializing_if = "Option::is_none", serialize_with = "expose_totp_code")]
    #[schemars(with = "MaybeTotpCodeSchema")]
    pub mfa_code: Option<TotpCode>,
    #[serde(default, skip_serializing_if = "Option::is_none", serialize_with = "expose_recovery_code")]
    #[schemars(with = "MaybeRecoveryCodeSchema")]
    pub recovery_code: Option<RecoveryCode>,
    /// The audience of the access tokens (RFC 8707).
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("example" = "https://api.example.com"))]
    pub resource: Option<String>,
    /// The organization that the tokens name. Default: the user's only one. A client without `organizations` ignores it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub organization: Option<OrganizationRef>,
    /// With bot protection, after several failed logins: the solved challenge of the action `login`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub challenge_response: Option<String>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "DemandedPassword")]
pub struct DemandedPasswordBody {
    /// Opaque.
    #[schemars(with = "String", extend("example" = "hjm_acme.AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"))]
    pub password_token: SecretString,
    #[schemars(with = "PasswordSchema")]
    pub new_password: SecretString,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "AcceptTermsRequest")]
pub struct AcceptTermsBody {
    /// Opaque.
    #[schemars(with = "String", extend("example" = "hjm_acme.AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"))]
    pub terms_token: SecretString,
    /// The version that the user has accepted.
    #[schemars(extend("example" = "2027-01"))]
    pub terms_version: String,
}

fn expose_totp_code<S: Serializer>(code: &Option<TotpCode>, serializer: S) -> Result<S::Ok, S::Error> {
    code.as_ref().map(|code| String::from_utf8_lossy(code.digits())).serialize(serializer)
}

fn expose_recovery_code<S: Serializer>(
    code: &Option<RecoveryCode>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    expose_option(&code.as_ref().map(RecoveryCode::text), serializer)
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
#[schemars(inline)]
pub enum LoginResponse<S> {
    Session(S),
    MfaRequired(MfaRequiredBody),
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "Exchange")]
#[schemars(extend("x-minimal" = ["refresh_token"]))]
pub struct RefreshBody {
    #[serde(default)]
    #[schemars(with = "RefreshTokenSchema")]
    pub refresh_token: Option<SecretString>,
    /// If present, the token must belong to this tenant.
    pub tenant_id: Option<Slug>,
    /// If present, the token must belong to this client.
    pub client_id: Option<ClientId>,
    /// Switches the session to this organization. The client must be `first_party`.
    pub organization: Option<OrganizationRef>,
}

#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "Logout")]
pub struct LogoutBody {
    #[schemars(with = "Option<RefreshTokenSchema>")]
    pub refresh_token: Option<SecretString>,
    /// The tenant of `client_id`.
    pub tenant_id: Option<Slug>,
    /// The client whose refresh cookie is deleted.
    pub client_id: Option<ClientId>,
}

#[derive(Debug)]
pub struct RefreshTokenSchema;
named_schema!(RefreshTokenSchema, "RefreshToken", {
    "type": "string",
    "description": "Opaque.",
    "example": "hjr_acme.AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA",
});

/// Tokens (RFC 6749 §5.1).
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Tokens")]
pub struct TokensBody {
    #[serde(serialize_with = "expose")]
    #[schemars(with = "String")]
    pub access_token: SecretString,
    /// Absent for a client with `refresh_cookie` or without the grant type `refresh_token`.
    #[serde(default, skip_serializing_if = "Option::is_none", serialize_with = "expose_option")]
    #[schemars(with = "String")]
    pub refresh_token: Option<SecretString>,
    /// A JWT (OpenID Connect Core §2), if the scope has `openid`.
    #[serde(default, skip_serializing_if = "Option::is_none", serialize_with = "expose_option")]
    #[schemars(with = "String")]
    pub id_token: Option<SecretString>,
    /// `DPoP` for a client with `require_dpop`.
    #[schemars(extend("enum" = ["Bearer", "DPoP"]))]
    pub token_type: Cow<'static, str>,
    /// Seconds.
    #[schemars(range(min = 1))]
    pub expires_in: u64,
    pub expires_at: Timestamp,
    /// Names, separated by a space.
    pub scope: String,
}

/// An account, as its owner sees it.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "OwnUser")]
pub struct OwnAccountBody {
    pub id: UserId,
    #[schemars(with = "AccountEmailSchema")]
    pub email: String,
    pub email_verified: bool,
    pub given_name: Option<String>,
    pub family_name: Option<String>,
    #[schemars(extend("format" = "uri"))]
    pub picture: Option<String>,
    pub locale: Option<String>,
    /// The attributes that the tenant shows to its users. The field is left out if the user has none.
    #[serde(default, skip_serializing_if = "Map::is_empty")]
    #[schemars(with = "CustomSchema")]
    pub custom: Map<String, Value>,
    pub created_at: Timestamp,
    pub updated_at: Timestamp,
    #[schemars(with = "MaybeTimeSchema")]
    pub last_login_at: Option<Timestamp>,
}

impl OwnAccountBody {
    /// `custom` has the attributes that the user may see.
    pub fn new(user: User, custom: Map<String, Value>) -> Self {
        Self {
            id: user.id,
            email: user.email.shown().to_owned(),
            email_verified: user.email_verified,
            given_name: user.given_name,
            family_name: user.family_name,
            picture: user.picture,
            locale: user.locale,
            custom,
            created_at: user.created_at,
            updated_at: user.updated_at,
            last_login_at: user.last_login_at,
        }
    }
}
