//! The answer to a form, encrypted so that only the same form opens it.
//!
//! Hash and key both follow from the form, which has a token that nobody can guess. So neither the database nor the master
//! key gives away the cookies and recovery codes in an answer, or lets anybody test guesses at the password in a form.

use std::fmt;

use aes_gcm::Aes256Gcm;
use hellojohn_domain::runtime::rng::Rng;

use super::aead::{self, CipherFailure};
use super::secret::SecretBytes;

/// What follows from one form.
pub struct FormKey {
    /// Names the form in the database.
    pub hash: [u8; 32],
    cipher: Aes256Gcm,
}

impl FormKey {
    /// The key of the form with these bytes.
    ///
    /// # Errors
    /// Never for a form of a sane length.
    pub fn of(form: &[u8]) -> Result<Self, CipherFailure> {
        let hash = *aead::derive(form, b"hellojohn/form-answer/hash/v1")?;
        Ok(Self { hash, cipher: aead::cipher(&*aead::derive(form, b"hellojohn/form-answer/key/v1")?) })
    }

    /// Encrypts an answer.
    ///
    /// # Errors
    /// Never for an answer of a sane length.
    pub fn seal(&self, rng: &dyn Rng, answer: &[u8]) -> Result<Vec<u8>, CipherFailure> {
        aead::encrypt(rng, &self.cipher, &[], answer)
    }

    /// The answer, if it was sealed for this form.
    pub fn open(&self, sealed: &[u8]) -> Option<SecretBytes> {
        aead::decrypt(&self.cipher, &[], sealed)
    }
}

/// Hides the key.
impl fmt::Debug for FormKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("FormKey(..)")
    }
}

#[cfg(test)]
mod tests {
    use hellojohn_domain::runtime::rng::OsRng;

    use super::*;

    #[test]
    fn only_the_same_form_opens_its_answer() {
        let (key, same, other) = [b"a=1", b"a=1", b"a=2"].map(|form| FormKey::of(form).unwrap()).into();
        let sealed = key.seal(&OsRng, b"answer").unwrap();
        assert_eq!((same.hash, same.open(&sealed).unwrap().expose()), (key.hash, b"answer".as_slice()));
        assert!(other.hash != key.hash && other.open(&sealed).is_none());
    }
}
