//! Signing keys. The leader creates and seals them before it proposes them; every node opens them.
//!
//! A private key is PKCS#8 DER (RFC 5958), sealed for its tenant and kid, so it does not open under another tenant
//! or kid. Only `crypto` sees the content of an unsealed one.

mod generate;
mod import;
mod private;
mod public;

#[cfg(test)]
pub(super) mod tests;

pub use generate::{UnsealedKey, generate_key};
use hellojohn_control::documents::{Alg, SigningKey};
use hellojohn_control::{Kid, Slug};
pub use import::KeyImportError;
pub(super) use private::PrivateKey;
pub use public::rsa_spki_base64;
pub(super) use public::{JwkMembers, jwk_members, verify_signature};

use super::aead::CipherFailure;
use super::sealed::{Aad, OpenError, Purpose, SealError, Sealer};

/// Why a signing key cannot be made, opened or used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum KeyError {
    /// Sealing failed.
    #[error("the new private key cannot be sealed: {0}")]
    Seal(#[from] SealError),
    /// The private key does not open.
    #[error("the private key of {kid} does not open: {reason}")]
    Open {
        /// The key.
        kid: Kid,
        /// What is wrong with its sealed value.
        reason: OpenError,
    },
    /// The private key opened but is not PKCS#8 of the algorithm.
    #[error(
        "the private key of {kid} is not a PKCS#8 key for {}; restore the key from a snapshot or rotate it",
        .alg.as_str()
    )]
    NotPkcs8 {
        /// The key.
        kid: Kid,
        /// The algorithm that it should be for.
        alg: Alg,
    },
    /// The private key does not belong to the published public key.
    #[error(
        "the private key of {0} does not belong to its public key; restore the key from a snapshot or rotate it"
    )]
    Mismatch(Kid),
    /// Encoding failed.
    #[error(transparent)]
    Cipher(#[from] CipherFailure),
}

/// Makes an Ed25519 key for `tenant`, or for the global set when there is none.
#[cfg(test)]
pub(crate) fn generate_eddsa_key(
    rng: &dyn hellojohn_domain::runtime::rng::Rng,
    sealer: &Sealer,
    tenant: Option<&Slug>,
) -> Result<hellojohn_control::documents::NewKey, KeyError> {
    generate_key(rng, sealer, tenant, Alg::EdDsa)
}

/// Opens the private half of `key` and checks it against the published public half.
pub(super) fn open_key(
    sealer: &Sealer,
    tenant: Option<&Slug>,
    key: &SigningKey,
) -> Result<PrivateKey, KeyError> {
    let der = sealer
        .open(&sealed_field(tenant, &key.kid), &key.private_key)
        .map_err(|reason| KeyError::Open { kid: key.kid.clone(), reason })?;
    let private = PrivateKey::from_pkcs8(key.alg, der.expose())
        .ok_or_else(|| KeyError::NotPkcs8 { kid: key.kid.clone(), alg: key.alg })?;
    if private.public_jwk() == Some(key.public_jwk.clone()) {
        Ok(private)
    } else {
        Err(KeyError::Mismatch(key.kid.clone()))
    }
}

/// What the private half of a signing key is sealed for.
pub fn sealed_field<'a>(tenant: Option<&'a Slug>, kid: &'a Kid) -> Aad<'a> {
    Aad { purpose: Purpose::SigningKey, tenant, field: kid.as_str() }
}
