//! Workloads with SPIFFE's JWT-SVIDs.

use std::sync::{Arc, Mutex};

use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::rsa::KeySize;
use aws_lc_rs::signature::{
    self, EcdsaKeyPair, EcdsaSigningAlgorithm, KeyPair as _, RsaKeyPair, RsaPublicKeyComponents,
    RsaSignatureEncoding,
};
use axum::routing::get;
use axum::{Json, Router};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hellojohn_domain::runtime::clock::Clock as _;
use serde_json::{Value, json};

use super::workload::{ROBOT, TOKEN, issuer, parameters, world_with_loopback};
use crate::cli::import::serve;
use crate::world::{ISSUER, World};

const DOMAIN: &str = "spiffe://example.org";
const ID: &str = "spiffe://example.org/orders";

enum SvidSigner<'a> {
    Ec(EcdsaKeyPair, &'static str),
    Rsa(&'a RsaKeyPair, &'static RsaSignatureEncoding),
}

impl SvidSigner<'_> {
    fn ec(algorithm: &'static EcdsaSigningAlgorithm, curve: &'static str) -> Self {
        Self::Ec(EcdsaKeyPair::generate(algorithm).unwrap(), curve)
    }

    fn jwk(&self, purpose: &str) -> Value {
        let text = |bytes: &[u8]| URL_SAFE_NO_PAD.encode(bytes);
        match self {
            Self::Ec(key, curve) => {
                let point = &key.public_key().as_ref()[1..];
                let (x, y) = point.split_at(point.len() / 2);
                json!({"use": purpose, "kty": "EC", "crv": curve, "x": text(x), "y": text(y)})
            }
            Self::Rsa(key, _) => {
                let public = RsaPublicKeyComponents::<Vec<u8>>::from(key.public_key());
                json!({"use": purpose, "kty": "RSA", "n": text(&public.n), "e": text(&public.e)})
            }
        }
    }

    /// A token with only the claims that the standard demands, and these changes.
    fn token(&self, world: &World, header: &Value, changes: &Value) -> String {
        let mut claims = json!({"sub": ID, "aud": [ISSUER], "exp": world.clock.now().secs() + 300});
        claims.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
        let message = [header, &claims].map(|part| URL_SAFE_NO_PAD.encode(part.to_string())).join(".");
        let signed = match self {
            Self::Ec(key, _) => key.sign(&SystemRandom::new(), message.as_bytes()).unwrap().as_ref().to_vec(),
            Self::Rsa(key, padding) => {
                let mut signed = vec![0; key.public_modulus_len()];
                key.sign(*padding, &SystemRandom::new(), message.as_bytes(), &mut signed).unwrap();
                signed
            }
        };
        format!("{message}.{}", URL_SAFE_NO_PAD.encode(signed))
    }

    async fn grant(&self, world: &World, header: &Value, changes: &Value) -> u16 {
        let token = self.token(world, header, changes);
        world.form(TOKEN, &[], &parameters(&token)).await.status.as_u16()
    }
}

async fn bind(world: &World, subject: &str) {
    let workload = json!({"issuer": "ci", "subject": subject});
    let client =
        json!({"client_type": "confidential", "grant_types": ["client_credentials"], "workload": workload});
    let made = world.ask("PUT", ROBOT, &world.root(), client).await;
    assert!(made.status.is_success(), "{}", made.text());
}

#[tokio::test]
async fn a_spiffe_issuer_takes_the_standards_tokens_and_other_issuers_do_not() {
    let world = world_with_loopback().await;
    let rsa = RsaKeyPair::generate(KeySize::Rsa2048).unwrap();
    let signers = [
        ("ES256", SvidSigner::ec(&signature::ECDSA_P256_SHA256_FIXED_SIGNING, "P-256")),
        ("ES384", SvidSigner::ec(&signature::ECDSA_P384_SHA384_FIXED_SIGNING, "P-384")),
        ("ES512", SvidSigner::ec(&signature::ECDSA_P521_SHA512_FIXED_SIGNING, "P-521")),
        ("RS256", SvidSigner::Rsa(&rsa, &signature::RSA_PKCS1_SHA256)),
        ("RS384", SvidSigner::Rsa(&rsa, &signature::RSA_PKCS1_SHA384)),
        ("RS512", SvidSigner::Rsa(&rsa, &signature::RSA_PKCS1_SHA512)),
        ("PS256", SvidSigner::Rsa(&rsa, &signature::RSA_PSS_SHA256)),
        ("PS384", SvidSigner::Rsa(&rsa, &signature::RSA_PSS_SHA384)),
        ("PS512", SvidSigner::Rsa(&rsa, &signature::RSA_PSS_SHA512)),
    ];
    let authority = SvidSigner::ec(&signature::ECDSA_P256_SHA256_FIXED_SIGNING, "P-256");
    let mut keys = Vec::from_iter(signers[..4].iter().map(|(_, signer)| signer.jwk("jwt-svid")));
    keys.push(authority.jwk("x509-svid"));
    let bundle = json!({"keys": keys, "spiffe_sequence": 1, "spiffe_refresh_hint": 300});
    world.put_tenant("acme", issuer(&json!({"url": DOMAIN, "jwks": bundle}))).await;
    bind(&world, ID).await;

    let (same, es256, now) = (json!({}), json!({"alg": "ES256"}), world.clock.now().secs());
    for (alg, signer) in &signers {
        let header = json!({"alg": alg, "typ": "JOSE"});
        assert_eq!(signer.grant(&world, &header, &same).await, 200, "{alg}");
    }
    let (p256, pss) = (&signers[0].1, &signers[6].1);
    assert_eq!(authority.grant(&world, &es256, &same).await, 401);
    assert_eq!(pss.grant(&world, &json!({"alg": "RS256"}), &same).await, 401);
    for changes in [
        json!({"sub": "spiffe://example.org/mail"}),
        json!({"aud": [ISSUER, "other"]}),
        json!({"exp": now}),
        json!({"exp": now + 86_400}),
    ] {
        assert_eq!(p256.grant(&world, &es256, &changes).await, 401, "{changes}");
    }
    let foreign = "spiffe://example.org.other/orders";
    bind(&world, foreign).await;
    assert_eq!(p256.grant(&world, &es256, &json!({"sub": foreign})).await, 401);
    bind(&world, ID).await;

    // With an https URL, `iss` may be missing but not wrong.
    let url = "https://spire.example";
    world.put_tenant("acme", issuer(&json!({"url": url}))).await;
    assert_eq!(p256.grant(&world, &es256, &same).await, 200);
    assert_eq!(p256.grant(&world, &es256, &json!({"iss": "https://other.example"})).await, 401);

    world.put_tenant("acme", issuer(&json!({"jwks": {"keys": [p256.jwk("sig"), pss.jwk("sig")]}}))).await;
    let whole = json!({"iss": url, "iat": now});
    assert_eq!(p256.grant(&world, &es256, &whole).await, 200);
    assert_eq!(p256.grant(&world, &es256, &json!({"iat": now})).await, 401);
    assert_eq!(p256.grant(&world, &es256, &json!({"iss": url})).await, 401);
    assert_eq!(p256.grant(&world, &json!({"alg": "ES256", "typ": "JOSE"}), &whole).await, 401);
    assert_eq!(pss.grant(&world, &json!({"alg": "PS256"}), &whole).await, 401);

    // A bundle endpoint, whose key changes although the tokens name none.
    let served = Arc::new(Mutex::new(json!({"keys": [p256.jwk("jwt-svid"), authority.jwk("x509-svid")]})));
    let published = Arc::clone(&served);
    let endpoint = move || std::future::ready(Json(published.lock().unwrap().clone()));
    let (url, _) = serve(Router::new().route("/", get(endpoint)), &[]).await;
    world.put_tenant("acme", issuer(&json!({"url": DOMAIN, "jwks": null, "bundleUrl": url}))).await;
    assert_eq!(p256.grant(&world, &es256, &same).await, 200);
    let p384 = &signers[1].1;
    served.lock().unwrap()["keys"][0] = p384.jwk("jwt-svid");
    assert_eq!(p384.grant(&world, &json!({"alg": "ES384"}), &same).await, 200);
    for signer in [p256, &authority] {
        assert_eq!(signer.grant(&world, &es256, &same).await, 401);
    }

    // A web page in place of the bundle. The second request finds the cached failure.
    let (url, _) = serve(Router::new().route("/", get(|| std::future::ready("<html>"))), &[]).await;
    world.put_tenant("acme", issuer(&json!({"bundleUrl": url}))).await;
    let token = p256.token(&world, &es256, &same);
    for _ in 0..2 {
        let failed = world.form(TOKEN, &[], &parameters(&token)).await;
        assert!(failed.status == 502 && failed.text().contains("is no key set"), "{}", failed.text());
    }
    world.end().await;
}
