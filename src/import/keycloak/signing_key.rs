//! The key with which the realm signs.

use data_encoding::BASE64URL_NOPAD;
use hellojohn_crypto::secret::SecretString;
use hellojohn_crypto::x509::PinnedCertificate;
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use super::export::{is_on_or_absent, list, positive, some_text, text};

#[derive(Debug)]
pub struct RealmKey {
    pub kid: String,
    pub private_key: SecretString,
}

/// The active RS256 key with the highest priority. `None` if the export lacks its private part.
pub fn find_signing_key(realm: &Value) -> Option<RealmKey> {
    let config = list(&realm["components"]["org.keycloak.keys.KeyProvider"])
        .filter(|key| matches!(text(&key["providerId"]), "rsa" | "rsa-generated" | "java-keystore"))
        .map(|key| &key["config"])
        .filter(|config| {
            is_on_or_absent(&config["active"])
                && is_on_or_absent(&config["enabled"])
                && matches!(text(&config["algorithm"]), "" | "RS256")
                && !text(&config["keyUse"]).eq_ignore_ascii_case("enc")
        })
        .max_by_key(|config| positive(&config["priority"]))?;
    let private_key = some_text(&config["privateKey"]).filter(|key| !key.starts_with('*'))?;
    let kid = match some_text(&config["kid"]) {
        Some(kid) => kid.to_owned(),
        None => {
            let certificates = PinnedCertificate::read_all(text(&config["certificate"]))?;
            BASE64URL_NOPAD.encode(&Sha256::digest(certificates.first()?.public_key_info()?))
        }
    };
    Some(RealmKey { kid, private_key: SecretString::from(private_key) })
}
