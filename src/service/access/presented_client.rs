//! The credentials that a client sends, and the check of its secret.

use hellojohn_control::Timestamp;
use hellojohn_control::documents::{Client, SecretHash};
use hellojohn_crypto::secret::SecretString;
use sha2::{Digest as _, Sha256};
use subtle::{Choice, ConstantTimeEq as _};

/// The credentials of a client.
#[derive(Debug, Clone)]
pub enum ClientProof {
    /// None: the client is public.
    None,
    /// A secret in the `Authorization` header.
    Basic(SecretString),
    /// A secret in the body.
    Post(SecretString),
    /// A signed assertion in the body.
    Assertion(SecretString),
}

/// A client's name and credentials, not yet verified.
#[derive(Debug, Clone)]
pub struct PresentedClient {
    /// `client_id`, as sent.
    pub client_id: String,
    /// The credentials.
    pub proof: ClientProof,
}

/// Whether the secret is a valid one of the client. Compares all of them, each in constant time. A short secret never
/// passes here, because it needs the hash pool and the rate limit.
pub(crate) fn has_secret(client: &Client, secret: &SecretString, now: Timestamp) -> bool {
    let digest: [u8; 32] = Sha256::digest(secret.expose().as_bytes()).into();
    let fast = valid_hashes(client, now).filter(|hash| !hash.is_slow());
    fast.fold(Choice::from(0), |found, hash| found | hash.digest().ct_eq(&digest)).into()
}

/// The hashes of the client's secrets that have not expired.
pub(crate) fn valid_hashes(client: &Client, now: Timestamp) -> impl Iterator<Item = SecretHash> {
    let valid = client.secrets.iter().filter(move |known| known.expires_at.is_none_or(|end| now < end));
    valid.map(|known| known.hash)
}
