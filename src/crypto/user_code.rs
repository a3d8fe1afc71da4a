//! The code that a device shows and its user types (RFC 8628 §6.1).

use hellojohn_domain::factors::typed_code::code_characters;
use hellojohn_domain::runtime::rng::Rng;
use sha2::{Digest as _, Sha256};

use super::address_code;
use super::secret::SecretString;

/// A user code in the form `ABCD-EFGH`.
#[derive(Debug)]
pub struct UserCode(SecretString);

impl UserCode {
    /// A new code of 40 bits.
    pub fn generate(rng: &dyn Rng) -> Self {
        Self(address_code::generate(rng))
    }

    /// Ignores case, blanks and dashes. Only the look-up of its hash tells whether it is a code.
    pub fn from_typed(typed: &str) -> Self {
        let mut letters = code_characters(typed).map(|c| c.to_ascii_uppercase());
        let mut code: String = letters.by_ref().take(4).collect();
        code.push('-');
        code.extend(letters);
        Self(code.into())
    }

    /// The text for the user.
    pub fn expose(&self) -> &str {
        self.0.expose()
    }

    /// What the database stores.
    pub fn hash(&self) -> [u8; 32] {
        Sha256::digest(self.expose().as_bytes()).into()
    }
}
