//! The stored form of a client secret.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::format::{CLAIMS_FORMAT, FIRST_FORMAT};

/// The hash of a secret, `{kind}:{64 lower-case hex digits}`. The kind is `sha256` for a random secret, which needs no
/// slow hash, and `argon2id` for one that can be guessed.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct SecretHash {
    digest: [u8; 32],
    is_slow: bool,
}

const PREFIX: &str = "sha256:";
const SLOW_PREFIX: &str = "argon2id:";

impl SecretHash {
    /// From a SHA-256 digest.
    pub fn new(digest: [u8; 32]) -> Self {
        Self { digest, is_slow: false }
    }

    /// From the output of Argon2id.
    pub fn slow(digest: [u8; 32]) -> Self {
        Self { digest, is_slow: true }
    }

    /// Whether the kind is `argon2id`.
    pub fn is_slow(&self) -> bool {
        self.is_slow
    }

    /// The lowest format that can carry it.
    pub(crate) fn format(&self) -> u16 {
        if self.is_slow { CLAIMS_FORMAT } else { FIRST_FORMAT }
    }

    /// The digest.
    pub fn digest(&self) -> &[u8; 32] {
        &self.digest
    }
}

impl TryFrom<String> for SecretHash {
    type Error = &'static str;
    fn try_from(text: String) -> Result<Self, Self::Error> {
        const WHY: &str =
            "a secret hash has the form sha256:<64 lower-case hex digits>, or argon2id:<the same>";
        let is_slow = text.starts_with(SLOW_PREFIX);
        let hex = text.strip_prefix(if is_slow { SLOW_PREFIX } else { PREFIX }).ok_or(WHY)?;
        // `from_str_radix` alone would also accept signs and upper case.
        if hex.len() != 64 || !hex.bytes().all(|b| matches!(b, b'0'..=b'9' | b'a'..=b'f')) {
            return Err(WHY);
        }
        let mut digest = [0; 32];
        for (i, byte) in digest.iter_mut().enumerate() {
            let pair = hex.get(2 * i..2 * i + 2).ok_or(WHY)?;
            *byte = u8::from_str_radix(pair, 16).map_err(|_| WHY)?;
        }
        Ok(Self { digest, is_slow })
    }
}

impl From<SecretHash> for String {
    fn from(hash: SecretHash) -> String {
        let prefix = if hash.is_slow { SLOW_PREFIX } else { PREFIX };
        hash.digest.iter().fold(prefix.to_owned(), |text, byte| text + &format!("{byte:02x}"))
    }
}

impl fmt::Debug for SecretHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SecretHash(..)")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(hex: &str) -> Result<SecretHash, &'static str> {
        SecretHash::try_from(format!("sha256:{hex}"))
    }

    #[test]
    fn a_digest_has_exactly_one_text() {
        let hash = SecretHash::new(std::array::from_fn(|i| u8::try_from(i * 8).unwrap()));
        let text = String::from(hash);
        assert_eq!(SecretHash::try_from(text.clone()), Ok(hash));
        let hex = text.strip_prefix("sha256:").unwrap();
        let signed = hex.replacen("00", "+0", 1);
        for bad in [&hex.to_uppercase(), &signed, &hex[1..], &format!("{hex}0"), &"é".repeat(32), ""] {
            assert!(parsed(bad).is_err(), "{bad}");
        }
        assert!(SecretHash::try_from(hex.to_owned()).is_err(), "no prefix");
    }

    #[test]
    fn a_slow_hash_keeps_its_kind() {
        let text = String::from(SecretHash::slow([7; 32]));
        assert_eq!(text, format!("argon2id:{}", "07".repeat(32)));
        assert_eq!(SecretHash::try_from(text), Ok(SecretHash::slow([7; 32])));
        assert_ne!(SecretHash::slow([7; 32]), SecretHash::new([7; 32]));
    }

    /// Secrets and their hashes stay out of logs.
    #[test]
    fn debug_does_not_show_the_digest() {
        assert_eq!(format!("{:?}", SecretHash::new([7; 32])), "SecretHash(..)");
    }
}
