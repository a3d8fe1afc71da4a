//! The password of a user in a realm export of Keycloak, as a PHC string.

use serde_json::Value;

/// `None` for somebody without a password.
///
/// # Errors
/// Why the password cannot be taken over.
pub(super) fn password_hash(credentials: &Value) -> Result<Option<String>, &'static str> {
    let mut credentials = credentials.as_array().into_iter().flatten();
    let password = credentials.find(|credential| credential["type"] == "password");
    password
        .map(|password| phc(password).ok_or("is neither PBKDF2 nor Argon2 as Keycloak exports them"))
        .transpose()
}

fn phc(password: &Value) -> Option<String> {
    // Both are JSON inside a string.
    let inner = |name: &str| serde_json::from_str::<Value>(password.get(name)?.as_str()?).ok();
    let (secret, data) = (inner("secretData")?, inner("credentialData")?);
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
