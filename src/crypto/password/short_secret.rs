//! The slow hash of a client secret that can be guessed. A stored hash names neither cost nor salt, so both must never
//! change.

use argon2::{Algorithm, Argon2, Params, Version};
use hellojohn_control::Slug;
use hellojohn_control::documents::SecretHash;
use sha2::{Digest as _, Sha256};

use super::{HashError, OUTPUT_LEN, kept_memory};
use crate::secret::SecretString;

/// With [`ITERATIONS`] and one lane, the minimum of OWASP for Argon2id.
const MEMORY_KIB: u32 = 19 * 1024;
const ITERATIONS: u32 = 2;

/// A slug has no slash, so different names give different salts.
pub(crate) fn salt(tenant: &Slug, name: &str) -> [u8; 32] {
    Sha256::digest(format!("hellojohn/short-secret/v1/{}/{name}", tenant.as_str())).into()
}

pub(crate) fn hash(secret: &SecretString, salt: &[u8; 32]) -> Result<SecretHash, HashError> {
    let costs = Params::new(MEMORY_KIB, ITERATIONS, 1, Some(OUTPUT_LEN))?;
    let argon2 = Argon2::new(Algorithm::Argon2id, Version::V0x13, costs);
    let mut output = [0; OUTPUT_LEN];
    kept_memory::compute(&argon2, secret.expose().as_bytes(), salt, &mut output)?;
    Ok(SecretHash::slow(output))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected value was computed with the reference implementation of Argon2.
    #[test]
    fn stored_hashes_stay_valid() {
        let hash = hash(&"secret".into(), &salt(&Slug::parse("acme").unwrap(), "web")).unwrap();
        assert_eq!(
            String::from(hash),
            "argon2id:8db8dc1ab3bb7ba0414fda5fa54692158fc7ad9edaf709d2f916da9d59ae182e"
        );
    }
}
