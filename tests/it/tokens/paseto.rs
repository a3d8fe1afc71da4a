//! PASETO access tokens. The access matrix has the reasons for which introspection refuses them.

use std::time::Duration;

use hellojohn_api::operations::keys::RotationOptions;
use hellojohn_control::documents::{Alg, KeySet};
use hellojohn_crypto::paseto::{UnverifiedPaseto, is_paseto};
use hellojohn_crypto::signer::KeyOpener;
use serde_json::{Value, json};

use crate::oauth::{ASK, basic, oauth_error, with};
use crate::world::{Choice, ISSUER, TokenPair, World, call, context, part, slug, text_of};

const API: (&str, &str) = ("resource", "https://api.example");
const MAIL: (&str, &str) = ("resource", "https://mail.example");
const GATEWAY_PASSWORD: &str = "0123456789abcdef0123456789abcdef";

async fn world_with_paseto() -> World {
    let env = vec![
        ("INTROSPECT_BASIC_USER", "gateway".to_owned()),
        ("INTROSPECT_BASIC_PASS", GATEWAY_PASSWORD.to_owned()),
    ];
    let world = World::with(Choice { env, ..Choice::default() }).await;
    world.furnish_apps("acme").await;
    world.wait_for_newest_format().await;
    for client in ["app", "server"] {
        let patch = json!({"resources": [API.1, MAIL.1], "resource_token_format": "paseto"});
        world.put_client("acme", client, patch).await;
    }
    world
}

async fn introspect(world: &World, token: &str) -> Value {
    let gateway = basic("gateway", GATEWAY_PASSWORD);
    world.form("/oauth2/introspect", &[("authorization", &gateway)], &[("token", token)]).await.json()
}

async fn client_token(world: &World, authorization: &str) -> String {
    let grant = [("grant_type", "client_credentials"), API];
    let answer = world.form("/oauth2/token", &[("authorization", authorization)], &grant).await;
    text_of(&answer.json(), "access_token")
}

/// The public key that a key set has for the token.
async fn published_key(world: &World, path: &str, token: &str) -> Option<String> {
    let (set, token) =
        (world.send(call("GET", path, None, "")).await.json(), UnverifiedPaseto::parse(token).unwrap());
    let key = set["keys"].as_array().unwrap().iter().find(|key| key["kid"] == token.kid().as_str())?;
    Some(text_of(key, "paserk").strip_prefix("k4.public.").unwrap().to_owned())
}

#[tokio::test]
async fn a_paseto_is_for_one_resource_and_ends_with_its_session() {
    let world = world_with_paseto().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let code = world.auth_code(&cookie, &with(&ASK, &[API, MAIL])).await;
    assert_eq!(oauth_error(&world.redeem(&code, &[]).await), (400, "invalid_target".to_owned()));
    let answer = world.redeem(&code, &[API]).await;
    let (first, id_token) = (TokenPair::of(&answer), part(&text_of(&answer.json(), "id_token"), 1));
    let refresh = [
        ("grant_type", "refresh_token"),
        ("client_id", "app"),
        ("refresh_token", first.refresh.as_str()),
        MAIL,
    ];
    let second = TokenPair::of(&world.form("/oauth2/token", &[], &refresh).await);
    for (token, resource) in [(&first.access, API.1), (&second.access, MAIL.1)] {
        assert!(is_paseto(token));
        let told = introspect(&world, token).await;
        assert_eq!(told["aud"], json!([resource]));
        assert_eq!((&told["sub"], &told["iat"]), (&id_token["sub"], &id_token["iat"]));
    }
    let key = published_key(&world, "/.well-known/paserk.json", &first.access).await.unwrap();
    assert!(!world.send(call("GET", "/.well-known/jwks.json", None, "")).await.text().contains(&key));

    let client = [("client_id", "app"), ("tenant_id", "acme")];
    let refused = world.form("/oauth2/revoke", &[], &with(&client, &[("token", &second.access)])).await;
    assert_eq!(oauth_error(&refused), (400, "unsupported_token_type".to_owned()));
    world.form("/oauth2/revoke", &[], &with(&client, &[("token", &second.refresh)])).await;
    assert_eq!(introspect(&world, &second.access).await, json!({"active": false}));
    world.end().await;
}

/// The token has the claims of a JWT that our endpoints accept, so only its format can be the reason.
#[tokio::test]
async fn only_introspection_accepts_a_paseto_and_only_by_its_issuers_key() {
    let world = world_with_paseto().await;
    let jwt = world.tokens_for_app(&world.log_in_browser("ann@example.com").await).await;
    assert_eq!(world.get("/userinfo", &jwt.access).await.status, 200);
    let opener = KeyOpener::new(world.signing.clone());
    let paseto = opener.open(None, &world.key(&KeySet::Global)).unwrap().sign_paseto(&jwt.claims()).unwrap();
    assert_eq!(introspect(&world, &paseto).await, introspect(&world, &jwt.access).await);
    for path in ["/userinfo", "/v1/me", "/v1/admin/tenants/acme"] {
        assert_eq!(world.get(path, &paseto).await.status, 401, "{path}");
    }

    world.put_tenant("other", json!({"settings": {"issuerMode": "path"}})).await;
    let foreign = opener.open(Some(&slug("other")), &world.key(&KeySet::Tenant(slug("other")))).unwrap();
    let mut claims = jwt.claims();
    for issuer in [ISSUER.to_owned(), format!("{ISSUER}/t/other")] {
        claims.iss = issuer;
        assert_eq!(introspect(&world, &foreign.sign_paseto(&claims).unwrap()).await["active"], false);
    }
    world.end().await;
}

#[tokio::test]
async fn a_tenant_gets_a_paseto_key_and_rotates_it_with_a_grace_period() {
    let world = world_with_paseto().await;
    world.put_tenant("acme", json!({"settings": {"issuerMode": "path", "signingAlgs": ["ES256"]}})).await;
    world.tend_keys().await;
    let server = basic("server", &world.secret("acme", "server").await);
    let old = client_token(&world, &server).await;
    let rotation =
        RotationOptions { alg: Some(Alg::EdDsa), grace_seconds: Some(60), ..RotationOptions::default() };
    world.state.keys.rotate_keys(&context(), KeySet::Tenant(slug("acme")), rotation).await.unwrap();
    let new = client_token(&world, &server).await;
    for is_in_grace in [true, false] {
        for (token, is_valid) in [(&old, is_in_grace), (&new, true)] {
            assert_eq!(introspect(&world, token).await["active"], is_valid);
            assert_eq!(
                published_key(&world, "/.well-known/paserk/acme.json", token).await.is_some(),
                is_valid
            );
        }
        world.clock.advance(Duration::from_secs(61));
        world.tend_keys().await;
    }
    world.put_client("acme", "server", json!({"enabled": false})).await;
    assert_eq!(introspect(&world, &new).await["active"], false);
    world.end().await;
}
