//! What a signature costs with a key that was read once, and with jsonwebtoken, which reads it each time.

use std::hint::black_box;
use std::time::{Duration, Instant};

use aws_lc_rs::encoding::{AsDer as _, Pkcs8V1Der};
use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::rsa::KeySize;
use aws_lc_rs::signature::{
    ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, Ed25519KeyPair, RSA_PKCS1_SHA256, RsaKeyPair,
};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use clap::Args;
use jsonwebtoken::{Algorithm, EncodingKey, crypto};
use serde_json::json;

/// How long.
#[derive(Debug, Args)]
pub(crate) struct Signatures {
    /// Seconds for each kind of key and each way.
    #[arg(long, default_value_t = 1)]
    seconds: u64,
}

/// As long as head and claims of an access token.
const MESSAGE: [u8; 500] = [b'a'; 500];

pub(crate) fn run(signatures: &Signatures) -> Result<(), String> {
    let length = Duration::from_secs(signatures.seconds);
    let random = SystemRandom::new();
    let failed = |error: aws_lc_rs::error::Unspecified| error.to_string();
    let tell = |name: &str, kept: f64, read: f64| {
        println!("{}", json!({"alg": name, "key_kept_us": kept, "key_read_each_time_us": read}));
    };

    let der = Ed25519KeyPair::generate_pkcs8v1(&random).map_err(failed)?;
    let pair = Ed25519KeyPair::from_pkcs8(der.as_ref()).map_err(|error| error.to_string())?;
    let kept = timed(length, || {
        black_box(pair.sign(&MESSAGE));
        Ok(())
    })?;
    tell("EdDSA", kept, each_time(length, Algorithm::EdDSA, &EncodingKey::from_ed_der(der.as_ref()))?);

    let der = EcdsaKeyPair::generate_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, &random).map_err(failed)?;
    let pair = EcdsaKeyPair::from_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, der.as_ref());
    let pair = pair.map_err(|error| error.to_string())?;
    let kept = timed(length, || pair.sign(&random, &MESSAGE).map(drop).map_err(failed))?;
    tell("ES256", kept, each_time(length, Algorithm::ES256, &EncodingKey::from_ec_der(der.as_ref()))?);

    let pair = RsaKeyPair::generate(KeySize::Rsa2048).map_err(failed)?;
    let mut signature = vec![0; pair.public_modulus_len()];
    let kept =
        timed(length, || pair.sign(&RSA_PKCS1_SHA256, &random, &MESSAGE, &mut signature).map_err(failed))?;
    let der: Pkcs8V1Der<'_> = pair.as_der().map_err(failed)?;
    let pem = format!(
        "-----BEGIN PRIVATE KEY-----\n{}\n-----END PRIVATE KEY-----\n",
        STANDARD.encode(der.as_ref())
    );
    let key = EncodingKey::from_rsa_pem(pem.as_bytes()).map_err(|error| error.to_string())?;
    tell("RS256", kept, each_time(length, Algorithm::RS256, &key)?);
    Ok(())
}

fn each_time(length: Duration, algorithm: Algorithm, key: &EncodingKey) -> Result<f64, String> {
    timed(length, || crypto::sign(&MESSAGE, key, algorithm).map(drop).map_err(|error| error.to_string()))
}

/// Microseconds that one call takes, over as many as fit into the time.
fn timed(length: Duration, mut sign: impl FnMut() -> Result<(), String>) -> Result<f64, String> {
    let (began, mut count) = (Instant::now(), 0_u32);
    while began.elapsed() < length {
        for _ in 0..16 {
            sign()?;
        }
        count += 16;
    }
    Ok((began.elapsed().as_secs_f64() * 1e7 / f64::from(count)).round() / 10.0)
}
