//! What a user of Keycloak needed to log in. `import keycloak` and `users import` both read it here, so that neither opens
//! an account with less.

use data_encoding::BASE32_NOPAD;
use hellojohn_crypto::secret::SecretString;
use serde_json::{Value, json};

use super::export::{find, is_demanded, list, positive, some_text, text, texts};
use super::placeholders::is_real_secret;

/// Every other kind of credential, also one of an extension, is a passkey or counts as a second factor.
const FIRST_FACTORS: [&str; 3] = ["password", "password-history", "kerberos"];

pub(crate) enum KeycloakPassword {
    Missing,
    Hash(String),
    /// A realm file that was written by hand has the password itself.
    Plain(SecretString),
    /// A mask, a placeholder, or a hash that is neither PBKDF2 nor Argon2.
    Unreadable,
}

/// Take it apart without `..`, so that no command overlooks a new field.
pub(crate) struct KeycloakLogin {
    pub(crate) password: KeycloakPassword,
    /// Whether the password only allowed the user to choose another one.
    pub(crate) must_change_password: bool,
    /// The secret of the first authenticator in Base32, if its codes equal ours.
    pub(crate) totp_secret: Option<String>,
    /// Whether the user has second factors, and none comes along.
    pub(crate) loses_mfa: bool,
    /// Whether the user has further second factors or passkeys, which are left out.
    pub(crate) has_more_credentials: bool,
    pub(crate) must_set_up_mfa: bool,
    pub(crate) must_confirm_email: bool,
    pub(crate) must_update_profile: bool,
    /// Required actions that nothing here can stand in for. They disable the user.
    pub(crate) unknown_actions: Vec<String>,
}

impl KeycloakLogin {
    /// Reads the user's fields `credentials`, `requiredActions` and `totp`. `kept_passkeys` of the credentials come along.
    pub(crate) fn read(
        credentials: &Value,
        required_actions: &Value,
        totp: &Value,
        kept_passkeys: usize,
    ) -> Self {
        let totp_secret =
            find(credentials, "type", "otp").or(find(credentials, "type", "totp")).and_then(base32);
        let factors: Vec<&str> = list(credentials)
            .map(|one| text(&one["type"]))
            .filter(|kind| !FIRST_FACTORS.contains(kind))
            .collect();
        let had_mfa = is_demanded(totp) || factors.iter().any(|kind| *kind != "webauthn-passwordless");
        // Each passkey that comes along is asked for after the password.
        let kept = kept_passkeys + usize::from(totp_secret.is_some());
        let password = find(credentials, "type", "password");
        let mut login = Self {
            password: password.map_or(KeycloakPassword::Missing, read_password),
            must_change_password: password.is_some_and(|password| is_demanded(&password["temporary"])),
            totp_secret,
            loses_mfa: had_mfa && kept == 0,
            has_more_credentials: factors.len() > kept,
            must_set_up_mfa: false,
            must_confirm_email: false,
            must_update_profile: false,
            unknown_actions: Vec::new(),
        };
        for action in texts(required_actions) {
            match action {
                "VERIFY_EMAIL" => login.must_confirm_email = true,
                "CONFIGURE_TOTP" | "webauthn-register" => login.must_set_up_mfa = true,
                "UPDATE_PASSWORD" => login.must_change_password = true,
                "UPDATE_PROFILE" | "VERIFY_PROFILE" | "update_user_locale" => {
                    login.must_update_profile = true;
                }
                _ => login.unknown_actions.push(action.to_owned()),
            }
        }
        login
    }
}

fn read_password(credential: &Value) -> KeycloakPassword {
    match some_text(&credential["value"]) {
        Some(plain) if is_real_secret(plain) => KeycloakPassword::Plain(SecretString::from(plain)),
        Some(_) => KeycloakPassword::Unreadable,
        None => phc(credential).map_or(KeycloakPassword::Unreadable, KeycloakPassword::Hash),
    }
}

fn base32(otp: &Value) -> Option<String> {
    let (secret, data) = secret_and_data(otp)?;
    let is_usual = data["subType"] == "totp"
        && data["algorithm"] == "HmacSHA1"
        && data["digits"] == 6
        && data["period"] == 30;
    let secret = secret["value"].as_str().filter(|_| is_usual)?;
    match data["secretEncoding"].as_str() {
        None => Some(BASE32_NOPAD.encode(secret.as_bytes())),
        Some(encoding) => encoding.eq_ignore_ascii_case("base32").then(|| secret.to_owned()),
    }
}

/// Both are JSON inside a string.
fn secret_and_data(credential: &Value) -> Option<(Value, Value)> {
    let inner = |name: &str| serde_json::from_str::<Value>(credential.get(name)?.as_str()?).ok();
    inner("secretData").zip(inner("credentialData")).or_else(|| older_secret_and_data(credential))
}

/// Up to Keycloak 7, the credential itself has these fields. `hashedSaltedValue` of a TOTP credential is its secret.
fn older_secret_and_data(credential: &Value) -> Option<(Value, Value)> {
    let secret = json!({"value": some_text(&credential["hashedSaltedValue"])?, "salt": credential["salt"]});
    let usual_algorithm = if credential["type"] == "password" { "pbkdf2" } else { "HmacSHA1" };
    let data = json!({
        "subType": credential["type"],
        "algorithm": some_text(&credential["algorithm"]).unwrap_or(usual_algorithm),
        "hashIterations": credential["hashIterations"],
        "digits": positive(&credential["digits"]).unwrap_or(6),
        "period": positive(&credential["period"]).unwrap_or(30),
    });
    Some((secret, data))
}

fn phc(password: &Value) -> Option<String> {
    let (secret, data) = secret_and_data(password)?;
    let unpadded = |name: &str| Some(secret.get(name)?.as_str()?.trim_end_matches('='));
    let (salt, output, rounds) =
        (unpadded("salt")?, unpadded("value")?, data.get("hashIterations")?.as_u64()?);
    let parameter = |name: &str| data.get("additionalParameters")?.get(name)?.get(0)?.as_str();
    match data.get("algorithm")?.as_str()? {
        "argon2" => {
            let version = if parameter("version") == Some("1.0") { 16 } else { 19 };
            let (kind, memory, lanes) = (parameter("type")?, parameter("memory")?, parameter("parallelism")?);
            Some(format!("$argon2{kind}$v={version}$m={memory},t={rounds},p={lanes}${salt}${output}"))
        }
        kind @ ("pbkdf2" | "pbkdf2-sha256" | "pbkdf2-sha512") => {
            Some(format!("${kind}$i={rounds}${salt}${output}"))
        }
        _ => None,
    }
}
