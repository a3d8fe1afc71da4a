//! Verifies signatures with public keys, and encodes such keys.

use aws_lc_rs::encoding::{AsDer as _, PublicKeyX509Der};
use aws_lc_rs::rsa::PublicKeyComponents;
use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use hellojohn_control::documents::{Alg, PublicJwk};
use jsonwebtoken::{Algorithm, DecodingKey};

pub(super) const ED25519: &str = "Ed25519";
pub(super) const P256: &str = "P-256";

/// The parts that identify a public key: the algorithm and the JWK's members.
pub(crate) type JwkMembers<'a> = [&'a str; 3];

/// The members of `jwk`, if it is a key for `alg`.
pub(crate) fn jwk_members(alg: Alg, jwk: &PublicJwk) -> Option<JwkMembers<'_>> {
    match (alg, jwk) {
        (Alg::EdDsa, PublicJwk::Okp { crv, x }) if crv == ED25519 => Some([alg.as_str(), x, ""]),
        (Alg::Es256, PublicJwk::Ec { crv, x, y }) if crv == P256 => Some([alg.as_str(), x, y]),
        (Alg::Rs256, PublicJwk::Rsa { n, e }) => Some([alg.as_str(), n, e]),
        (_, PublicJwk::Okp { .. } | PublicJwk::Ec { .. } | PublicJwk::Rsa { .. }) => None,
    }
}

/// An RSA key as `SubjectPublicKeyInfo` (RFC 5280 §4.1) in Base64. `None` for any other key.
pub fn rsa_spki_base64(jwk: &PublicJwk) -> Option<String> {
    let PublicJwk::Rsa { n, e } = jwk else { return None };
    let (n, e) = (URL_SAFE_NO_PAD.decode(n).ok()?, URL_SAFE_NO_PAD.decode(e).ok()?);
    let der: PublicKeyX509Der<'static> = PublicKeyComponents { n, e }.as_der().ok()?;
    let bytes: &[u8] = der.as_ref();
    Some(STANDARD.encode(bytes))
}

/// Whether `signature` (base64url) is valid for `message`.
pub(crate) fn verify_signature(
    alg: Alg,
    [_, first, second]: JwkMembers<'_>,
    message: &str,
    signature: &str,
) -> bool {
    let (algorithm, key) = match alg {
        Alg::EdDsa => (Algorithm::EdDSA, DecodingKey::from_ed_components(first)),
        Alg::Es256 => (Algorithm::ES256, DecodingKey::from_ec_components(first, second)),
        Alg::Rs256 => (Algorithm::RS256, DecodingKey::from_rsa_components(first, second)),
    };
    let Ok(key) = key else { return false };
    matches!(jsonwebtoken::crypto::verify(signature, message.as_bytes(), &key, algorithm), Ok(true))
}
