//! Mailed links, which verify an email address or reset a password, and mailed codes, which log in.

use hellojohn_control::{ClientId, Slug};
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::accounts::email::Email;
use hellojohn_domain::organizations::OrganizationRef;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::accounts::{LOGGED_IN, LoginResponse, TokensBody};
use super::users::CustomSchema;
use crate::Auth;
use crate::Credential::{
    AccessToken, ClientProof, IdToken, MailedToken, MfaToken, RefreshCookie, RefreshToken, SecondFactor,
};
use crate::operation::operations;
use crate::parameter::Parameter;
use crate::request::{OptionalJson, RequiredJson};
use crate::response::{DONE, ResponseSpec, body, empty};
use crate::schema::{PasswordSchema, schema_of};

pub(super) const ACCEPTED: ResponseSpec =
    body("The request is accepted. A mail follows if there is such an account.");
const PAGE_LOCATION: Parameter =
    Parameter::header("Location", schema_of::<String>).required().about("Path of the page, with the token.");

operations! {
    /// Request a mail that verifies an email address
    ///
    /// The answer does not tell whether the account exists. Without a body, the mail goes to the account of the bearer
    /// token.
    RequestEmailVerification() = Post "/v1/auth/verify-email/start" {
        tag: "mailed links", plane: User, guard: Auth::public(&[AccessToken, ClientProof], &[]),
        takes_optional_token: true,
        request: OptionalJson<VerificationBody>,
        example: r#"{"tenant_id": "acme", "email": "ann@example.com"}"#,
        response: AcceptedBody,
        statuses: [202: ACCEPTED],
        codes: [
            UnauthorizedClient, TenantNotFound, ClientNotFound, TenantSuspended, ClientDisabled, ProviderNotAllowed,
            TenantDbMissing, TenantDbError,
            ChallengeRequired, ChallengeUnavailable,
        ],
    }

    /// Verify an email address with the token in a mail
    ///
    /// With `Accept: application/json` this verifies the email address. The same link can be used again until it
    /// expires. A browser is redirected to the page `/verify-email`, where a button verifies the email address.
    VerifyEmail() = Get "/v1/auth/verify-email" {
        tag: "mailed links", plane: User, guard: Auth::public(&[MailedToken], &[]),
        query: MailTokenQuery,
        response: VerifiedEmailBody,
        statuses: [
            200: body("The email address is verified."),
            303: empty("The page is at `Location`.").headers(&[PAGE_LOCATION]),
        ],
        codes: [InvalidMailToken, TenantSuspended, TenantDbMissing, TenantDbError],
    }

    /// Request a code by mail, to sign up or log in
    ///
    /// The response does not tell whether the account exists. An email address without one gets a code if it could
    /// register. The tenant needs `logins.mailCode` and `logins.signUpByCode`, and the client needs `password_api`.
    RequestLoginCode() = Post "/v1/auth/code/start" {
        tag: "accounts", plane: User, guard: Auth::public(&[ClientProof], &[]),
        request: RequiredJson<LoginCodeRequestBody>,
        example: r#"{"tenant_id": "acme", "client_id": "web", "email": "lee@example.com"}"#,
        response: AcceptedBody,
        statuses: [202: body("The request is accepted. A mail follows if the email address can log in or sign up.")],
        codes: [
            UnauthorizedClient, InvalidClient, TenantNotFound, ClientNotFound, TenantSuspended, ClientDisabled,
            ProviderNotAllowed, TenantDbMissing, TenantDbError,
            ChallengeRequired, ChallengeUnavailable,
        ],
    }

    /// Sign up or log in with a code by mail
    ///
    /// A wrong code gets 401 `invalid_credentials`. The right one creates the account if there is none. The names and
    /// `custom` count only then, and the code stays valid if they are refused (422). An account with a second factor
    /// gets an `mfa_token` for `POST /v1/mfa/totp/challenge`. The tokens have only the scopes that need no consent page.
    LogInWithCode() = Post "/v1/auth/code" {
        tag: "accounts", plane: User,
        guard: Auth::public(
            &[MailedToken, SecondFactor, ClientProof],
            &[MfaToken, AccessToken, RefreshToken, RefreshCookie, IdToken],
        ),
        request: RequiredJson<CodeLoginBody>,
        example: r#"{"tenant_id": "acme", "client_id": "web", "email": "lee@example.com", "code": "ABCD-EFGH",
            "given_name": "Lee"}"#,
        response: LoginResponse<TokensBody>,
        statuses: [200: LOGGED_IN],
        codes: [
            UnauthorizedClient, InvalidClient, ConsentRequired, TenantNotFound, ClientNotFound, TenantSuspended,
            ClientDisabled, ProviderNotAllowed, InvalidCredentials, AccountDisabled, AccountLocked, EmailTaken,
            UnmetAuthenticationRequirements, AccessDenied, CsrfRefused, NetworkNotAllowed, OrganizationRequired,
            LoginRequired, TermsRequired, MfaSetupRequired, RegistrationRefused, HookFailed, TenantDbMissing, TenantDbError,
            SigningKeyPending, ClaimsUnavailable, MailboxProofRequired,
        ],
    }

    /// Request a mail that resets a password
    ///
    /// The answer does not tell whether the account exists.
    RequestPasswordReset() = Post "/v1/auth/forgot" {
        tag: "mailed links", plane: User, guard: Auth::public(&[ClientProof], &[]),
        request: RequiredJson<LinkRequestBody>,
        response: AcceptedBody,
        statuses: [202: ACCEPTED],
        codes: [
            UnauthorizedClient, TenantNotFound, ClientNotFound, TenantSuspended, ClientDisabled, ProviderNotAllowed,
            TenantDbMissing, TenantDbError,
            ChallengeRequired, ChallengeUnavailable,
        ],
    }

    /// Set a new password with the token in a mail
    ///
    /// This ends every session of the account. The token works once. It stays valid if the password policy refuses the
    /// password (422). With `AUTH_RESET_AUTO_LOGIN` and a `client_id`, the answer is that of a login. Otherwise it is
    /// 204.
    ResetPassword() = Post "/v1/auth/reset" {
        tag: "mailed links", plane: User,
        guard: Auth::public(
            &[MailedToken, ClientProof],
            &[MfaToken, AccessToken, RefreshToken, RefreshCookie, IdToken],
        ),
        request: RequiredJson<ResetPasswordBody>,
        response: LoginResponse<TokensBody>,
        statuses: [200: LOGGED_IN, 204: DONE],
        codes: [
            UnauthorizedClient, InvalidMailToken, TenantSuspended, ClientNotFound, ClientDisabled, ProviderNotAllowed,
            TenantDbMissing, TenantDbError, SigningKeyPending,
        ],
    }
}

#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "VerificationRequest")]
#[schemars(extend("x-minimal" = ["tenant_id", "email"]))]
pub struct VerificationBody {
    pub tenant_id: Option<Slug>,
    pub client_id: Option<ClientId>,
    #[schemars(with = "Option<Email>")]
    pub email: Option<String>,
    /// With bot protection: the solved challenge of the action `verify`.
    pub challenge_response: Option<String>,
}

/// Without `tenant_id`, exactly one tenant must have the client.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "LoginCodeRequest")]
#[schemars(extend("x-minimal" = ["tenant_id", "client_id", "email"]))]
pub struct LoginCodeRequestBody {
    #[serde(default)]
    #[schemars(with = "Slug")]
    pub tenant_id: Option<Slug>,
    pub client_id: ClientId,
    #[schemars(extend("example" = "ann@example.com"))]
    pub email: String,
    /// With bot protection: the solved challenge of the action `login`.
    pub challenge_response: Option<String>,
}

/// Without `tenant_id`, exactly one tenant must have the client.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "CodeLogin")]
#[schemars(extend("x-minimal" = ["tenant_id", "client_id", "email", "code"]))]
pub struct CodeLoginBody {
    #[serde(default)]
    #[schemars(with = "Slug")]
    pub tenant_id: Option<Slug>,
    pub client_id: ClientId,
    #[schemars(extend("example" = "ann@example.com"))]
    pub email: String,
    /// The code from the mail. Case and hyphen do not matter.
    #[schemars(with = "String", extend("example" = "ABCD-EFGH"))]
    pub code: SecretString,
    /// For a new account. At most 200 characters.
    #[schemars(extend("example" = "Ann"))]
    pub given_name: Option<String>,
    /// For a new account. At most 200 characters.
    #[schemars(extend("example" = "Lee"))]
    pub family_name: Option<String>,
    /// For a new account: the attributes that the tenant declares with `user: write`.
    #[serde(default)]
    #[schemars(with = "CustomSchema")]
    pub custom: Map<String, Value>,
    /// The organization that the tokens name. Default: the user's only one. A client without `organizations` ignores it.
    pub organization: Option<OrganizationRef>,
}

#[derive(Debug, Deserialize, JsonSchema)]
pub struct MailTokenQuery {
    #[schemars(with = "String", extend("example" = "hjl_acme.AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"))]
    pub token: SecretString,
}

#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "VerifiedEmail")]
pub struct VerifiedEmailBody {
    #[schemars(extend("const" = true))]
    pub email_verified: bool,
}

/// Without `tenant_id`, the tenant is that of the client, else that of the bearer token.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "PasswordResetRequest")]
#[schemars(extend("x-minimal" = ["tenant_id", "email"]))]
pub struct LinkRequestBody {
    #[serde(default)]
    #[schemars(with = "Slug")]
    pub tenant_id: Option<Slug>,
    pub client_id: Option<ClientId>,
    #[schemars(with = "Email")]
    pub email: String,
    /// With bot protection: the solved challenge of the action `reset`.
    pub challenge_response: Option<String>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "PasswordReset")]
pub struct ResetPasswordBody {
    #[schemars(with = "String", extend("example" = "hjl_acme.AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"))]
    pub token: SecretString,
    #[schemars(with = "PasswordSchema")]
    pub new_password: SecretString,
    pub client_id: Option<ClientId>,
}

#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "Accepted")]
pub struct AcceptedBody {
    #[schemars(extend("const" = "accepted"))]
    pub status: &'static str,
}
