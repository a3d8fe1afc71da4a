//! Token revocation (RFC 7009).

use super::{basic, call, oauth_error};
use crate::world::World;

const REVOKE: &str = "/oauth2/revoke";

/// RFC 7009 §2: in a form, in JSON, or as the request's own bearer token.
#[tokio::test]
async fn a_client_can_revoke_its_tokens_in_three_ways() {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let first = world.tokens_for_app(&cookie).await;
    let params = [("client_id", "app"), ("token", &*first.refresh), ("token_type_hint", "access_token")];
    let answer = world.form(REVOKE, &[], &params).await;
    assert_eq!((answer.status.as_u16(), answer.body.len()), (200, 0));
    assert_eq!(world.refresh(&first.refresh).await.status, 401);
    assert_eq!(world.get("/v1/me", &first.access).await.status, 401, "with its session");

    let second = world.tokens_for_app(&cookie).await;
    let body =
        serde_json::json!({"token": second.access, "client_id": "app", "tenant_id": "acme"}).to_string();
    let mut request = call("POST", REVOKE, None, &body);
    request.headers_mut().insert("content-type", "application/json".parse().unwrap());
    assert_eq!(world.send(request).await.status, 200);
    assert_eq!(world.get("/v1/me", &second.access).await.status, 401);
    assert_eq!(world.refresh(&second.refresh).await.status, 200, "an access token is taken back by itself");

    let third = world.tokens_for_app(&cookie).await;
    assert_eq!(world.send(call("POST", REVOKE, Some(&third.access), "")).await.status, 200);
    assert_eq!(world.get("/v1/me", &third.access).await.status, 401);
    assert_eq!(world.count("SELECT count(*) FROM audit_events WHERE action = 'token.revoke'").await, 3);
    world.end().await;
}

/// A client cannot revoke tokens of others, and does not learn whose they are.
#[tokio::test]
async fn a_client_cannot_revoke_tokens_of_others() {
    let world = World::with_apps().await;
    let header = basic("server", &world.secret("acme", "server").await);
    let cookie = world.log_in_browser("ann@example.com").await;
    let tokens = world.tokens_for_app(&cookie).await;
    for token in [&*tokens.access, &tokens.refresh, "x", "a.b.c", "hjr_acme.x"] {
        let answer = world.form(REVOKE, &[("authorization", &header)], &[("token", token)]).await;
        assert_eq!((answer.status.as_u16(), answer.body.len()), (200, 0), "{token}");
    }
    assert_eq!(world.get("/userinfo", &tokens.access).await.status, 200);
    assert_eq!(world.refresh(&tokens.refresh).await.status, 200);
    let stranger =
        world.form(REVOKE, &[("authorization", &basic("server", "x"))], &[("token", &tokens.access)]).await;
    assert_eq!(oauth_error(&stranger), (401, "invalid_client".to_owned()));
    let nothing = world.form(REVOKE, &[("authorization", &header)], &[]).await;
    assert_eq!(oauth_error(&nothing), (400, "invalid_request".to_owned()));
    world.end().await;
}

#[tokio::test]
async fn a_refresh_token_as_the_bearer_token_ends_its_session() {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let (tokens, others) = (world.tokens_for_app(&cookie).await, world.tokens_for_app(&cookie).await);
    assert_eq!(world.send(call("POST", REVOKE, Some(&tokens.refresh), "")).await.status, 200);
    assert_eq!(world.refresh(&tokens.refresh).await.status, 401);
    assert_eq!(world.get("/v1/me", &tokens.access).await.status, 401);
    assert_eq!(world.refresh(&others.refresh).await.status, 200);
    let unknown = format!("hjr_acme.{}", "A".repeat(43));
    assert_eq!(world.send(call("POST", REVOKE, Some(&unknown), "")).await.status, 401);
    world.end().await;
}
