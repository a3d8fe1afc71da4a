//! Secrets and signatures of Standard Webhooks 1.0.0, in the symmetric scheme `v1`.

use std::fmt;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hellojohn_domain::runtime::rng::{Rng, bytes};
use hmac::{Hmac, KeyInit as _, Mac as _};
use sha2::Sha256;
use zeroize::Zeroizing;

use super::secret::SecretString;

const PREFIX: &str = "whsec_";

/// Makes a secret of 32 random bytes.
pub fn new_webhook_secret(rng: &dyn Rng) -> SecretString {
    format!("{PREFIX}{}", STANDARD.encode(bytes::<32>(rng))).into()
}

/// Signs messages with one secret.
pub struct WebhookSigner(Hmac<Sha256>);

impl WebhookSigner {
    /// `None` unless the secret is `whsec_` and 24 to 64 bytes in Base64.
    pub fn new(secret: &SecretString) -> Option<Self> {
        let key = Zeroizing::new(STANDARD.decode(secret.expose().strip_prefix(PREFIX)?).ok()?);
        Hmac::new_from_slice(key.as_slice()).ok().filter(|_| (24..=64).contains(&key.len())).map(Self)
    }

    /// One item of the header `webhook-signature`.
    pub fn sign(mut self, id: &str, timestamp: &str, body: &str) -> String {
        for part in [id, ".", timestamp, ".", body] {
            self.0.update(part.as_bytes());
        }
        let signature: [u8; 32] = self.0.finalize().into_bytes().into();
        format!("v1,{}", STANDARD.encode(signature))
    }
}

/// Hides the key.
impl fmt::Debug for WebhookSigner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("WebhookSigner(..)")
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_secret_needs_its_prefix_and_its_length(key in prop::collection::vec(any::<u8>(), 0..80)) {
            let is_valid = |prefix: &str| WebhookSigner::new(&[prefix, &STANDARD.encode(&key)].concat().into()).is_some();
            prop_assert_eq!(is_valid(PREFIX), (24..=64).contains(&key.len()));
            prop_assert!(!is_valid(""));
        }
    }
}
