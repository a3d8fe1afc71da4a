use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::extract::State;
use axum::http::StatusCode;
use axum::routing::get;
use axum::{Json, Router};
use jsonwebtoken::jwk::{Jwk, JwkSet};
use jsonwebtoken::{Algorithm, EncodingKey, Header, encode, get_current_timestamp};
use serde::Serialize;
use tokio::net::TcpListener;

use crate::auth::Verifier;
use crate::keys::{KeyCache, TIMING, Timing};

#[derive(Clone, Copy)]
struct SigningKey {
    id: &'static str,
    alg: Algorithm,
    seed: u8,
}

const FIRST: SigningKey = SigningKey { id: "one", alg: Algorithm::EdDSA, seed: 1 };
const SECOND: SigningKey = SigningKey { id: "two", alg: Algorithm::ES256, seed: 2 };
const NO_COOLDOWN: Timing = Timing { cooldown: Duration::ZERO, ..TIMING };

/// A key in PKCS #8 is one of these prefixes and 32 bytes (RFC 8410, RFC 5915).
const ED25519_PREFIX: &[u8] = b"\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20";
const P256_PREFIX: &[u8] = b"\x30\x41\x02\x01\x00\x30\x13\x06\x07\x2a\x86\x48\xce\x3d\x02\x01\
    \x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07\x04\x27\x30\x25\x02\x01\x01\x04\x20";

impl SigningKey {
    fn private(self) -> EncodingKey {
        let der = |prefix: &[u8]| [prefix, [self.seed; 32].as_slice()].concat();
        if self.alg == Algorithm::EdDSA {
            EncodingKey::from_ed_der(&der(ED25519_PREFIX))
        } else {
            EncodingKey::from_ec_der(&der(P256_PREFIX))
        }
    }
}

#[derive(Serialize)]
struct Token {
    #[serde(skip)]
    key: SigningKey,
    #[serde(skip)]
    typ: &'static str,
    iss: String,
    aud: &'static str,
    tid: &'static str,
    sub: &'static str,
    nbf: u64,
    exp: u64,
    roles: [&'static str; 1],
}

/// `None` is an outage.
type PublishedKey = Arc<Mutex<Option<SigningKey>>>;

async fn key_set(State(published): State<PublishedKey>) -> Result<Json<JwkSet>, StatusCode> {
    let key = published.lock().unwrap().ok_or(StatusCode::SERVICE_UNAVAILABLE)?;
    let mut jwk = Jwk::from_encoding_key(&key.private(), key.alg).unwrap();
    jwk.common.key_id = Some(key.id.to_owned());
    Ok(Json(JwkSet { keys: vec![jwk] }))
}

async fn listen(router: Router) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async move { axum::serve(listener, router).await.unwrap() });
    url
}

/// The service with a stand-in for hellojohn.
struct Fixture {
    published: PublishedKey,
    issuer: String,
    service: String,
}

impl Fixture {
    async fn start(timing: Timing) -> Self {
        let published = Arc::new(Mutex::new(Some(FIRST)));
        let jwks_uri = listen(Router::new().route("/", get(key_set)).with_state(published.clone())).await;
        let discovery = Json(BTreeMap::from([("jwks_uri", jwks_uri)]));
        let discovery = get(move || async move { discovery });
        let issuer = listen(Router::new().route("/.well-known/openid-configuration", discovery)).await;
        let keys = KeyCache::discover(&issuer, timing).await.unwrap();
        let service = listen(crate::routes(Verifier::new(&issuer, "api", "acme", keys))).await;
        Self { published, issuer, service }
    }

    fn publish(&self, key: Option<SigningKey>) {
        *self.published.lock().unwrap() = key;
    }

    /// The answer to a valid token after a change.
    async fn status(&self, change: impl FnOnce(&mut Token)) -> u16 {
        let now = get_current_timestamp();
        let mut token = Token {
            key: FIRST,
            typ: "at+jwt",
            iss: self.issuer.clone(),
            aud: "api",
            tid: "acme",
            sub: "ann",
            nbf: now,
            exp: now + 900,
            roles: ["reader"],
        };
        change(&mut token);
        let mut header = Header::new(token.key.alg);
        header.typ = Some(token.typ.to_owned());
        header.kid = Some(token.key.id.to_owned());
        let signed = encode(&header, &token, &token.key.private()).unwrap();
        let request = reqwest::Client::new().get(format!("{}/hello", self.service)).bearer_auth(signed);
        request.send().await.unwrap().status().as_u16()
    }
}

#[tokio::test]
async fn only_a_valid_token_with_the_role_gets_in() {
    let fixture = Fixture::start(NO_COOLDOWN).await;
    assert_eq!(fixture.status(|_| {}).await, 200);
    assert_eq!(fixture.status(|token| token.roles = ["proofreader"]).await, 403);
    assert_eq!(fixture.status(|token| token.iss.push_str("/other")).await, 401);
    assert_eq!(fixture.status(|token| token.aud = "other").await, 401);
    assert_eq!(fixture.status(|token| token.tid = "other").await, 401);
    assert_eq!(fixture.status(|token| token.exp -= 960).await, 401);
    assert_eq!(fixture.status(|token| token.nbf += 900).await, 401);
    assert_eq!(fixture.status(|token| token.typ = "JWT").await, 401);
    assert_eq!(fixture.status(|token| token.key.seed = 9).await, 401);
    assert_eq!(fixture.status(|token| token.key.alg = Algorithm::ES256).await, 401);
}

#[tokio::test]
async fn keys_follow_a_rotation_and_outlast_an_outage() {
    let fixture = Fixture::start(NO_COOLDOWN).await;
    assert_eq!(fixture.status(|token| token.key = FIRST).await, 200);
    fixture.publish(Some(SECOND));
    assert_eq!(fixture.status(|token| token.key = SECOND).await, 200);
    assert_eq!(fixture.status(|token| token.key = FIRST).await, 401);
    fixture.publish(None);
    assert_eq!(fixture.status(|token| token.key = FIRST).await, 503);
    assert_eq!(fixture.status(|token| token.key = SECOND).await, 200);
}

#[tokio::test]
async fn unknown_keys_cause_no_fetch_during_the_cooldown() {
    let fixture = Fixture::start(Timing { cooldown: Duration::from_secs(3600), ..TIMING }).await;
    assert_eq!(fixture.status(|token| token.key = FIRST).await, 200);
    fixture.publish(None);
    assert_eq!(fixture.status(|token| token.key = SECOND).await, 401);
}

#[tokio::test]
async fn old_keys_count_only_during_an_outage() {
    let fixture = Fixture::start(Timing { refresh_after: Duration::ZERO, ..NO_COOLDOWN }).await;
    assert_eq!(fixture.status(|token| token.key = FIRST).await, 200);
    fixture.publish(None);
    assert_eq!(fixture.status(|token| token.key = FIRST).await, 200);
    fixture.publish(Some(SECOND));
    assert_eq!(fixture.status(|token| token.key = FIRST).await, 401);
}

#[tokio::test]
async fn old_keys_do_not_count_forever() {
    let timing = Timing { cooldown: Duration::ZERO, refresh_after: Duration::ZERO, keep_for: Duration::ZERO };
    let fixture = Fixture::start(timing).await;
    fixture.status(|token| token.key = FIRST).await;
    fixture.publish(None);
    assert_eq!(fixture.status(|token| token.key = FIRST).await, 503);
}
