//! Signed timestamps: a browser carries one along to show when something began, and cannot change it.
//!
//! A signed timestamp is the time and an HMAC-SHA256 over the time and the subject, cut to 16 bytes, in base64url. The key is
//! derived with HKDF-SHA256 from the secretbox master key, so that every node of the cluster accepts it. It is not a secret.

use std::fmt;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hellojohn_control::Timestamp;
use hmac::{Hmac, KeyInit as _, Mac as _};
use sha2::Sha256;
use subtle::ConstantTimeEq as _;

use super::CipherFailure;
use super::master_keys::{DerivedKeys, MasterKeys};

/// Bytes of the time, in milliseconds.
const TIME: usize = 8;
/// Bytes of the HMAC.
const PROOF: usize = 16;

/// Signs and verifies timestamps for one purpose.
#[derive(Clone)]
pub struct TimestampSigner(DerivedKeys<Hmac<Sha256>>);

impl TimestampSigner {
    /// Derives the key for the purpose `label` from each master key.
    ///
    /// # Errors
    /// Never for a key of a sane length.
    pub fn new(master_keys: &impl MasterKeys, label: &[u8]) -> Result<Self, CipherFailure> {
        DerivedKeys::new(master_keys, label, |key| {
            Hmac::<Sha256>::new_from_slice(key).map_err(|_| CipherFailure)
        })
        .map(Self)
    }

    /// Signs the time `at` for the subject `thing`.
    pub fn sign(&self, at: Timestamp, thing: &[u8]) -> String {
        let time = at.millis().to_be_bytes();
        let mut bytes = [0; TIME + PROOF];
        bytes[..TIME].copy_from_slice(&time);
        bytes[TIME..].copy_from_slice(&Self::proof(&self.0.primary, time, thing));
        URL_SAFE_NO_PAD.encode(bytes)
    }

    /// The signed time, if the signature is valid for the subject `thing`.
    pub fn verify(&self, mark: &str, thing: &[u8]) -> Option<Timestamp> {
        // Longer texts cannot be valid, so they are not decoded.
        let bytes = (mark.len() <= 2 * (TIME + PROOF)).then(|| URL_SAFE_NO_PAD.decode(mark).ok())??;
        let (time, proof) = bytes.split_first_chunk::<TIME>()?;
        let right =
            self.0.both().any(|mac| bool::from(Self::proof(mac, *time, thing).as_slice().ct_eq(proof)));
        right.then(|| Timestamp::from_millis(i64::from_be_bytes(*time)))
    }

    fn proof(mac: &Hmac<Sha256>, time: [u8; TIME], thing: &[u8]) -> [u8; PROOF] {
        let mut mac = mac.clone();
        mac.update(&time);
        mac.update(thing);
        let whole: [u8; 32] = mac.finalize().into_bytes().into();
        let mut cut = [0; PROOF];
        cut.copy_from_slice(&whole[..PROOF]);
        cut
    }
}

/// Hides the key.
impl fmt::Debug for TimestampSigner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Marker(..)")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn marker() -> TimestampSigner {
        TimestampSigner::new(&[7; 32], b"test/v1").unwrap()
    }

    #[test]
    fn a_mark_is_about_one_thing_one_purpose_and_one_key() {
        let at = Timestamp::from_millis(1_800_000_000_123);
        let mark = marker().sign(at, b"thing");
        assert_eq!(marker().verify(&mark, b"thing"), Some(at));
        assert_eq!(marker().verify(&mark, b"another"), None);
        assert_eq!(TimestampSigner::new(&[7; 32], b"other/v1").unwrap().verify(&mark, b"thing"), None);
        assert_eq!(TimestampSigner::new(&[8; 32], b"test/v1").unwrap().verify(&mark, b"thing"), None);
    }

    #[test]
    fn a_mark_that_was_changed_is_none() {
        let mark = marker().sign(Timestamp::from_secs(1_800_000_000), b"thing");
        for place in 0..mark.len() {
            let mut changed = mark.clone().into_bytes();
            changed[place] = if changed[place] == b'A' { b'B' } else { b'A' };
            assert_eq!(marker().verify(&String::from_utf8(changed).unwrap(), b"thing"), None, "{place}");
        }
        for bad in ["", "A", &mark[1..], &format!("{mark}A"), &"A".repeat(10_000)] {
            assert_eq!(marker().verify(bad, b"thing"), None, "{bad}");
        }
    }

    #[test]
    fn the_key_is_not_printed() {
        assert_eq!(format!("{:?}", marker()), "Marker(..)");
    }
}
