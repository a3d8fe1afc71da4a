//! A client with `rotate_refresh_tokens: false`.

use std::time::Duration;

use futures::future::join_all;
use serde_json::json;

use crate::oauth::{ASK, CALLBACK, VERIFIER, basic, oauth_error, with};
use crate::world::{PASSWORD, TestAnswer, TokenPair, World};

const ANN: &str = "ann@example.com";

/// Returns the `Authorization` header of `server`, and a refresh token of it that lasts 1000 seconds, or 500 unused.
async fn world_with_session() -> (World, String, String) {
    let world = World::with_apps().await;
    let client =
        json!({"rotate_refresh_tokens": false, "access_ttl_seconds": 60, "refresh_ttl_seconds": 1000});
    world.put_client("acme", "server", client).await;
    let header = basic("server", &world.secret("acme", "server").await);
    let cookie = world.log_in_browser(ANN).await;
    let code = world.auth_code(&cookie, &with(&ASK, &[("client_id", "server")])).await;
    let grant = [
        ("grant_type", "authorization_code"),
        ("redirect_uri", CALLBACK),
        ("code", code.as_str()),
        ("code_verifier", VERIFIER),
    ];
    let token =
        TokenPair::of(&world.form("/oauth2/token", &[("authorization", &header)], &grant).await).refresh;
    (world, header, token)
}

async fn refresh(world: &World, header: &str, token: &str) -> TestAnswer {
    let grant = [("grant_type", "refresh_token"), ("refresh_token", token)];
    Box::pin(world.form("/oauth2/token", &[("authorization", header)], &grant)).await
}

#[tokio::test]
async fn a_kept_refresh_token_works_until_its_family_expires() {
    let (world, header, token) = Box::pin(world_with_session()).await;
    for _ in 0..3 {
        world.clock.advance(Duration::from_secs(300));
        for answer in join_all((0..4).map(|_| refresh(&world, &header, &token))).await {
            assert_eq!(TokenPair::of(&answer).refresh, token);
        }
    }
    assert_eq!(world.refresh(&token).await.status, 401, "it needs the client's secret");
    world.clock.advance(Duration::from_secs(100));
    assert_eq!(oauth_error(&refresh(&world, &header, &token).await).1, "invalid_grant");
    world.end().await;
}

#[tokio::test]
async fn a_kept_refresh_token_does_not_revive_its_predecessor() {
    let (world, header, first) = Box::pin(world_with_session()).await;
    world.put_client("acme", "server", json!({"rotate_refresh_tokens": true})).await;
    let second = TokenPair::of(&refresh(&world, &header, &first).await).refresh;
    assert_ne!(second, first);
    world.put_client("acme", "server", json!({"rotate_refresh_tokens": false})).await;
    world.clock.advance(Duration::from_secs(400));
    assert_eq!(TokenPair::of(&refresh(&world, &header, &second).await).refresh, second);
    assert_eq!(oauth_error(&refresh(&world, &header, &first).await).1, "invalid_grant");

    world.clock.advance(Duration::from_secs(400));
    for token in [&first, &second] {
        assert_eq!(oauth_error(&refresh(&world, &header, token).await).1, "invalid_grant");
    }
    world.end().await;
}

#[tokio::test]
async fn a_token_that_works_without_the_clients_credentials_still_rotates() {
    let (world, header, _) = Box::pin(world_with_session()).await;
    world.put_client("acme", "server", json!({"grant_types": ["authorization_code", "refresh_token"]})).await;
    let login = json!({"tenant_id": "acme", "client_id": "server", "email": ANN, "password": PASSWORD});
    let first = TokenPair::of(&world.post("/v1/auth/login", &login).await).refresh;
    let second = TokenPair::of(&world.refresh(&first).await).refresh;
    assert_ne!(second, first);
    assert_ne!(TokenPair::of(&refresh(&world, &header, &second).await).refresh, second);
    world.end().await;
}

#[tokio::test]
async fn a_client_can_do_without_an_id_token_at_each_refresh() {
    let (world, header, token) = Box::pin(world_with_session()).await;
    assert!(refresh(&world, &header, &token).await.json()["id_token"].is_string());
    world.wait_for_newest_format().await;
    world.put_client("acme", "server", json!({"id_token_on_refresh": false})).await;
    let refreshed = refresh(&world, &header, &token).await;
    assert!(
        refreshed.json().get("id_token").is_none() && world.accepts(&TokenPair::of(&refreshed).access).await
    );

    world.put_client("acme", "app", json!({"id_token_on_refresh": false})).await;
    let code = world.auth_code(&world.browser("acme", ANN).await, &ASK).await;
    assert!(world.redeem(&code, &[]).await.json()["id_token"].is_string(), "a login still has one");
    world.end().await;
}
