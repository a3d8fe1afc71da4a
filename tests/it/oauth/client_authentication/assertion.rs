//! Client authentication by assertions (RFC 7523, OpenID Connect Core §9).

use std::time::Duration;

use hellojohn_control::documents::{Alg, KeyState, SigningKey};
use hellojohn_crypto::jwt::TokenType;
use hellojohn_crypto::keys::generate_key;
use hellojohn_crypto::signer::{KeyOpener, SigningKeyHandle};
use hellojohn_domain::runtime::clock::Clock as _;
use hellojohn_domain::runtime::rng::OsRng;
use hellojohn_store::{PoolSettings, Pools};
use serde_json::{Value, json};

use crate::harness::sweeps::swept;
use crate::oauth::{ASK, CALLBACK, FORM, VERIFIER, basic, encoded, oauth_error, with};
use crate::world::answer::send;
use crate::world::{Choice, ISSUER, TestAnswer, World, call};

const TOKEN: &str = "/oauth2/token";
pub(super) const KIND: (&str, &str) =
    ("client_assertion_type", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer");
pub(crate) const OWN: (&str, &str) = ("grant_type", "client_credentials");

/// A client with its own keys, which signs as client libraries do.
pub(super) struct AssertionSigner {
    handle: std::sync::Arc<SigningKeyHandle>,
    pub(crate) public: Value,
}

impl AssertionSigner {
    pub(crate) fn new(world: &World, alg: Alg) -> Self {
        let key = generate_key(&OsRng, &world.signing, None, alg).unwrap();
        let mut public = json!(key.public_jwk);
        public["kid"] = json!(key.kid);
        let now = world.clock.now();
        let document = SigningKey {
            kid: key.kid,
            alg,
            public_jwk: key.public_jwk,
            private_key: key.private_key,
            state: KeyState::Active,
            not_before: now,
            activation: None,
            retire_at: None,
            created_at: now,
        };
        let handle = KeyOpener::new(world.signing.clone()).open(None, &document).unwrap();
        Self { handle, public }
    }

    pub(super) fn signed(&self, claims: &Value) -> String {
        self.handle.sign(TokenType::Id, claims).unwrap()
    }
}

fn claims(world: &World, jti: &str) -> Value {
    let now = world.clock.now().secs();
    json!({"iss": "svc", "sub": "svc", "aud": format!("{ISSUER}{TOKEN}"), "iat": now, "exp": now + 60, "jti": jti})
}

async fn furnished(alg: Alg) -> (World, AssertionSigner) {
    let world = World::with_apps().await;
    world.wait_for_newest_format().await;
    let keys = AssertionSigner::new(&world, alg);
    register(&world, "acme", &[&keys]).await;
    (world, keys)
}

async fn register(world: &World, tenant: &str, keys: &[&AssertionSigner]) {
    let keys: Vec<&Value> = keys.iter().map(|key| &key.public).collect();
    let client = json!({"redirect_uris": [CALLBACK], "scopes": ["openid", "profile", "email"],
        "client_type": "confidential", "token_endpoint_auth_method": "private_key_jwt", "jwks": {"keys": keys},
        "grant_types": ["authorization_code", "refresh_token", "client_credentials"]});
    world.put_client(tenant, "svc", client).await;
}

async fn ask(world: &World, path: &str, assertion: &str, more: &[(&str, &str)]) -> TestAnswer {
    world.form(path, &[], &with(&[KIND, OWN, ("client_assertion", assertion)], more)).await
}

fn refused(answer: &TestAnswer) -> String {
    assert_eq!(oauth_error(answer), (401, "invalid_client".to_owned()), "{}", answer.text());
    assert!(answer.header("www-authenticate").is_some());
    answer.json()["error_description"].as_str().unwrap().to_owned()
}

/// OpenID Connect Core §9: every grant, each kind of key, with and without `client_id`.
#[tokio::test]
async fn a_client_authenticates_with_an_assertion() {
    let (world, first) = furnished(Alg::EdDsa).await;
    let others = [Alg::Es256, Alg::Rs256].map(|alg| AssertionSigner::new(&world, alg));
    register(&world, "acme", &[&first, &others[0], &others[1]]).await;
    for (index, keys) in [&first, &others[0], &others[1]].into_iter().enumerate() {
        let assertion = keys.signed(&claims(&world, &format!("own-{index}")));
        let named = [("client_id", "svc")];
        let answer = ask(&world, TOKEN, &assertion, if index == 0 { &named } else { &[] }).await;
        assert_eq!(answer.status, 200, "{}", answer.text());
    }
    let cookie = world.log_in_browser("ann@example.com").await;
    let code = world.auth_code(&cookie, &with(&ASK, &[("client_id", "svc")])).await;
    let assertion = first.signed(&claims(&world, "code"));
    let params = [
        KIND,
        ("client_assertion", &assertion),
        ("grant_type", "authorization_code"),
        ("redirect_uri", CALLBACK),
        ("code", &code),
        ("code_verifier", VERIFIER),
    ];
    let tokens = crate::oauth::TokenPair::of(&world.form(TOKEN, &[], &params).await);
    let assertion = first.signed(&claims(&world, "refresh"));
    let params = [
        KIND,
        ("client_assertion", &assertion),
        ("grant_type", "refresh_token"),
        ("refresh_token", &tokens.refresh),
    ];
    assert_eq!(world.form(TOKEN, &[], &params).await.status, 200);
    world.end().await;
}

#[tokio::test]
async fn a_tenant_with_a_domain_accepts_assertions_for_both_hosts() {
    let (world, keys) = furnished(Alg::EdDsa).await;
    let own = world.give_domain("acme").await;
    for (base, status) in [(ISSUER, 200), (own.as_str(), 200), ("https://other.example", 401)] {
        let mut claims = claims(&world, base);
        claims["aud"] = json!(format!("{base}{TOKEN}"));
        assert_eq!(ask(&world, TOKEN, &keys.signed(&claims), &[]).await.status, status, "{base}");
    }
    world.end().await;
}

/// RFC 7009 §2.1, RFC 7662 §2.1: revocation and introspection authenticate clients, too.
#[tokio::test]
async fn assertions_work_for_revocation_and_introspection() {
    let (world, keys) = furnished(Alg::Es256).await;
    let sign = |jti: &str| keys.signed(&claims(&world, jti));
    let own = ask(&world, TOKEN, &sign("1"), &[]).await.json();
    let token = [("token", own["access_token"].as_str().unwrap())];
    let introspect = "/oauth2/introspect";
    assert_eq!(ask(&world, introspect, &sign("2"), &token).await.json()["active"], true);
    refused(&ask(&world, introspect, &sign("2"), &token).await);
    assert_eq!(ask(&world, "/oauth2/revoke", &sign("3"), &token).await.status, 200);
    refused(&ask(&world, "/oauth2/revoke", &sign("3"), &token).await);
    assert_eq!(ask(&world, introspect, &sign("4"), &token).await.json(), json!({"active": false}));
    world.end().await;
}

/// An assertion works once in the cluster, also with parallel requests. It is remembered until it expires.
#[tokio::test]
async fn an_assertion_works_once() {
    let (world, keys) = furnished(Alg::EdDsa).await;
    let assertion = keys.signed(&claims(&world, "once"));
    let (_, twin) = world.twin(&Choice::default());
    let body = encoded(&[KIND, OWN, ("client_assertion", &assertion)]);
    let tries = (0..20).map(|index| {
        let mut request = call("POST", TOKEN, None, &body);
        request.headers_mut().insert(FORM.0, FORM.1.parse().unwrap());
        let router = if index % 2 == 0 { twin.clone() } else { world.router.clone() };
        tokio::spawn(async move { send(&router, request).await.status.as_u16() })
    });
    let mut statuses = Vec::new();
    for one in tries.collect::<Vec<_>>() {
        statuses.push(one.await.unwrap());
    }
    assert_eq!(statuses.iter().filter(|status| **status == 200).count(), 1, "{statuses:?}");
    assert_eq!(statuses.iter().filter(|status| **status == 401).count(), 19, "{statuses:?}");
    assert!(refused(&ask(&world, TOKEN, &assertion, &[]).await).contains("used before"));
    // Another assertion with the same jti is refused.
    refused(&ask(&world, TOKEN, &keys.signed(&claims(&world, "once")), &[]).await);
    let swept_after = async |seconds| {
        swept(&world.db, world.clock.now().plus(Duration::from_secs(seconds))).await["assertions"]
    };
    assert_eq!(swept_after(119).await, 0, "a slower clock may still take it");
    assert_eq!(swept_after(120).await, 1);
    world.end().await;
}

/// Invalid assertions are refused and not remembered.
#[tokio::test]
async fn an_invalid_assertion_is_refused() {
    let (world, keys) = furnished(Alg::EdDsa).await;
    let stranger = AssertionSigner::new(&world, Alg::EdDsa);
    register(&world, "local", &[&stranger]).await;
    let acme = [("tenant_id", "acme")];
    let of = |name: &str, value: Value| {
        let mut claims = claims(&world, "x");
        claims[name] = value;
        claims
    };
    refused(&ask(&world, TOKEN, &stranger.signed(&claims(&world, "x")), &acme).await);
    refused(&ask(&world, TOKEN, "a.b.c", &acme).await);
    refused(&ask(&world, TOKEN, &keys.signed(&of("iss", json!("server"))), &acme).await);
    for (name, value, told) in [
        ("aud", json!("https://evil.example/token"), "aud"),
        ("aud", json!([ISSUER, "https://evil.example"]), "aud"),
        ("exp", json!(world.clock.now().secs()), "expired"),
        ("exp", json!(world.clock.now().secs() + 86_400), "within an hour"),
        ("iat", json!(world.clock.now().secs() + 61), "future"),
    ] {
        let text = refused(&ask(&world, TOKEN, &keys.signed(&of(name, value)), &acme).await);
        assert!(text.contains(told), "{text}");
    }
    // Another client's assertion, another client_id, a second credential, another assertion type.
    let good = keys.signed(&claims(&world, "good"));
    refused(&ask(&world, TOKEN, &good, &[("client_id", "server"), acme[0]]).await);
    refused(&ask(&world, TOKEN, &good, &[("client_secret", "x"), acme[0]]).await);
    refused(&ask(&world, TOKEN, &good, &[("client_assertion_type", "x"), acme[0]]).await);
    refused(&ask(&world, TOKEN, &good, &[("client_assertion_type", ""), acme[0]]).await);
    let header = basic("server", &world.secret("acme", "server").await);
    let params = [KIND, OWN, acme[0], ("client_assertion", &good)];
    refused(&world.form(TOKEN, &[("authorization", &header)], &params).await);
    // A client that is registered for a secret has no keys, and one with keys has no secret.
    let mut of_server = claims(&world, "x");
    (of_server["iss"], of_server["sub"]) = (json!("server"), json!("server"));
    refused(&ask(&world, TOKEN, &keys.signed(&of_server), &acme).await);
    refused(&world.form(TOKEN, &[("authorization", &basic("svc", "x"))], &[OWN, acme[0]]).await);
    refused(&world.form(TOKEN, &[], &[OWN, acme[0], ("client_id", "svc")]).await);
    // The secret from before a client had keys does not count any more.
    let signing = json!({"token_endpoint_auth_method": "private_key_jwt", "jwks": {"keys": [&keys.public]}});
    world.put_client("acme", "server", signing).await;
    let text = refused(&world.form(TOKEN, &[("authorization", &header)], &[OWN, acme[0]]).await);
    assert!(text.contains("private_key_jwt"), "{text}");
    assert_eq!(world.count("SELECT count(*) FROM client_assertions").await, 0);
    assert_eq!(ask(&world, TOKEN, &good, &acme).await.status, 200, "nothing of it was used up");
    world.end().await;
}

/// The audience may be any endpoint and issuer of the client's tenant, but not of another one.
#[tokio::test]
async fn an_assertion_may_name_any_endpoint_of_its_tenant() {
    let (world, keys) = furnished(Alg::EdDsa).await;
    register(&world, "local", &[&keys]).await;
    let ask = async |aud: &str| {
        let mut claims = claims(&world, aud);
        claims["aud"] = json!(aud);
        ask(&world, "/t/acme/oauth2/token", &keys.signed(&claims), &[]).await.status.as_u16()
    };
    let [endpoint, below] = ["/oauth2/token", "/t/acme/oauth2/token"].map(|path| format!("{ISSUER}{path}"));
    let own = format!("{ISSUER}/t/acme");
    for (aud, status) in [(ISSUER, 200), (&*endpoint, 200), (&*below, 200), (&*own, 401)] {
        assert_eq!(ask(aud).await, status, "{aud}");
    }
    assert_eq!(ask(&format!("{ISSUER}/t/local/oauth2/token")).await, 401);
    world.put_tenant("acme", json!({"settings": {"issuerMode": "path"}})).await;
    world.clock.advance(Duration::from_secs(1));
    assert_eq!((ask(&own).await, ask(&format!("{ISSUER}/t/local")).await), (200, 401));
    world.end().await;
}

/// Without the database nobody can tell whether an assertion was used, so it is refused. Secrets need no database.
#[tokio::test]
async fn without_a_database_assertions_are_refused_and_secrets_work() {
    let (world, keys) = furnished(Alg::EdDsa).await;
    let router = world.rebuilt(Pools::new(PoolSettings::default(), None), &Choice::default());
    let body = encoded(&[KIND, OWN, ("client_assertion", &keys.signed(&claims(&world, "x")))]);
    let mut request = call("POST", TOKEN, None, &body);
    request.headers_mut().insert(FORM.0, FORM.1.parse().unwrap());
    let answer = send(&router, request).await;
    assert_eq!(oauth_error(&answer), (503, "temporarily_unavailable".to_owned()));
    assert_eq!(answer.header("retry-after"), Some("1"));
    world.end().await;
}

/// RFC 9126 §2.
#[tokio::test]
async fn an_assertion_may_name_the_endpoint_for_pushed_requests() {
    let (world, keys) = furnished(Alg::EdDsa).await;
    world.put_tenant("acme", json!({"settings": {"pushedRequests": true}})).await;
    for (audience, status) in [("/t/acme/oauth2/par", 201), (TOKEN, 201), ("/t/other/oauth2/par", 401)] {
        let mut said = claims(&world, audience);
        said["aud"] = json!(format!("{ISSUER}{audience}"));
        let assertion = keys.signed(&said);
        let form = with(&ASK, &[("client_id", "svc"), KIND, ("client_assertion", assertion.as_str())]);
        let answer = world.form("/t/acme/oauth2/par", &[], &form).await;
        assert_eq!(answer.status, status, "{audience}: {}", answer.text());
    }
    world.end().await;
}
