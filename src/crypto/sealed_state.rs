//! Encrypted state that a browser carries from one node to another, without being able to read or change it.
//!
//! AES-256-GCM in base64url without padding. The key is derived with HKDF-SHA256 from the secretbox master key and a label for
//! the purpose. The context is associated data, so that the state does not open in another context. The caller must check that
//! it is used once and in time.

use std::fmt;

use aes_gcm::Aes256Gcm;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hellojohn_domain::runtime::rng::Rng;

use super::aead::{self, CipherFailure};
use super::master_keys::{DerivedKeys, MasterKeys};
use super::secret::SecretBytes;

/// Longest text that is opened, in characters.
pub const MAX_SEALED_STATE: usize = 12 * 1024;

/// Seals and opens state for one purpose.
#[derive(Clone)]
pub struct StateSealer(DerivedKeys<Aes256Gcm>);

impl StateSealer {
    /// Derives the key for the purpose `label` from each master key.
    ///
    /// # Errors
    /// Never for a key of a sane length.
    pub fn new(master_keys: &impl MasterKeys, label: &[u8]) -> Result<Self, CipherFailure> {
        DerivedKeys::new(master_keys, label, |key| Ok(aead::cipher(key))).map(Self)
    }

    /// Seals `content` for the context `about`.
    ///
    /// # Errors
    /// Never for a content of a sane length.
    pub fn seal(&self, rng: &dyn Rng, about: &[&str], content: &[u8]) -> Result<String, CipherFailure> {
        Ok(URL_SAFE_NO_PAD.encode(aead::encrypt(rng, &self.0.primary, &joined(about), content)?))
    }

    /// The content, if it was sealed for the same context.
    pub fn open(&self, about: &[&str], ticket: &str) -> Option<SecretBytes> {
        (ticket.len() <= MAX_SEALED_STATE).then(|| self.open_stored(about, ticket))?
    }

    /// As [`Self::open`] for a text of any length, which no browser has sent.
    pub fn open_stored(&self, about: &[&str], ticket: &str) -> Option<SecretBytes> {
        let sealed = URL_SAFE_NO_PAD.decode(ticket).ok()?;
        self.0.both().find_map(|cipher| aead::decrypt(cipher, &joined(about), &sealed))
    }
}

/// Puts the length before each part, so that different parts never give the same bytes.
fn joined(about: &[&str]) -> Vec<u8> {
    let mut joined = Vec::with_capacity(about.iter().map(|part| size_of::<u64>() + part.len()).sum());
    for part in about {
        joined.extend_from_slice(&u64::try_from(part.len()).unwrap_or(u64::MAX).to_be_bytes());
        joined.extend_from_slice(part.as_bytes());
    }
    joined
}

/// Hides the key.
impl fmt::Debug for StateSealer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Tickets(..)")
    }
}

#[cfg(test)]
mod tests {
    use hellojohn_domain::runtime::rng::OsRng;

    use super::*;

    fn tickets() -> StateSealer {
        StateSealer::new(&[7; 32], b"test/v1").unwrap()
    }

    #[test]
    fn a_ticket_opens_for_what_it_is_about_and_nothing_else() {
        let ticket = tickets().seal(&OsRng, &["google", "cookie"], b"content").unwrap();
        assert_eq!(tickets().open(&["google", "cookie"], &ticket).unwrap().expose(), b"content");
        for about in
            [&["google"][..], &["googlec", "ookie"], &["github", "cookie"], &["google", "cookie", ""]]
        {
            assert!(tickets().open(about, &ticket).is_none(), "{about:?}");
        }
        for other in [StateSealer::new(&[8; 32], b"test/v1"), StateSealer::new(&[7; 32], b"other/v1")] {
            assert!(other.unwrap().open(&["google", "cookie"], &ticket).is_none());
        }
    }

    #[test]
    fn a_ticket_that_was_changed_is_none() {
        let ticket = tickets().seal(&OsRng, &[], b"content").unwrap();
        for place in 0..ticket.len() {
            let mut changed = ticket.clone().into_bytes();
            changed[place] = if changed[place] == b'A' { b'B' } else { b'A' };
            assert!(tickets().open(&[], &String::from_utf8(changed).unwrap()).is_none(), "{place}");
        }
        for bad in ["", "A", &ticket[4..], &format!("{ticket}="), &"A".repeat(MAX_SEALED_STATE + 4)] {
            assert!(tickets().open(&[], bad).is_none());
        }
    }

    #[test]
    fn the_key_is_not_printed() {
        assert_eq!(format!("{:?}", tickets()), "Tickets(..)");
    }
}
