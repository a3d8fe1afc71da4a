//! The password, TOTP secret, roles and groups of a user in a realm export of Keycloak.

use data_encoding::BASE32_NOPAD;
use serde_json::Value;

use super::LineProblem;
use super::cells::Cells;

/// Brings roles and groups into our form.
///
/// # Errors
/// The record is the service account of a client.
pub(super) fn translate(Cells(record): &mut Cells) -> Result<(), LineProblem> {
    if record.contains_key("serviceAccountClientId") {
        return Err(LineProblem::of_line("service_account", "is a service account; create a client for it"));
    }
    if let Some(mut roles) = record.get("realmRoles").and_then(Value::as_array).cloned() {
        let is_built_in = |name: &str| {
            name.starts_with("default-roles-") || ["offline_access", "uma_authorization"].contains(&name)
        };
        roles.retain(|role| !role.as_str().is_some_and(is_built_in));
        record.remove("realmRoles");
        record.insert("roles".to_owned(), roles.into());
    }
    // The path stays, because subgroups of different groups can have the same name.
    for group in record.get_mut("groups").and_then(Value::as_array_mut).into_iter().flatten() {
        if let Some(path) = group.as_str().and_then(|path| path.strip_prefix('/')).map(Value::from) {
            *group = path;
        }
    }
    let credentials = record.get("credentials").and_then(Value::as_array);
    if credentials.is_some_and(|all| all.iter().any(|one| one["type"] != "password" && one["type"] != "otp"))
    {
        // No field takes this cell, so the summary names it as left out.
        record.insert("credentials other than password and otp".to_owned(), true.into());
    }
    Ok(())
}

/// The secret of the user's first authenticator, in Base32.
///
/// # Errors
/// Its codes would differ from ours. Without it, the password alone would open the account.
pub(crate) fn totp_secret(credentials: &Value) -> Result<Option<String>, LineProblem> {
    const WHY: &str =
        "must be TOTP with SHA-1, 6 digits and 30 seconds; --map totp_secret= imports without MFA";
    let otp = credentials.as_array().into_iter().flatten().find(|credential| credential["type"] == "otp");
    let unusable = || LineProblem { field: "totp_secret".to_owned(), ..LineProblem::of_line("invalid", WHY) };
    otp.map(|otp| base32(otp).ok_or_else(unusable)).transpose()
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
    inner("secretData").zip(inner("credentialData"))
}

/// `None` for somebody without a password.
///
/// # Errors
/// Why the password cannot be taken over.
pub(crate) fn password_hash(credentials: &Value) -> Result<Option<String>, &'static str> {
    let mut credentials = credentials.as_array().into_iter().flatten();
    let password = credentials.find(|credential| credential["type"] == "password");
    password
        .map(|password| phc(password).ok_or("is neither PBKDF2 nor Argon2 as Keycloak exports them"))
        .transpose()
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
