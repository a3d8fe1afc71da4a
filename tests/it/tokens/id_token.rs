//! ID tokens (OpenID Connect Core §2, §3.1.3) with every algorithm.

use std::time::Duration;

use hellojohn_api::operations::keys::RotationOptions;
use hellojohn_control::documents::{Alg, KeySet};
use jsonwebtoken::jwk::JwkSet;
use jsonwebtoken::{DecodingKey, Validation};
use serde_json::{Value, json};

use crate::oauth::{ASK, oauth_error, sent, value, with};
use crate::world::{ISSUER, TestAnswer, TokenPair, World, context, part, slug};

const NONCE: (&str, &str) = ("nonce", "n-0S6_WzA2Mj");

impl World {
    /// A cluster with the newest format, which has keys of every kind.
    pub(crate) async fn with_keys() -> Self {
        let world = Self::with_apps().await;
        world.wait_for_newest_format().await;
        world.tend_keys().await;
        world
    }

    /// Runs the leader's job for signing keys.
    pub(crate) async fn tend_keys(&self) {
        let now = hellojohn_domain::runtime::clock::Clock::now(&*self.clock);
        self.state.keys.tend_keys(now).await.unwrap();
    }

    async fn id_token(&self, cookie: &str) -> String {
        let code = self.auth_code(cookie, &with(&ASK, &[NONCE])).await;
        id_token(&self.redeem(&code, &[]).await)
    }

    /// Validates an ID token as a relying party does.
    fn validate_id_token(&self, token: &str, alg: Alg, tenant: Option<&str>) -> Value {
        let set = tenant.map_or(KeySet::Global, |tenant| KeySet::Tenant(slug(tenant)));
        let view = self.plane.view();
        let jwks: JwkSet = serde_json::from_slice(view.keys(&set).unwrap().jwks()).unwrap();
        let header = jsonwebtoken::decode_header(token).unwrap();
        assert_eq!((header.typ.as_deref(), format!("{:?}", header.alg)), (Some("JWT"), shown(alg)));
        let key = DecodingKey::from_jwk(jwks.find(&header.kid.unwrap()).unwrap()).unwrap();
        let mut validation = Validation::new(header.alg);
        // The clock of these tests stands still in another year.
        validation.validate_exp = false;
        validation.set_audience(&["app"]);
        validation.set_issuer(&[tenant.map_or(ISSUER.to_owned(), |tenant| format!("{ISSUER}/t/{tenant}"))]);
        jsonwebtoken::decode(token, &key, &validation).unwrap().claims
    }
}

fn shown(alg: Alg) -> String {
    match alg {
        Alg::EdDsa => "EdDSA".to_owned(),
        Alg::Es256 => "ES256".to_owned(),
        Alg::Rs256 => "RS256".to_owned(),
    }
}

fn id_token(answer: &TestAnswer) -> String {
    assert_eq!(answer.status, 200, "{}", answer.text());
    answer.json()["id_token"].as_str().unwrap().to_owned()
}

/// The claims that bind an ID token to its access token, person and login. `cited` has snapshots of all claims.
#[tokio::test]
async fn an_id_token_is_bound_to_its_access_token_and_login() {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let code = world.auth_code(&cookie, &with(&ASK, &[NONCE])).await;
    let answer = world.redeem(&code, &[]).await;
    let (claims, access) = (part(&id_token(&answer), 1), TokenPair::of(&answer));
    // §5.3.2: userinfo names the same person.
    assert_eq!(claims["sub"], access.claims().sub);
    assert_eq!(claims["at_hash"], hellojohn_crypto::jwt::at_hash(Alg::EdDsa, &access.access));
    // Back-Channel Logout §2.1: the browser session, not that of the refresh token.
    assert_ne!(claims["sid"], access.claims().sid.unwrap());
    assert_eq!(world.count("SELECT count(*) FROM browser_sessions").await, 1);
    assert!(claims["sid"].is_string());
    world.end().await;
}

/// OpenID Connect Core §3.1.2.1, §12.2: only with `openid`. A refresh issues one for the same login, without a
/// nonce.
#[tokio::test]
async fn an_id_token_needs_the_scope_openid() {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let code = world.auth_code(&cookie, &with(&ASK, &[("scope", "profile")])).await;
    assert_eq!(world.redeem(&code, &[]).await.json().get("id_token"), None);

    let code = world.auth_code(&cookie, &with(&ASK, &[NONCE])).await;
    let first = world.redeem(&code, &[]).await;
    world.clock.advance(Duration::from_secs(5));
    let refresh_token = TokenPair::of(&first).refresh;
    let refresh =
        [("grant_type", "refresh_token"), ("client_id", "app"), ("refresh_token", refresh_token.as_str())];
    let second = world.form("/oauth2/token", &[], &refresh).await;
    let [old, new] = [&first, &second].map(|answer| part(&id_token(answer), 1));
    for name in ["iss", "sub", "aud", "azp", "auth_time", "sid", "acr", "amr"] {
        assert_eq!(old[name], new[name], "{name}");
    }
    assert_eq!((new.get("nonce"), new["iat"].as_i64()), (None, old["iat"].as_i64().map(|iat| iat + 5)));

    let refresh_token = TokenPair::of(&second).refresh;
    let narrowed = [refresh[0], refresh[1], ("refresh_token", refresh_token.as_str()), ("scope", "profile")];
    let third = world.form("/oauth2/token", &[], &narrowed).await;
    assert_eq!((third.status.as_u16(), third.json().get("id_token")), (200, None));
    world.end().await;
}

/// `/v1/auth/login` issues ID tokens, too. Their session is that of the refresh token.
#[tokio::test]
async fn a_login_through_the_api_issues_an_id_token() {
    let world = World::with_apps().await;
    world.register("acme", "ann@example.com").await;
    let answer = world.try_login("acme", "ann@example.com", crate::world::PASSWORD).await;
    let claims = part(&id_token(&answer), 1);
    let tokens = TokenPair::of(&answer);
    assert_eq!((&claims["aud"], &claims["sid"]), (&json!("web"), &json!(tokens.claims().sid.unwrap())));
    assert_eq!(claims.get("nonce"), None);
    assert_eq!(world.get("/v1/me", &id_token(&answer)).await.status, 401, "it is no access token");
    world.put_client("acme", "web", json!({"scopes": ["profile"]})).await;
    let answer = world.try_login("acme", "ann@example.com", crate::world::PASSWORD).await;
    assert_eq!(answer.json().get("id_token"), None);
    world.end().await;
}

/// The client's algorithm, otherwise the tenant's, otherwise EdDSA.
#[tokio::test]
async fn each_client_gets_its_signing_algorithm() {
    let world = World::with_keys().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    assert_eq!(world.validate_id_token(&world.id_token(&cookie).await, Alg::EdDsa, None)["nonce"], NONCE.1);
    for alg in [Alg::Rs256, Alg::Es256, Alg::EdDsa] {
        world.put_client("acme", "app", json!({"id_token_signed_response_alg": alg})).await;
        let code = world.auth_code(&cookie, &with(&ASK, &[NONCE])).await;
        let answer = world.redeem(&code, &[]).await;
        let claims = world.validate_id_token(&id_token(&answer), alg, None);
        let access = TokenPair::of(&answer).access;
        assert_eq!(claims["at_hash"], hellojohn_crypto::jwt::at_hash(alg, &access));
        assert_eq!(part(&access, 0)["alg"], "EdDSA", "that is another choice");
    }
    world.put_client("acme", "app", json!({"id_token_signed_response_alg": null})).await;
    world.put_tenant("acme", json!({"settings": {"signingAlgs": ["RS256", "EdDSA"]}})).await;
    world.validate_id_token(&world.id_token(&cookie).await, Alg::Rs256, None);

    for alg in Alg::ALL {
        world.put_client("acme", "app", json!({"access_token_signed_response_alg": alg})).await;
        let tokens = world.tokens_for_app(&cookie).await;
        assert_eq!(part(&tokens.access, 0)["alg"], json!(alg));
        assert_eq!(world.get("/userinfo", &tokens.access).await.status, 200, "{alg:?}");
    }
    world.end().await;
}

/// A tenant's keys of a kind are created when the algorithm is first selected, and at a rotation. They are
/// published before they sign.
#[tokio::test]
async fn a_tenant_gets_keys_for_the_algorithms_of_its_clients() {
    let world = World::with_keys().await;
    world.put_tenant("acme", json!({"settings": {"issuerMode": "path"}})).await;
    let cookie = world.log_in_browser("ann@example.com").await;
    world.validate_id_token(&world.id_token(&cookie).await, Alg::EdDsa, Some("acme"));
    world.put_client("acme", "app", json!({"id_token_signed_response_alg": "RS256"})).await;
    let code = world.auth_code(&cookie, &with(&ASK, &[NONCE])).await;
    let early = world.redeem(&code, &[]).await;
    assert_eq!((early.status.as_u16(), early.header("retry-after")), (503, Some("1")));
    assert_eq!(oauth_error(&early).1, "temporarily_unavailable");
    world.tend_keys().await;
    world.tend_keys().await;
    // The refused request did not spend the code.
    world.validate_id_token(&id_token(&world.redeem(&code, &[]).await), Alg::Rs256, Some("acme"));
    let view = world.plane.view();
    let ring = &view.tenant(&slug("acme")).unwrap().keys;
    assert_eq!(ring.algs(), [Alg::EdDsa, Alg::Rs256], "nobody chose ES256");
    // A tenant's own choice creates the key with the write.
    world.put_tenant("acme", json!({"settings": {"signingAlgs": ["ES256"]}})).await;
    world.put_client("acme", "app", json!({"id_token_signed_response_alg": null})).await;
    world.validate_id_token(&world.id_token(&cookie).await, Alg::Es256, Some("acme"));
    let tokens = world.tokens_for_app(&cookie).await;
    assert_eq!(part(&tokens.access, 0)["alg"], "ES256", "the tenant does without EdDSA");
    world.end().await;
}

/// Each kind of key rotates on its own. Older tokens stay valid until the grace period ends.
#[tokio::test]
async fn each_kind_of_key_rotates_on_its_own() {
    let world = World::with_keys().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    for alg in Alg::ALL {
        world.put_client("acme", "app", json!({"id_token_signed_response_alg": alg})).await;
        let old = world.id_token(&cookie).await;
        let others: Vec<_> = active(&world).into_iter().filter(|(other, _)| *other != alg).collect();
        let rotation =
            RotationOptions { alg: Some(alg), grace_seconds: Some(60), ..RotationOptions::default() };
        world.state.keys.rotate_keys(&context(), KeySet::Global, rotation).await.unwrap();
        let new = world.id_token(&cookie).await;
        assert_ne!(part(&old, 0)["kid"], part(&new, 0)["kid"]);
        for token in [&old, &new] {
            world.validate_id_token(token, alg, None);
        }
        assert!(others.iter().all(|other| active(&world).contains(other)), "{alg:?}");
    }
    world.end().await;
}

/// The signing key of an algorithm.
fn active(world: &World) -> Vec<(Alg, String)> {
    let view = world.plane.view();
    let of = |alg| view.global_keys().active(alg).map(|key| (alg, key.kid.to_string()));
    Alg::ALL.into_iter().filter_map(of).collect()
}

/// OpenID Connect Core §3.1.2.1: only the person in `id_token_hint` gets in.
#[tokio::test]
async fn an_id_token_hint_names_the_expected_person() {
    let world = World::with_apps().await;
    let ann = world.log_in_browser("ann@example.com").await;
    let bob = world.log_in_browser("bob@example.com").await;
    let token = world.id_token(&ann).await;
    world.clock.advance(Duration::from_secs(3600));
    let ask = with(&ASK, &[("id_token_hint", &token)]);
    assert!(value(&sent(&world.authorize(&ann, &ask).await), "code").is_some(), "an old hint is a hint");
    let quiet = with(&ask, &[("prompt", "none")]);
    assert_eq!(value(&sent(&world.authorize(&bob, &quiet).await), "error"), Some("login_required"));
    let answer = world.authorize(&bob, &ask).await;
    let login = answer.header("location").unwrap();
    assert!(login.starts_with("../login?"), "{login}");
    // A login as another person does not help.
    let back = crate::oauth::query(login.split_once('?').unwrap().1);
    let again = world.follow(&bob, value(&back, "return_to").unwrap()).await;
    assert_eq!(value(&sent(&again), "error"), Some("login_required"));
    world.end().await;
}

/// OpenID Connect Core §3.1.2.1: an access token, a token of another client or tenant, a forged token.
#[tokio::test]
async fn an_invalid_id_token_hint_is_refused() {
    let world = World::with_apps().await;
    world.furnish_apps("local").await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let code = world.auth_code(&cookie, &ASK).await;
    let answer = world.redeem(&code, &[]).await;
    let (own, access) = (id_token(&answer), TokenPair::of(&answer).access);
    let web = id_token(&world.try_login("acme", "ann@example.com", crate::world::PASSWORD).await);
    world.register("local", "ann@example.com").await;
    let elsewhere = world.browser("local", "ann@example.com").await;
    let code = world.auth_code(&elsewhere, &with(&ASK, &[("tenant_id", "local")])).await;
    let local = id_token(&world.redeem(&code, &[]).await);
    let forged = format!("{}AAAA", &own[..own.len() - 4]);
    for hint in [&access, &web, &local, &forged, &"x".to_owned()] {
        let answer = world.authorize(&cookie, &with(&ASK, &[("id_token_hint", hint)])).await;
        assert_eq!(value(&sent(&answer), "error"), Some("invalid_request"), "{hint}");
    }
    world.end().await;
}
