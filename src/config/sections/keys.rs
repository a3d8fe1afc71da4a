//! `keys`: the master keys that encrypt every secret of the control plane.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hmac::{Hmac, KeyInit as _, Mac as _};
use sha2::Sha256;
use zeroize::Zeroizing;

use crate::layers::Resolved;
use crate::secret::{Secret, SecretKey};
use crate::section_reader::SectionReader;
use crate::setting::{RawValue, section};
use crate::value::Invalid;

/// Fewest bytes of the signing master key.
const MIN_SIGNING_KEY: usize = 32;
/// Most bytes that are taken; nobody has a longer key.
const MAX_SIGNING_KEY: usize = 4_096;
/// A random key has at least this many distinct bytes.
const MIN_DISTINCT: usize = 8;

section! {
    /// Master keys. In a cluster they must be the same on every node.
    pub struct KeysConfig in "keys" {
        /// The master key that encrypts the signing keys. It must have at least 32 bytes. It is used as written,
        /// without decoding. Generate one with `openssl rand -base64 48`.
        signing_master_key: Secret = Required("make one with 'openssl rand -base64 48' and keep it safe"),
            env ["SIGNING_MASTER_KEY"], Secret, signing_key;
        /// The master key that encrypts all other secrets. It must be exactly 32 bytes, encoded as base64. Generate one
        /// with `openssl rand -base64 32`.
        secretbox_master_key: SecretKey = Derived("keys.signing_master_key on a single node; a cluster needs one", derived_key),
            env ["SECRETBOX_MASTER_KEY"], Secret, secretbox_key;
        /// A second key that only decrypts signing keys. Set it while you change `SIGNING_MASTER_KEY`.
        secondary_signing_master_key: Option<Secret> = Unset("the node has one signing master key"),
            env ["SECONDARY_SIGNING_MASTER_KEY"], Secret, signing_key;
        /// A second key that only decrypts the other secrets. Set it while you change `SECRETBOX_MASTER_KEY`.
        secondary_secretbox_master_key: Option<SecretKey> = Unset("derived if keys.secretbox_master_key is derived, else none"),
            env ["SECONDARY_SECRETBOX_MASTER_KEY"], Secret, secretbox_key;
    }
}

impl KeysConfig {
    /// The second master key of a single node that is given none.
    pub fn derived_secretbox_key(&self) -> Option<SecretKey> {
        secretbox_key_of(&self.signing_master_key)
    }

    /// The primary secretbox key, and the secondary one if there is one. A derived key changes with the signing master key.
    pub fn secretbox_keys(&self) -> (Zeroizing<[u8; 32]>, Option<Zeroizing<[u8; 32]>>) {
        let primary = self.secretbox_master_key.expose();
        let secondary = self.secondary_secretbox_master_key.clone().or_else(|| {
            let is_derived = self.derived_secretbox_key()?.expose() == primary;
            secretbox_key_of(self.secondary_signing_master_key.as_ref().filter(|_| is_derived)?)
        });
        (Zeroizing::new(*primary), secondary.map(|key| Zeroizing::new(*key.expose())))
    }

    pub(crate) fn validate(&self, embedded: bool, intake: &mut SectionReader<'_>) {
        if embedded && !intake.is_given("keys.secretbox_master_key") {
            intake.missing(
                "keys.secretbox_master_key",
                "is not set",
                "make one with 'openssl rand -base64 32' and keep it safe",
            );
        }
        let weak = "does not look random; make one with 'openssl rand'";
        if distinct(self.signing_master_key.expose_bytes()) < MIN_DISTINCT {
            intake.warn("keys.signing_master_key", weak);
        }
        if distinct(self.secretbox_master_key.expose()) < MIN_DISTINCT {
            intake.warn("keys.secretbox_master_key", weak);
        }
    }
}

fn secretbox_key_of(signing: &Secret) -> Option<SecretKey> {
    secretbox_key(&RawValue::Text(derive_from(signing.expose())?)).ok()
}

fn derived_key(resolved: &Resolved) -> Option<String> {
    derive_from(resolved.given("keys.signing_master_key")?.raw.key_text().ok()?)
}

/// The HMAC-SHA256 of a fixed text, so that `openssl dgst` can compute it when the node becomes one of a cluster.
fn derive_from(signing: &str) -> Option<String> {
    let mac = Hmac::<Sha256>::new_from_slice(signing.as_bytes()).ok()?.chain_update("hellojohn secretbox");
    Some(STANDARD.encode(mac.finalize().into_bytes()))
}

fn distinct(bytes: &[u8]) -> usize {
    let mut seen = [false; 256];
    for byte in bytes {
        seen[usize::from(*byte)] = true;
    }
    seen.iter().filter(|seen| **seen).count()
}

fn signing_key(raw: &RawValue) -> Result<Secret, Invalid> {
    let text = raw.key_text()?;
    match text.len() {
        MIN_SIGNING_KEY..=MAX_SIGNING_KEY => Ok(Secret::new(text)),
        0..MIN_SIGNING_KEY => Err(Invalid::new(
            format!("is {} bytes long, and 32 are the least", text.len()),
            "make one with 'openssl rand -base64 48'",
        )),
        _ => Err(Invalid::new(
            format!("is {} bytes long, and {MAX_SIGNING_KEY} are the most", text.len()),
            "make one with 'openssl rand -base64 48'",
        )),
    }
}

fn secretbox_key(raw: &RawValue) -> Result<SecretKey, Invalid> {
    const REMEDY: &str = "make one with 'openssl rand -base64 32'";
    let Ok(bytes) = STANDARD.decode(raw.text()?).map(Zeroizing::new) else {
        return Err(Invalid::new("is not base64", REMEDY));
    };
    match <[u8; 32]>::try_from(bytes.as_slice()) {
        Ok(key) => Ok(SecretKey::new(key)),
        Err(_) => Err(Invalid::new(format!("is {} bytes in base64, not 32", bytes.len()), REMEDY)),
    }
}
