//! Reads the private signing key of another system.

use aws_lc_rs::encoding::{AsDer as _, Pkcs8V1Der};
use aws_lc_rs::rsa::{KeyPairComponents, PublicKeyComponents};
use aws_lc_rs::signature::{Ed25519KeyPair, RsaKeyPair};
use hellojohn_control::Kid;
use hellojohn_control::documents::Alg;
use hellojohn_domain::values::pem_blocks::pem_blocks;
use hellojohn_domain::values::{any_base64, pasted};
use serde_json::Value;
use zeroize::Zeroizing;

use super::UnsealedKey;
use super::public::ED25519;
use crate::secret::SecretBytes;

/// Room for a key and its chain of certificates.
const MAX_TEXT_BYTES: usize = 32 * 1024;
/// 4096 bits. A longer key would block a thread for too long with each token.
const MAX_MODULUS_BYTES: usize = 512;

/// Why a key is not imported. No text repeats anything of the key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum KeyImportError {
    #[error(
        "must be one private key, Ed25519 or RSA with 2048 to 4096 bits, as PEM, Base64 of DER, or a complete JWK"
    )]
    Unreadable,
    #[error("is protected by a passphrase; decrypt it with `openssl pkey`")]
    Encrypted,
    #[error("is a JWK for another purpose; choose the key that signs with RS256 or EdDSA")]
    OtherPurpose,
    #[error("is needed; copy it from the JWKS of the system that has used the key")]
    NoKid,
    #[error("must have 8 to 64 letters, digits, `-` or `_`; choose a new one if the old one does not fit")]
    InvalidKid,
}

impl UnsealedKey {
    /// Reads a JWK, or PKCS#8 or PKCS#1 as PEM or bare Base64. `kid` overrides that of a JWK.
    pub fn import(text: &str, kid: Option<&str>) -> Result<Self, KeyImportError> {
        let kid = kid.map(parse_kid).transpose()?;
        let text = pasted::trim(text);
        if text.len() > MAX_TEXT_BYTES {
            return Err(KeyImportError::Unreadable);
        }
        let jwk = serde_json::from_str::<Value>(text).ok().filter(Value::is_object);
        let key = jwk.as_ref().map_or_else(|| read_pem(text), read_jwk)?;
        let kid = match kid {
            Some(kid) => kid,
            None => {
                parse_kid(jwk.as_ref().and_then(|jwk| jwk["kid"].as_str()).ok_or(KeyImportError::NoKid)?)?
            }
        };
        Ok(Self { kid: Some(kid), ..key })
    }
}

fn parse_kid(text: &str) -> Result<Kid, KeyImportError> {
    Kid::parse(text).map_err(|_| KeyImportError::InvalidKid)
}

/// Certificates beside the key are ignored.
fn read_pem(text: &str) -> Result<UnsealedKey, KeyImportError> {
    if text.contains("BEGIN ENCRYPTED") || text.contains("4,ENCRYPTED") {
        return Err(KeyImportError::Encrypted);
    }
    let blocks = Zeroizing::new(pem_blocks(text).unwrap_or_default());
    let keys: Vec<UnsealedKey> = blocks.iter().map(Vec::as_slice).filter_map(read_der).collect();
    let [key] = <[UnsealedKey; 1]>::try_from(keys).map_err(|_| KeyImportError::Unreadable)?;
    Ok(key)
}

fn read_der(der: &[u8]) -> Option<UnsealedKey> {
    match RsaKeyPair::from_pkcs8(der).or_else(|_| RsaKeyPair::from_der(der)) {
        Ok(pair) => encode_rsa(&pair),
        Err(_) => encode_ed25519(&Ed25519KeyPair::from_pkcs8_maybe_unchecked(der).ok()?),
    }
}

fn read_jwk(jwk: &Value) -> Result<UnsealedKey, KeyImportError> {
    let (key, algs) = match jwk["kty"].as_str() {
        Some("RSA") => (read_rsa_jwk(jwk), ["RS256"].as_slice()),
        // Newer libraries name the algorithm after the curve.
        Some("OKP") if jwk["crv"] == ED25519 => (read_ed25519_jwk(jwk), ["EdDSA", ED25519].as_slice()),
        _ => return Err(KeyImportError::Unreadable),
    };
    if jwk["use"] == "enc" || jwk["alg"].as_str().is_some_and(|alg| !algs.contains(&alg)) {
        return Err(KeyImportError::OtherPurpose);
    }
    key.ok_or(KeyImportError::Unreadable)
}

/// RFC 7518 §6.3.2. The library checks that the numbers belong together.
fn read_rsa_jwk(jwk: &Value) -> Option<UnsealedKey> {
    // Some libraries write a zero before a number whose first bit is set.
    let number = |name: &str| {
        let digits: Vec<u8> = decode(jwk, name)?.iter().copied().skip_while(|byte| *byte == 0).collect();
        Some(Zeroizing::new(digits))
    };
    let components = KeyPairComponents {
        public_key: PublicKeyComponents { n: number("n")?, e: number("e")? },
        d: number("d")?,
        p: number("p")?,
        q: number("q")?,
        dP: number("dp")?,
        dQ: number("dq")?,
        qInv: number("qi")?,
    };
    encode_rsa(&RsaKeyPair::from_components(&components).ok()?)
}

/// RFC 8037 §2.
fn read_ed25519_jwk(jwk: &Value) -> Option<UnsealedKey> {
    let (seed, public) = (decode(jwk, "d")?, decode(jwk, "x")?);
    encode_ed25519(&Ed25519KeyPair::from_seed_and_public_key(&seed, &public).ok()?)
}

fn decode(jwk: &Value, name: &str) -> Option<Zeroizing<Vec<u8>>> {
    any_base64::decode(jwk[name].as_str()?).map(Zeroizing::new)
}

fn encode_rsa(pair: &RsaKeyPair) -> Option<UnsealedKey> {
    if pair.public_modulus_len() > MAX_MODULUS_BYTES {
        return None;
    }
    let der: Pkcs8V1Der<'_> = pair.as_der().ok()?;
    Some(UnsealedKey { alg: Alg::Rs256, der: SecretBytes::from(der.as_ref().to_vec()), kid: None })
}

fn encode_ed25519(pair: &Ed25519KeyPair) -> Option<UnsealedKey> {
    let der = pair.to_pkcs8v1().ok()?;
    Some(UnsealedKey { alg: Alg::EdDsa, der: SecretBytes::from(der.as_ref().to_vec()), kid: None })
}

#[cfg(test)]
mod tests {
    use base64::Engine as _;
    use base64::engine::general_purpose::STANDARD;
    use hellojohn_domain::runtime::rng::OsRng;
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;
    use serde_json::json;

    use super::*;
    use crate::keys::open_key;
    use crate::keys::tests::{document, sealer};

    const KID: Option<&str> = Some("old-key-1");

    /// Keys that OpenSSL made for this test, in each of their forms.
    fn samples() -> Value {
        serde_json::from_str(include_str!("import_samples.json")).unwrap()
    }

    #[test]
    fn every_form_gives_the_same_key() {
        let samples = samples();
        for (sample, public) in [(&samples["rsa"], "n"), (&samples["ed25519"], "x")] {
            let mut forms = vec![sample["jwk"].to_string()];
            for (label, base64) in sample["der"].as_object().unwrap() {
                let base64 = base64.as_str().unwrap();
                let certificate = "-----BEGIN CERTIFICATE-----\nMA==\n-----END CERTIFICATE-----";
                forms.push(format!(
                    "{certificate}\n-----BEGIN {label}-----\r\n{base64}\r\n-----END {label}-----"
                ));
                forms.push(format!("\u{feff}{base64}\n"));
            }
            for form in forms {
                let key = UnsealedKey::import(&form, KID).unwrap().seal(&OsRng, &sealer(), None).unwrap();
                assert_eq!(Some(key.kid.as_str()), KID);
                assert_eq!(json!(key.public_jwk)[public], sample["jwk"][public]);
                open_key(&sealer(), None, &document(key)).unwrap().sign(b"text").unwrap();
            }
        }
    }

    #[test]
    fn unfit_keys_are_refused_with_the_cause() {
        let samples = samples();
        let changed = |kind: &str, name: &str, value: Value| {
            let mut jwk = samples[kind]["jwk"].clone();
            jwk[name] = value;
            jwk.to_string()
        };
        let base64 = samples["ed25519"]["der"]["PRIVATE KEY"].as_str().unwrap();
        let pem = format!("-----BEGIN PRIVATE KEY-----\n{base64}\n-----END PRIVATE KEY-----\n");
        for (text, error) in [
            (samples["rsa_1024"].as_str().unwrap().to_owned(), KeyImportError::Unreadable),
            (changed("rsa", "d", Value::Null), KeyImportError::Unreadable),
            (changed("rsa", "e", json!("Aw")), KeyImportError::Unreadable),
            (changed("ed25519", "x", json!("A".repeat(43))), KeyImportError::Unreadable),
            (changed("rsa", "alg", json!("PS256")), KeyImportError::OtherPurpose),
            (changed("rsa", "use", json!("enc")), KeyImportError::OtherPurpose),
            (changed("rsa", "kid", json!("../../other")), KeyImportError::InvalidKid),
            (pem.repeat(2), KeyImportError::Unreadable),
            (pem.replace("PRIVATE", "ENCRYPTED PRIVATE"), KeyImportError::Encrypted),
            (pem, KeyImportError::NoKid),
        ] {
            assert_eq!(UnsealedKey::import(&text, None).unwrap_err(), error, "{text}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn a_damaged_key_is_refused_or_signs(kind in "rsa|ed25519", at in any::<usize>(), byte in any::<u8>()) {
            let mut der = STANDARD.decode(samples()[kind.as_str()]["der"]["PRIVATE KEY"].as_str().unwrap()).unwrap();
            let at = at % der.len();
            der[at] = byte;
            if let Ok(key) = UnsealedKey::import(&STANDARD.encode(der), KID) {
                let key = document(key.seal(&OsRng, &sealer(), None).unwrap());
                prop_assert!(open_key(&sealer(), None, &key).unwrap().sign(b"text").is_ok());
            }
        }
    }
}
