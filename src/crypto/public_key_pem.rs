//! Reads the public key that an administrator pastes for a client.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hellojohn_control::documents::PublicJwk;
use hellojohn_domain::values::pem_blocks::pem_blocks;
use x509_parser::oid_registry::{OID_EC_P256, OID_SIG_ED25519};
use x509_parser::prelude::FromDer as _;
use x509_parser::public_key::PublicKey;
use x509_parser::x509::SubjectPublicKeyInfo;

/// The key of one `PUBLIC KEY` or `CERTIFICATE` block (RFC 7468). `None` unless it is RSA, P-256 or Ed25519.
pub fn read_public_key(pem: &str) -> Option<PublicJwk> {
    let [der] = <[Vec<u8>; 1]>::try_from(pem_blocks(pem)?).ok()?;
    match x509_parser::parse_x509_certificate(&der) {
        Ok((_, certificate)) => jwk_of(certificate.public_key()),
        Err(_) => jwk_of(&SubjectPublicKeyInfo::from_der(&der).ok()?.1),
    }
}

fn jwk_of(key: &SubjectPublicKeyInfo<'_>) -> Option<PublicJwk> {
    let encode = |bytes: &[u8]| URL_SAFE_NO_PAD.encode(bytes);
    let bytes: &[u8] = &key.subject_public_key.data;
    if key.algorithm.algorithm == OID_SIG_ED25519 {
        return Some(PublicJwk::Okp { crv: "Ed25519".to_owned(), x: encode(bytes) });
    }
    if let Ok(PublicKey::RSA(rsa)) = key.parsed() {
        // DER puts a zero before a number whose first bit is set.
        let unsigned = |number: &[u8]| encode(number.strip_prefix(&[0]).unwrap_or(number));
        return Some(PublicJwk::Rsa { n: unsigned(rsa.modulus), e: unsigned(rsa.exponent) });
    }
    let curve = key.algorithm.parameters.as_ref()?.as_oid().ok()?;
    // An uncompressed point (SEC 1 §2.3.3).
    let (x, y) = bytes.strip_prefix(&[4])?.split_at_checked(32)?;
    (curve == OID_EC_P256).then(|| PublicJwk::Ec { crv: "P-256".to_owned(), x: encode(x), y: encode(y) })
}

#[cfg(test)]
mod tests {
    use hellojohn_control::documents::{Alg, ClientJwk};
    use rcgen::{CertificateParams, KeyPair};

    use super::*;

    const RSA: &str = "-----BEGIN PUBLIC KEY-----
MIIBIjANBgkqhkiG9w0BAQEFAAOCAQ8AMIIBCgKCAQEAoSK5CmsoRBvYYGxVrCu6
UGqx1LZinz/L+8mhJD8GHZM9qK6ncxOHqU4FqjNpmwBMQaX3Hym08j20sKdTGKXe
6qGAzDFid2QadilJKcC/n/xyZaqw/sK3TEGBWdG3REUoosAmRPLaN74NdQKooZWJ
I+AKeQw2xmEvGWS9JKVMXm617AbYMGR4EJeoem/xOkHxVPhV1zS0yUg+P2fAzYow
QVkc6384+1YO52oVmofarTet8ucuUVrt4+r3k1VFH+4P/bS4WQrISgo5hHbx83oF
srnxUu+KO4EdXqZdFo1OvAaoM9IWaAgTsIgUknrCea6yVh4BiokBHEEOSyeQeD7C
2QIDAQAB
-----END PUBLIC KEY-----";

    fn alg_of(pem: &str) -> Option<Alg> {
        let jwk = serde_json::to_value(read_public_key(pem)?).unwrap();
        Some(serde_json::from_value::<ClientJwk>(jwk).unwrap().fitting_alg())
    }

    #[test]
    fn public_keys_and_certificates_are_read_and_private_keys_are_not() {
        assert_eq!(alg_of(RSA), Some(Alg::Rs256));
        for (algorithm, expected) in [
            (&rcgen::PKCS_ED25519, Some(Alg::EdDsa)),
            (&rcgen::PKCS_ECDSA_P256_SHA256, Some(Alg::Es256)),
            (&rcgen::PKCS_ECDSA_P384_SHA384, None),
        ] {
            let key = KeyPair::generate_for(algorithm).unwrap();
            let certificate = CertificateParams::default().self_signed(&key).unwrap().pem();
            assert_eq!(alg_of(&key.public_key_pem()), expected);
            assert_eq!(read_public_key(&certificate), read_public_key(&key.public_key_pem()));
            assert_eq!(read_public_key(&key.serialize_pem()), None);
        }
    }
}
