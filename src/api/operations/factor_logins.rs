//! The steps of a login that a client with `factor_api` can take: passkeys, and the set-up of a required second factor.

use hellojohn_control::{ClientId, Slug, named_schema};
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::factors::mfa::TotpCode;
use hellojohn_domain::organizations::OrganizationRef;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::accounts::TokensBody;
use super::mfa::{MaybeTotpCodeSchema, TotpSecretBody, expose_all};
use crate::Auth;
use crate::Credential::{AccessToken, ClientProof, IdToken, MfaToken, Passkey, RefreshCookie, RefreshToken};
use crate::operation::operations;
use crate::request::RequiredJson;
use crate::response::body;
use crate::schema::expose;

operations! {
    /// Start a login with a passkey
    ///
    /// Pass the options to the device, and its response to `POST /v1/auth/passkey`. The client needs `factor_api` and
    /// `password_api`, and the tenant must list the application in `passkeys.origins`.
    StartPasskeyLogin() = Post "/v1/auth/passkey/start" {
        tag: "accounts", plane: User, guard: Auth::public(&[ClientProof], &[]),
        request: RequiredJson<PasskeyLoginStartBody>,
        example: r#"{"tenant_id": "acme", "client_id": "web"}"#,
        response: PasskeyOptionsBody,
        statuses: [200: body("The options. Their challenge works once, within an hour, and only for this client.")],
        codes: [
            UnauthorizedClient, InvalidClient, TenantNotFound, ClientNotFound, TenantSuspended, ClientDisabled,
            ProviderNotAllowed,
        ],
    }

    /// Log in with a passkey
    ///
    /// The device must have verified the user, so the login counts as two factors. A refused response gets 401
    /// `invalid_credentials`, and the audit log has the reason. The tokens have only the scopes that need no consent page.
    LogInWithPasskey() = Post "/v1/auth/passkey" {
        tag: "accounts", plane: User,
        guard: Auth::public(&[Passkey, ClientProof], &[MfaToken, AccessToken, RefreshToken, RefreshCookie, IdToken]),
        request: RequiredJson<PasskeyLoginBody>,
        example: r#"{"tenant_id": "acme", "client_id": "web",
            "passkey": {"id": "AA", "response": {"clientDataJSON": "eyJ0eXBlIjoiIiwiY2hhbGxlbmdlIjoiQUEiLCJvcmlnaW4iOiIifQ"}}}"#,
        response: TokensBody,
        statuses: [200: body("The tokens.")],
        codes: [
            UnauthorizedClient, InvalidClient, ConsentRequired, TenantNotFound, ClientNotFound, TenantSuspended,
            ClientDisabled, ProviderNotAllowed, InvalidCredentials, AccountDisabled, AccountLocked, EmailUnverified,
            AccessDenied, CsrfRefused, NetworkNotAllowed, OrganizationRequired, LoginRequired, TermsRequired,
            TenantDbMissing, TenantDbError, SigningKeyPending, ClaimsUnavailable, MailboxProofRequired,
        ],
    }

    /// Start a passkey as the second factor
    ///
    /// For a login for tokens whose `methods` have `passkey`, at a client with `factor_api`. Send the device's response
    /// as `passkey` to `/v1/mfa/totp/challenge`.
    StartMfaPasskey() = Post "/v1/mfa/passkey/start" {
        tag: "mfa", plane: User, guard: Auth::public(&[MfaToken], &[]),
        request: RequiredJson<MfaPasskeyStartBody>,
        response: PasskeyOptionsBody,
        statuses: [200: body("The options. Their challenge works once, and only for this login.")],
        codes: [InvalidMfaToken, UnauthorizedClient, MfaNotEnabled, ProviderNotAllowed, TenantDbMissing, TenantDbError],
    }

    /// Start the set-up of a required second factor
    ///
    /// At a client with `factor_api`, a login gets 403 `mfa_setup_required` if the user lacks a factor that a rule
    /// requires. That response has the `setup_token` and the `methods`. The token works only here and at
    /// `POST /v1/mfa/setup`.
    StartMfaSetup() = Post "/v1/mfa/setup/start" {
        tag: "mfa", plane: User, guard: Auth::public(&[MfaToken], &[]),
        request: RequiredJson<SetupStartBody>,
        response: SetupStartResponse,
        statuses: [200: body("The TOTP secret, or the options for a new passkey.")],
        codes: [
            InvalidMfaToken, UnmetAuthenticationRequirements, Forbidden, MailboxProofRequired, AccessDenied,
            AccountDisabled, AccountLocked, EmailUnverified, TenantSuspended, ClientDisabled, ProviderNotAllowed,
            NetworkNotAllowed, OrganizationRequired, LoginRequired, TenantDbMissing, TenantDbError,
        ],
    }

    /// Finish a login by setting up a second factor
    ///
    /// Send the first TOTP code as `code`, or the new passkey as `passkey`. The login then counts as one with two
    /// factors. A first factor ends all other sessions. A refused code or passkey leaves the token valid.
    FinishMfaSetup() = Post "/v1/mfa/setup" {
        tag: "mfa", plane: User,
        guard: Auth::public(&[MfaToken], &[AccessToken, RefreshToken, RefreshCookie, IdToken]),
        request: RequiredJson<SetupFinishBody>,
        response: FinishedSetupBody,
        statuses: [200: body("The tokens and the recovery codes. No other response shows these codes.")],
        codes: [
            InvalidMfaToken, InvalidMfaCode, MfaEnrolmentNotFound, UnmetAuthenticationRequirements, Forbidden,
            MailboxProofRequired, AccessDenied, ConsentRequired, CsrfRefused, AccountDisabled, AccountLocked,
            EmailUnverified, TenantSuspended, ClientDisabled, ProviderNotAllowed, NetworkNotAllowed,
            OrganizationRequired, LoginRequired, TenantDbMissing, TenantDbError, SigningKeyPending, ClaimsUnavailable,
        ],
    }
}

/// Without `tenant_id`, exactly one tenant must have the client.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "PasskeyLoginStart")]
#[schemars(extend("x-minimal" = ["tenant_id", "client_id"]))]
pub struct PasskeyLoginStartBody {
    #[serde(default)]
    #[schemars(with = "Slug")]
    pub tenant_id: Option<Slug>,
    pub client_id: ClientId,
}

/// Without `tenant_id`, exactly one tenant must have the client.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "PasskeyLogin")]
#[schemars(extend("x-minimal" = ["tenant_id", "client_id", "passkey"]))]
pub struct PasskeyLoginBody {
    #[serde(default)]
    #[schemars(with = "Slug")]
    pub tenant_id: Option<Slug>,
    pub client_id: ClientId,
    #[schemars(with = "PasskeyCredentialSchema")]
    pub passkey: Map<String, Value>,
    /// The organization that the tokens name. Default: the user's only one. A client without `organizations` ignores it.
    pub organization: Option<OrganizationRef>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "MfaPasskeyStart")]
pub struct MfaPasskeyStartBody {
    #[schemars(with = "String", extend("example" = "hjm_acme.token"))]
    pub mfa_token: SecretString,
}

#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "PasskeyOptions")]
pub struct PasskeyOptionsBody {
    /// `PublicKeyCredentialRequestOptionsJSON` for a login, and `PublicKeyCredentialCreationOptionsJSON` for a new
    /// passkey (Web Authentication Level 3).
    #[schemars(with = "Map<String, Value>")]
    pub public_key: Value,
}

/// A login that waits for a new second factor. Continue with `POST /v1/mfa/setup/start`.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "PendingSetup")]
pub struct PendingSetupBody {
    /// Valid for ten minutes.
    #[serde(serialize_with = "expose")]
    #[schemars(with = "String")]
    pub setup_token: SecretString,
    #[schemars(with = "Vec<SetupMethod>")]
    pub methods: Vec<&'static str>,
}

/// A second factor that a user can set up inside a login.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum SetupMethod {
    Passkey,
    Totp,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "MfaSetupStart")]
pub struct SetupStartBody {
    #[schemars(with = "String", extend("example" = "hju_acme.token"))]
    pub setup_token: SecretString,
    pub method: SetupMethod,
}

#[derive(Debug, Serialize, JsonSchema)]
#[serde(untagged)]
#[schemars(inline)]
pub enum SetupStartResponse {
    Totp(TotpSecretBody),
    Passkey(PasskeyOptionsBody),
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "MfaSetup")]
#[schemars(extend("x-minimal" = ["code"]))]
#[schemars(extend("x-exclusive" = ["code", "passkey"]))]
pub struct SetupFinishBody {
    #[schemars(with = "String", extend("example" = "hju_acme.token"))]
    pub setup_token: SecretString,
    #[serde(default)]
    #[schemars(with = "MaybeTotpCodeSchema")]
    pub code: Option<TotpCode>,
    #[schemars(with = "Option<PasskeyCredentialSchema>")]
    pub passkey: Option<Map<String, Value>>,
    /// The name of the passkey. Default: that of the device, from the `User-Agent`.
    #[schemars(extend("example" = "My phone"))]
    pub name: Option<String>,
}

#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "FinishedMfaSetup")]
pub struct FinishedSetupBody {
    #[serde(flatten)]
    pub tokens: TokensBody,
    /// Ten codes with the account's first second factor, and none with a later one.
    #[serde(serialize_with = "expose_all")]
    #[schemars(with = "Vec<String>")]
    pub recovery_codes: Vec<SecretString>,
}

#[derive(Debug)]
pub struct PasskeyCredentialSchema;
named_schema!(PasskeyCredentialSchema, "PasskeyCredential", {
    "type": "object",
    "description": "The device's response: a `PublicKeyCredential` in its JSON form (Web Authentication Level 3), as \
        `toJSON()` returns it.",
    "additionalProperties": true,
    "example": {"id": "AA", "response": {"clientDataJSON": "eyJ0eXBlIjoiIiwiY2hhbGxlbmdlIjoiQUEiLCJvcmlnaW4iOiIifQ"}},
});
