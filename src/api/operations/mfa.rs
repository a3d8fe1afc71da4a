//! The caller's second factor, and the second step of a login.

use hellojohn_control::{Timestamp, named_schema};
use hellojohn_crypto::recovery_code::RecoveryCode;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::factors::mfa::TotpCode;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize, Serializer};
use serde_json::{Map, Value};

use super::accounts::TokensBody;
use super::factor_logins::PasskeyCredentialSchema;
use super::session::BrowserSessionBody;
use crate::Auth;
use crate::Credential::{
    AccessToken, IdToken, MailedToken, MfaToken, Passkey, RefreshCookie, RefreshToken, SecondFactor,
    SessionCookie,
};
use crate::operation::operations;
use crate::request::{OptionalJson, RequiredJson};
use crate::response::{DONE, body, empty};
use crate::schema::{MaybeTimeSchema, PasswordSchema, expose};

operations! {
    /// Get the state of the caller's second factor
    GetSecondFactor() = Get "/v1/mfa" {
        tag: "mfa", plane: User, guard: Auth::Owner,
        response: MfaStatusBody,
        statuses: [200: body("The state.")],
        codes: [InsufficientScope, TenantDbMissing, TenantDbError],
    }

    /// Start a TOTP enrolment (RFC 6238)
    ///
    /// This needs a login within the last ten minutes, or the password. An account with a second factor needs the
    /// password and a code, or a recent login by another method, as for removing it. The old secret works until the new one
    /// is verified.
    EnrollTotp() = Post "/v1/mfa/totp/enroll" {
        tag: "mfa", plane: User, guard: Auth::Owner,
        request: OptionalJson<EnrollTotpBody>,
        example: r#"{"password": "correct horse battery"}"#,
        response: TotpSecretBody,
        statuses: [200: body("The secret as text, as URL and as QR code. No other answer shows it.")],
        codes: [
            InsufficientScope, ReauthenticationRequired, InvalidCredentials, InvalidMfaCode, AccountLocked,
            AccountDisabled, TenantDbMissing, TenantDbError, MailboxProofRequired,
        ],
    }

    /// Finish the enrolment with a first code
    ///
    /// From now on, logins need the second factor. All other sessions end, and no device is trusted any more. No other
    /// answer shows the recovery codes.
    VerifyTotp() = Post "/v1/mfa/totp/verify" {
        tag: "mfa", plane: User, guard: Auth::Owner,
        request: RequiredJson<VerifyTotpBody>,
        response: TotpEnabledBody,
        statuses: [200: body("The second factor is active.")],
        codes: [
            InsufficientScope, MfaEnrolmentNotFound, InvalidMfaCode, AccountLocked, AccountDisabled, TenantDbMissing,
            TenantDbError, MailboxProofRequired,
        ],
    }

    /// Finish a login with the second factor
    ///
    /// Send the `mfa_token` of the login, and `code` or `recovery_code`. `remember_device` sets the cookie `hj_device`:
    /// later logins from this browser need no second factor. A login that started at `/v1/session/login` ends with a
    /// cookie and without tokens; the rules for origin and content type of that operation apply. If the `methods` of
    /// the login have `mail_code`, send the code from the email as `mail_code`. For `passkey`, call
    /// `/v1/mfa/passkey/start` first.
    AnswerMfaChallenge() = Post "/v1/mfa/totp/challenge" {
        tag: "mfa", plane: User,
        guard: Auth::public(
            &[MfaToken, SecondFactor, MailedToken, Passkey],
            &[SessionCookie, SecondFactor, MfaToken, AccessToken, RefreshToken, RefreshCookie, IdToken],
        ),
        request: RequiredJson<ChallengeBody>,
        response: SessionResponse,
        statuses: [200: body("Tokens, or the cookie of a browser session.")],
        codes: [
            AccessDenied, ConsentRequired, InvalidMfaToken, InvalidMfaCode, CsrfRefused, AccountDisabled, AccountLocked,
            EmailUnverified, TenantSuspended, ClientDisabled, ProviderNotAllowed, UnmetAuthenticationRequirements,
            NetworkNotAllowed, OrganizationRequired, LoginRequired,
            PasswordChangeRequired, TermsRequired, MfaSetupRequired, TenantDbMissing, TenantDbError, SigningKeyPending, ClaimsUnavailable,
            MailboxProofRequired, UnauthorizedClient,
        ],
    }

    /// Send a code by SMS for a login
    ///
    /// For a login whose `methods` have `sms`. Send the code as `code` to `/v1/mfa/totp/challenge`.
    SendMfaSms() = Post "/v1/mfa/sms/send" {
        tag: "mfa", plane: User, guard: Auth::public(&[MfaToken], &[]),
        request: RequiredJson<SendSmsBody>,
        statuses: [204: empty("The message is in the outbox.")],
        codes: [InvalidMfaToken, MfaNotEnabled, ProviderNotAllowed, TenantDbMissing, TenantDbError],
    }

    /// Remove the second factor
    ///
    /// This also deletes the recovery codes. All other sessions end, and no device is trusted any more.
    ///
    /// Send the password and a code. After another login method than the password, `{}` is enough. The login must then
    /// be at most ten minutes old, and must have shown the second factor. A token with the scope `account` then
    /// needs a client with `first_party`.
    DisableTotp() = Post "/v1/mfa/totp/disable" {
        tag: "mfa", plane: User, guard: Auth::Owner,
        request: RequiredJson<BothFactorsBody>,
        statuses: [204: DONE],
        codes: [
            UnmetAuthenticationRequirements, InsufficientScope, MfaNotEnabled, InvalidCredentials, InvalidMfaCode,
            AccountLocked, AccountDisabled, ReauthenticationRequired, Forbidden, TenantDbMissing, TenantDbError,
            MailboxProofRequired,
        ],
    }

    /// Replace the recovery codes
    ///
    /// The old codes no longer work. The body is the same as for removing the second factor.
    RotateRecoveryCodes() = Post "/v1/mfa/recovery/rotate" {
        tag: "mfa", plane: User, guard: Auth::Owner,
        request: RequiredJson<BothFactorsBody>,
        response: RecoveryCodesBody,
        statuses: [200: body("The new codes. No other answer shows them.")],
        codes: [
            InsufficientScope, MfaNotEnabled, InvalidCredentials, InvalidMfaCode, AccountLocked, AccountDisabled,
            ReauthenticationRequired, Forbidden, TenantDbMissing, TenantDbError, MailboxProofRequired,
        ],
    }
}

#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "SecondFactorStatus")]
pub struct MfaStatusBody {
    pub totp_enabled: bool,
    #[schemars(with = "MaybeTimeSchema")]
    pub totp_enabled_at: Option<Timestamp>,
    #[schemars(range(max = 10))]
    pub recovery_codes_left: u32,
    pub trusted_devices: u64,
    /// The second factors that a login accepts. It is empty if the account has none.
    #[schemars(extend("items" = {"enum": ["passkey", "totp", "sms", "recovery_code"]}))]
    pub methods: Vec<String>,
}

#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "TotpEnrolmentRequest")]
#[schemars(extend("x-exclusive" = ["code", "recovery_code"]))]
pub struct EnrollTotpBody {
    #[schemars(with = "Option<PasswordSchema>")]
    pub password: Option<SecretString>,
    #[serde(default)]
    #[schemars(with = "MaybeTotpCodeSchema")]
    pub code: Option<TotpCode>,
    #[serde(default)]
    #[schemars(with = "MaybeRecoveryCodeSchema")]
    pub recovery_code: Option<RecoveryCode>,
}

#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "TotpEnrolment")]
pub struct TotpSecretBody {
    #[serde(serialize_with = "expose")]
    #[schemars(with = "String", pattern("^[A-Z2-7]{32}$"))]
    pub secret_base32: SecretString,
    #[serde(serialize_with = "expose")]
    #[schemars(with = "String", pattern("^otpauth://totp/"))]
    pub otpauth_url: SecretString,
    /// An SVG document.
    #[serde(serialize_with = "expose")]
    #[schemars(with = "String")]
    pub qr_svg: SecretString,
    #[serde(serialize_with = "expose")]
    #[schemars(with = "String", extend("contentEncoding" = "base64", "contentMediaType" = "image/png"))]
    pub qr_png: SecretString,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "TotpVerification")]
pub struct VerifyTotpBody {
    #[schemars(with = "TotpCodeSchema")]
    pub code: TotpCode,
}

#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "TotpEnabled")]
pub struct TotpEnabledBody {
    #[schemars(extend("const" = true))]
    pub enabled: bool,
    #[serde(serialize_with = "expose_all")]
    #[schemars(with = "RecoveryCodesSchema")]
    pub recovery_codes: Vec<SecretString>,
}

/// The login needs a second factor. Send the code to `POST /v1/mfa/totp/challenge`.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "HalfLogin")]
pub struct MfaRequiredBody {
    #[schemars(extend("const" = true))]
    pub mfa_required: bool,
    /// Valid for five minutes.
    #[serde(serialize_with = "expose")]
    #[schemars(with = "String")]
    pub mfa_token: SecretString,
    #[schemars(extend("items" = {"enum": ["passkey", "totp", "sms", "recovery_code", "mail_code"]}))]
    pub methods: Vec<String>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "ChallengeAnswer")]
#[schemars(extend("x-minimal" = ["code"]))]
#[schemars(extend("x-exclusive" = ["code", "recovery_code", "mail_code", "passkey"]))]
pub struct ChallengeBody {
    /// Opaque.
    #[schemars(with = "String", extend("example" = "hjm_acme.AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"))]
    pub mfa_token: SecretString,
    #[serde(default)]
    #[schemars(with = "MaybeTotpCodeSchema")]
    pub code: Option<TotpCode>,
    #[serde(default)]
    #[schemars(with = "MaybeRecoveryCodeSchema")]
    pub recovery_code: Option<RecoveryCode>,
    /// The code that was mailed after the password. It does not count as MFA, and `remember_device` has no effect with
    /// it.
    #[schemars(with = "Option<String>", extend("example" = "ABCD-EFGH"))]
    pub mail_code: Option<SecretString>,
    /// The device's response to the options of `/v1/mfa/passkey/start`.
    #[schemars(with = "Option<PasskeyCredentialSchema>")]
    pub passkey: Option<Map<String, Value>>,
    #[serde(default)]
    pub remember_device: bool,
}

#[derive(Debug, Serialize, JsonSchema)]
#[serde(untagged)]
#[schemars(inline)]
pub enum SessionResponse {
    Tokens(TokensBody),
    Browser(BrowserSessionBody),
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "SmsRequest")]
pub struct SendSmsBody {
    #[schemars(with = "String", extend("example" = "hjm_acme.token"))]
    pub mfa_token: SecretString,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "BothFactors")]
#[schemars(extend("x-minimal" = ["password", "code"]))]
#[schemars(extend("x-exclusive" = ["code", "recovery_code"]))]
pub struct BothFactorsBody {
    /// Needed after a login with the password.
    #[schemars(with = "Option<PasswordSchema>")]
    pub password: Option<SecretString>,
    #[serde(default)]
    #[schemars(with = "MaybeTotpCodeSchema")]
    pub code: Option<TotpCode>,
    #[serde(default)]
    #[schemars(with = "MaybeRecoveryCodeSchema")]
    pub recovery_code: Option<RecoveryCode>,
}

#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "NewRecoveryCodes")]
pub struct RecoveryCodesBody {
    #[serde(serialize_with = "expose_all")]
    #[schemars(with = "RecoveryCodesSchema")]
    pub recovery_codes: Vec<SecretString>,
}

pub(super) fn expose_all<S: Serializer>(secrets: &[SecretString], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(secrets.iter().map(SecretString::expose))
}

#[derive(Debug)]
pub struct TotpCodeSchema;
named_schema!(TotpCodeSchema, "TotpCode", {
    "type": "string",
    "description": "The six-digit TOTP code. Spaces and hyphens are ignored; full-width digits count as digits.",
    "example": "123456",
});

#[derive(Debug, JsonSchema)]
#[schemars(rename = "MaybeTotpCode")]
pub struct MaybeTotpCodeSchema(pub Option<TotpCodeSchema>);

#[derive(Debug)]
pub struct RecoveryCodeSchema;
named_schema!(RecoveryCodeSchema, "RecoveryCode", {
    "type": "string",
    "description": "One of the ten recovery codes. Each works once. Case, hyphens and spaces are ignored. Those from \
        the account pages have twelve digits.",
    "example": "abcd-efgh-ijkl-mnop-qrst-uvwx",
});

#[derive(Debug, JsonSchema)]
#[schemars(rename = "MaybeRecoveryCode")]
pub struct MaybeRecoveryCodeSchema(pub Option<RecoveryCodeSchema>);

#[derive(Debug)]
pub struct RecoveryCodesSchema;
named_schema!(RecoveryCodesSchema, "RecoveryCodes", {
    "type": "array",
    "minItems": 10,
    "maxItems": 10,
    "items": {"type": "string", "pattern": "^[a-z2-7]{4}(-[a-z2-7]{4}){5}$"},
});
