//! Creates signing keys.

use aws_lc_rs::encoding::{AsDer as _, Pkcs8V1Der};
use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::rsa::KeySize;
use aws_lc_rs::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, RsaKeyPair};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ed25519_dalek::pkcs8::{EncodePrivateKey as _, KeypairBytes};
use hellojohn_control::documents::{Alg, NewKey};
use hellojohn_control::{Kid, Slug};
use hellojohn_domain::runtime::rng::{self, Rng};
use zeroize::Zeroizing;

use super::{KeyError, PrivateKey, sealed_field};
use crate::CipherFailure;
use crate::sealed::Sealer;
use crate::secret::SecretBytes;

/// A new private key that belongs to nobody yet.
#[derive(Debug)]
pub struct UnsealedKey {
    pub(super) alg: Alg,
    pub(super) der: SecretBytes,
    /// An imported key keeps its kid. Others get a random one.
    pub(super) kid: Option<Kid>,
}

impl UnsealedKey {
    /// Creates a key for `alg`.
    ///
    /// An RSA key takes most of a second. Do not call this on a thread that others wait for.
    pub fn generate(rng: &dyn Rng, alg: Alg) -> Result<Self, KeyError> {
        let der = match alg {
            Alg::EdDsa => ed25519(rng)?,
            Alg::Es256 => p256()?,
            Alg::Rs256 => rsa_2048()?,
        };
        Ok(Self { alg, der, kid: None })
    }

    /// Its algorithm.
    pub fn alg(&self) -> Alg {
        self.alg
    }

    /// Gives the key to `tenant`, or to the global set.
    pub fn seal(self, rng: &dyn Rng, sealer: &Sealer, tenant: Option<&Slug>) -> Result<NewKey, KeyError> {
        let Self { alg, der, kid } = self;
        let kid = match kid {
            Some(kid) => kid,
            None => Kid::parse(&URL_SAFE_NO_PAD.encode(rng::bytes::<16>(rng))).map_err(|_| CipherFailure)?,
        };
        let public_jwk = PrivateKey::from_pkcs8(alg, der.expose()).and_then(|key| key.public_jwk());
        let private_key = sealer.seal(rng, &sealed_field(tenant, &kid), der.expose())?;
        Ok(NewKey { kid, alg, public_jwk: public_jwk.ok_or(CipherFailure)?, private_key })
    }
}

/// Creates a key for `alg` that belongs to `tenant`, or to the global set. See [`UnsealedKey::generate`].
pub fn generate_key(
    rng: &dyn Rng,
    sealer: &Sealer,
    tenant: Option<&Slug>,
    alg: Alg,
) -> Result<NewKey, KeyError> {
    UnsealedKey::generate(rng, alg)?.seal(rng, sealer, tenant)
}

/// RFC 8410 §7, version 1 without the public half: the form that every library reads.
fn ed25519(rng: &dyn Rng) -> Result<SecretBytes, CipherFailure> {
    let seed: Zeroizing<[u8; 32]> = Zeroizing::new(rng::bytes(rng));
    let der = KeypairBytes { secret_key: *seed, public_key: None }.to_pkcs8_der();
    Ok(SecretBytes::from(der.map_err(|_| CipherFailure)?.as_bytes().to_vec()))
}

/// FIPS 186-5 §6.2. The library uses its own random source.
fn p256() -> Result<SecretBytes, CipherFailure> {
    let der = EcdsaKeyPair::generate_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, &SystemRandom::new());
    Ok(SecretBytes::from(der.map_err(|_| CipherFailure)?.as_ref().to_vec()))
}

/// FIPS 186-5 §5.1, exponent 65537; RFC 7518 §3.3 requires 2048 bits. The library uses its own random source.
fn rsa_2048() -> Result<SecretBytes, CipherFailure> {
    let pair = RsaKeyPair::generate(KeySize::Rsa2048).map_err(|_| CipherFailure)?;
    let der: Pkcs8V1Der<'_> = pair.as_der().map_err(|_| CipherFailure)?;
    Ok(SecretBytes::from(der.as_ref().to_vec()))
}
