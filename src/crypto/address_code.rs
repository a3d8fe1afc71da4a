//! The mailed code that confirms an address. Unlike a link it works only in a session of the account.

use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::factors::typed_code::code_characters;
use hellojohn_domain::runtime::rng::{Rng, bytes};
use sha2::{Digest as _, Sha256};

use super::secret::SecretString;

/// 32 characters, without those that users mix up.
const ALPHABET: &[u8; 32] = b"ABCDEFGHJKLMNPQRSTUVWXYZ23456789";

/// 40 bits in two groups: `ABCD-EFGH`.
pub fn generate(rng: &dyn Rng) -> SecretString {
    let letters =
        bytes::<8>(rng).map(|byte| ALPHABET.get(usize::from(byte % 32)).copied().map_or('A', char::from));
    let (first, second) = letters.split_at(4);
    SecretString::from(first.iter().chain(&['-']).chain(second).collect::<String>())
}

/// What is stored of a code, however it was typed. No token of a link has this hash.
pub fn hash(user: UserId, typed: &SecretString) -> [u8; 32] {
    let code: String = code_characters(typed.expose()).map(|c| c.to_ascii_uppercase()).collect();
    Sha256::new()
        .chain_update("address code")
        .chain_update(user.0.as_bytes())
        .chain_update(code)
        .finalize()
        .into()
}
