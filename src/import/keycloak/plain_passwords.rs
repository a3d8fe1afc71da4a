//! Hashes the passwords that a realm file has in plain text, so that no node receives them.

use hellojohn_crypto::password::{HashError, HashParams, Hasher, Password};
use hellojohn_domain::runtime::rng::Rng;
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use super::ConvertedRealm;

/// OWASP's minimum for Argon2id. The first login replaces the hash by one with the node's cost and a random salt.
const MEMORY_KIB: u32 = 19_456;
const ITERATIONS: u32 = 2;

pub(super) struct PlainPassword {
    /// The index of the user's line.
    line: usize,
    salt: DerivedSalt,
    password: Password,
}

/// Differs for each user and issuer, but not between runs. A node recognises an imported user by the whole line.
#[derive(Debug)]
struct DerivedSalt([u8; 32]);

impl Rng for DerivedSalt {
    fn fill(&self, out: &mut [u8]) {
        for (byte, derived) in out.iter_mut().zip(self.0) {
            *byte = derived;
        }
    }
}

impl PlainPassword {
    pub(super) fn new(line: usize, issuer: &str, username: &str, password: Password) -> Self {
        let salt = DerivedSalt(Sha256::digest(format!("{issuer} {username}")).into());
        Self { line, salt, password }
    }
}

impl ConvertedRealm {
    /// Adds a hash to each user whose password is in plain text. That is slow, so a dry run leaves it out.
    ///
    /// # Errors
    /// The memory for a hash is lacking.
    pub fn hash_plain_passwords(&mut self) -> Result<(), HashError> {
        let params = HashParams::new(MEMORY_KIB, ITERATIONS, 1)
            .map_err(|error| HashError::Failed(error.to_string()))?;
        for PlainPassword { line, salt, password } in std::mem::take(&mut self.plain_passwords) {
            let hash = Hasher::new(params, &salt)?.hash(&salt, &password)?;
            if let Some(user) = self.users.get_mut(line) {
                user["password_hash"] = Value::String(hash);
            }
        }
        Ok(())
    }
}
