//! Keys that others know by their certificates, as in SAML. A certificate only carries the key: its dates and its issuer
//! mean nothing there (SAML Metadata Interoperability Profile §2.6.1).

use aws_lc_rs::cipher::{AES_128, AES_256, DecryptingKey, DecryptionContext, UnboundCipherKey};
use aws_lc_rs::encoding::{AsDer as _, Pkcs8V1Der};
use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::rsa::{self, KeySize, OaepPrivateDecryptingKey, PrivateDecryptingKey};
use aws_lc_rs::signature::{self, KeyPair as _, RsaKeyPair, UnparsedPublicKey, VerificationAlgorithm};
use aws_lc_rs::{aead, iv};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hellojohn_control::Timestamp;
use hellojohn_domain::values::pem_blocks::pem_blocks;
use rustls::pki_types::PrivatePkcs8KeyDer;
use time::{Duration, OffsetDateTime};
use zeroize::Zeroizing;

use super::CipherFailure;
use super::secret::SecretString;

/// How a signature was made. SHA-1 is not among them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SignatureScheme {
    RsaSha256,
    RsaSha384,
    RsaSha512,
    EcdsaSha256,
    EcdsaSha384,
}

/// A hash of RSA-OAEP. Collisions do not matter there, so SHA-1 is safe.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OaepHash {
    Sha1,
    Sha256,
}

/// When a TLS server's certificate expires.
pub fn expiry_of(der: &[u8]) -> Option<Timestamp> {
    let (_, certificate) = x509_parser::parse_x509_certificate(der).ok()?;
    Some(Timestamp::from_secs(certificate.validity().not_after.timestamp()))
}

/// A certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PinnedCertificate {
    der: Vec<u8>,
    public_key: Vec<u8>,
}

impl PinnedCertificate {
    /// All certificates of a text; `None` if it has none, or anything else.
    pub fn read_all(text: &str) -> Option<Vec<Self>> {
        let read = |der: Vec<u8>| {
            let public_key = x509_parser::parse_x509_certificate(&der)
                .ok()?
                .1
                .public_key()
                .subject_public_key
                .data
                .to_vec();
            Some(Self { der, public_key })
        };
        pem_blocks(text)?.into_iter().map(read).collect()
    }

    /// The DER of its `SubjectPublicKeyInfo`.
    pub fn public_key_info(&self) -> Option<Vec<u8>> {
        let (_, certificate) = x509_parser::parse_x509_certificate(&self.der).ok()?;
        Some(certificate.public_key().raw.to_vec())
    }

    /// As XML has it.
    pub fn base64(&self) -> String {
        STANDARD.encode(&self.der)
    }

    /// As documents have it.
    pub fn pem(&self) -> String {
        let lines: Vec<String> = self.der.chunks(48).map(|line| STANDARD.encode(line)).collect();
        format!("-----BEGIN CERTIFICATE-----\n{}\n-----END CERTIFICATE-----\n", lines.join("\n"))
    }

    pub fn has_signed(&self, scheme: SignatureScheme, message: &[u8], signed: &[u8]) -> bool {
        let algorithm: &'static dyn VerificationAlgorithm = match scheme {
            SignatureScheme::RsaSha256 => &signature::RSA_PKCS1_2048_8192_SHA256,
            SignatureScheme::RsaSha384 => &signature::RSA_PKCS1_2048_8192_SHA384,
            SignatureScheme::RsaSha512 => &signature::RSA_PKCS1_2048_8192_SHA512,
            SignatureScheme::EcdsaSha256 => &signature::ECDSA_P256_SHA256_FIXED,
            SignatureScheme::EcdsaSha384 => &signature::ECDSA_P384_SHA384_FIXED,
        };
        UnparsedPublicKey::new(algorithm, &self.public_key).verify(message, signed).is_ok()
    }
}

/// An RSA key with its certificate.
#[derive(Debug)]
pub struct CertifiedKey {
    pub certificate: PinnedCertificate,
    pair: RsaKeyPair,
}

impl CertifiedKey {
    /// A new certificate for ten years, and its key, in PEM. It takes most of a second.
    pub fn generate(name: &str, now: Timestamp) -> Result<(String, SecretString), CipherFailure> {
        let der: Pkcs8V1Der<'_> = RsaKeyPair::generate(KeySize::Rsa2048)
            .and_then(|pair| pair.as_der())
            .map_err(|_| CipherFailure)?;
        let key = rcgen::KeyPair::from_pkcs8_der_and_sign_algo(
            &PrivatePkcs8KeyDer::from(der.as_ref()),
            &rcgen::PKCS_RSA_SHA256,
        );
        let (key, mut params) = (key.map_err(|_| CipherFailure)?, rcgen::CertificateParams::default());
        let now = OffsetDateTime::from_unix_timestamp(now.secs()).map_err(|_| CipherFailure)?;
        (params.not_before, params.not_after) = (now - Duration::days(1), now + Duration::days(3650));
        params.distinguished_name.push(rcgen::DnType::CommonName, name);
        Ok((
            params.self_signed(&key).map_err(|_| CipherFailure)?.pem(),
            SecretString::from(key.serialize_pem()),
        ))
    }

    /// `None` unless the key, in PKCS #8 or PKCS #1, belongs to the first certificate.
    pub fn read(certificate: &str, key: &SecretString) -> Option<Self> {
        let certificate = PinnedCertificate::read_all(certificate)?.into_iter().next()?;
        let der = Zeroizing::new(pem_blocks(key.expose())?.pop()?);
        let pair = RsaKeyPair::from_pkcs8(&der).or_else(|_| RsaKeyPair::from_der(&der)).ok()?;
        (pair.public_key().as_ref() == certificate.public_key).then_some(Self { certificate, pair })
    }

    /// By [`SignatureScheme::RsaSha256`].
    pub fn sign(&self, message: &[u8]) -> Result<Vec<u8>, CipherFailure> {
        let mut signed = vec![0; self.pair.public_modulus_len()];
        self.pair
            .sign(&signature::RSA_PKCS1_SHA256, &SystemRandom::new(), message, &mut signed)
            .map_err(|_| CipherFailure)?;
        Ok(signed)
    }

    /// Decrypts a key by RSA-OAEP.
    pub fn unwrap_key(&self, wrapped: &[u8], digest: OaepHash, mask: OaepHash) -> Option<Zeroizing<Vec<u8>>> {
        let der: Pkcs8V1Der<'_> = self.pair.as_der().ok()?;
        if digest != mask {
            return crate::mixed_oaep::unwrap_key(der.as_ref(), wrapped, digest, mask);
        }
        let key = OaepPrivateDecryptingKey::new(PrivateDecryptingKey::from_pkcs8(der.as_ref()).ok()?).ok()?;
        let algorithm = match digest {
            OaepHash::Sha1 => &rsa::OAEP_SHA1_MGF1SHA1,
            OaepHash::Sha256 => &rsa::OAEP_SHA256_MGF1SHA256,
        };
        let mut output = Zeroizing::new(vec![0; key.min_output_size()]);
        Some(Zeroizing::new(key.decrypt(algorithm, wrapped, &mut output, None).ok()?.to_vec()))
    }
}

/// AES-GCM with the nonce in front (XML Encryption 1.1 §5.2.4).
pub fn open_gcm(key: &[u8], sealed: &[u8]) -> Option<Vec<u8>> {
    let key =
        aead::UnboundKey::new(if key.len() == 16 { &aead::AES_128_GCM } else { &aead::AES_256_GCM }, key)
            .ok()?;
    let (nonce, rest) = sealed.split_first_chunk()?;
    let (nonce, mut text) = (aead::Nonce::assume_unique_for_key(*nonce), rest.to_vec());
    Some(aead::LessSafeKey::new(key).open_in_place(nonce, aead::Aad::empty(), &mut text).ok()?.to_vec())
}

/// AES-CBC with the IV in front (§5.2.2). Only the last byte of its padding has a meaning.
pub fn open_cbc(key: &[u8], sealed: &[u8]) -> Option<Vec<u8>> {
    let key = UnboundCipherKey::new(if key.len() == 16 { &AES_128 } else { &AES_256 }, key).ok()?;
    let (start, rest) = sealed.split_first_chunk::<16>()?;
    let (context, mut text) = (DecryptionContext::Iv128(iv::FixedLength::from(*start)), rest.to_vec());
    DecryptingKey::cbc(key).ok()?.decrypt(&mut text, context).ok()?;
    let padding = Some(usize::from(*text.last()?)).filter(|padding| (1..=16).contains(padding))?;
    text.truncate(text.len().checked_sub(padding)?);
    Some(text)
}

#[cfg(test)]
mod tests {
    use std::sync::LazyLock;

    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    static CERTIFICATE: LazyLock<Vec<u8>> = LazyLock::new(|| {
        rcgen::generate_simple_self_signed(["id.example".to_owned()]).unwrap().cert.der().to_vec()
    });

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn a_damaged_certificate_is_refused_or_reads_back(at: prop::sample::Index, byte: u8) {
            let (mut der, at) = (CERTIFICATE.clone(), at.index(CERTIFICATE.len()));
            prop_assert!(PinnedCertificate::read_all(&STANDARD.encode(&der)).is_some());
            prop_assert_eq!(PinnedCertificate::read_all(&STANDARD.encode(&der[..at])), None);
            der[at] = byte;
            if let Some(read) = PinnedCertificate::read_all(&STANDARD.encode(&der)) {
                prop_assert!(!read[0].has_signed(SignatureScheme::EcdsaSha256, b"text", &[byte; 64]));
                prop_assert_eq!(PinnedCertificate::read_all(&read[0].pem()), Some(read));
            }
        }
    }
}
