//! The client secret for Sign in with Apple: a JWT that we sign with a key from Apple's developer console.

use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hellojohn_control::Timestamp;
use serde_json::{Value, json};

use super::SKEW_SECS;
use crate::secret::SecretString;

/// Apple allows six months. One is made for each login, so minutes do.
const LIFE_SECS: i64 = 300;

/// Who signs the secret, and for whom.
#[derive(Debug, Clone, Copy)]
pub struct AppleClient<'a> {
    pub team_id: &'a str,
    pub key_id: &'a str,
    /// The Services ID.
    pub client_id: &'a str,
    /// Apple's issuer.
    pub audience: &'a str,
}

impl AppleClient<'_> {
    /// A secret that is good now. `None` unless `pkcs8` is a P-256 key.
    pub fn secret(&self, pkcs8: &[u8], now: Timestamp) -> Option<SecretString> {
        let key = EcdsaKeyPair::from_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, pkcs8).ok()?;
        let header = json!({"alg": "ES256", "kid": self.key_id});
        let (iat, exp) = (now.secs() - SKEW_SECS, now.secs() + LIFE_SECS);
        let claims =
            json!({"iss": self.team_id, "sub": self.client_id, "aud": self.audience, "iat": iat, "exp": exp});
        let part = |value: &Value| URL_SAFE_NO_PAD.encode(value.to_string());
        let message = format!("{}.{}", part(&header), part(&claims));
        let signature = key.sign(&SystemRandom::new(), message.as_bytes()).ok()?;
        Some(SecretString::from(format!("{message}.{}", URL_SAFE_NO_PAD.encode(signature))))
    }
}
