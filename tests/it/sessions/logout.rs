//! POST /v1/auth/logout.

use serde_json::json;

use crate::world::{TestAnswer, TokenPair, World, call};

/// Counts the sessions that have ended in the transaction that denied an access token.
pub(super) const ENDED_WITH_DENIAL: &str =
    "SELECT count(*) FROM denied_jti d JOIN token_families f ON f.xmin = d.xmin";

async fn logout(world: &World, refresh: Option<&str>, bearer: Option<&str>) -> TestAnswer {
    let body = refresh.map_or(String::new(), |token| json!({"refresh_token": token}).to_string());
    world.send(call("POST", "/v1/auth/logout", bearer, &body)).await
}

/// The session ends, and the access token in the request is denied at once.
#[tokio::test]
async fn logout_ends_the_session_and_denies_the_access_token() {
    let world = World::new().await;
    let tokens = world.session("acme", "ann@example.com").await;
    let other = world.login("acme", "ann@example.com").await;
    let answer = logout(&world, Some(&tokens.refresh), Some(&tokens.access)).await;
    assert_eq!((answer.status.as_u16(), answer.body.len()), (204, 0));
    assert_eq!(world.refresh(&tokens.refresh).await.refusal(), (401, "invalid_refresh_token".to_owned()));
    assert_eq!(world.get("/v1/me", &tokens.access).await.refusal(), (401, "invalid_token".to_owned()));
    assert_eq!(world.count("SELECT count(*) FROM denied_jti").await, 1);
    let lives_until = "SELECT extract(epoch FROM expires_at)::bigint FROM denied_jti";
    assert_eq!(world.count(lives_until).await, tokens.claims().exp, "until the token's own end");
    assert_eq!(world.get("/v1/me", &other.access).await.status, 200, "another session goes on");
    TokenPair::of(&world.refresh(&other.refresh).await);
    world.end().await;
}

/// After a failover, a request runs again only if it has committed nothing.
#[tokio::test]
async fn both_tokens_of_a_session_end_in_one_transaction() {
    let world = World::new().await;
    let tokens = world.session("acme", "ann@example.com").await;
    assert_eq!(logout(&world, Some(&tokens.refresh), Some(&tokens.access)).await.status, 204);
    assert_eq!(world.count(ENDED_WITH_DENIAL).await, 1);
    world.end().await;
}

#[tokio::test]
async fn tokens_of_two_sessions_end_both_in_one_transaction() {
    let world = World::new().await;
    let one = world.session("acme", "ann@example.com").await;
    let other = world.login("acme", "ann@example.com").await;
    assert_eq!(logout(&world, Some(&one.refresh), Some(&other.access)).await.status, 204);
    assert_eq!(world.refresh(&one.refresh).await.status, 401);
    assert_eq!(world.refresh(&other.refresh).await.status, 401);
    assert_eq!(world.count("SELECT count(*) FROM denied_jti").await, 1);
    assert_eq!(world.count(ENDED_WITH_DENIAL).await, 2);
    world.end().await;
}

#[tokio::test]
async fn tokens_of_two_tenants_end_both() {
    let world = World::new().await;
    let one = world.session("acme", "ann@example.com").await;
    let other = world.session("local", "bob@example.com").await;
    assert_eq!(logout(&world, Some(&one.refresh), Some(&other.access)).await.status, 204);
    assert_eq!(world.refresh(&one.refresh).await.status, 401);
    assert_eq!(world.refresh(&other.refresh).await.status, 401);
    assert_eq!(world.count("SELECT count(*) FROM denied_jti WHERE tenant = 'local'").await, 1);
    assert_eq!(world.count("SELECT count(*) FROM denied_jti").await, 1);
    world.end().await;
}

/// Our own routes refuse an access token of an ended session, even if the logout did not name it.
#[tokio::test]
async fn either_token_alone_ends_the_session() {
    let world = World::new().await;
    let tokens = world.session("acme", "ann@example.com").await;
    assert_eq!(logout(&world, Some(&tokens.refresh), None).await.status, 204);
    assert_eq!(world.get("/v1/me", &tokens.access).await.status, 401);
    let tokens = world.login("acme", "ann@example.com").await;
    assert_eq!(logout(&world, None, Some(&tokens.access)).await.status, 204);
    assert_eq!(world.refresh(&tokens.refresh).await.status, 401);
    assert_eq!(world.get("/v1/me", &tokens.access).await.status, 401);
    // A used refresh token still identifies its session.
    let first = world.login("acme", "ann@example.com").await;
    let second = TokenPair::of(&world.refresh(&first.refresh).await);
    assert_eq!(logout(&world, Some(&first.refresh), None).await.status, 204);
    assert_eq!(world.refresh(&second.refresh).await.status, 401);
    world.end().await;
}

/// Invalid and repeated tokens get 204, too, and end no other session.
#[tokio::test]
async fn logout_is_204_for_tokens_that_are_no_good() {
    let world = World::new().await;
    let tokens = world.session("acme", "ann@example.com").await;
    let moved = tokens.refresh.replacen("acme", "local", 1);
    let unknown = tokens.refresh.replacen("acme", "nobody", 1);
    let forged = format!("{}x", tokens.access);
    for (refresh, bearer) in [
        (None, None),
        (Some("x"), None),
        (Some(moved.as_str()), None),
        (Some(unknown.as_str()), None),
        (Some(tokens.access.as_str()), None),
        (None, Some("x")),
        (None, Some(forged.as_str())),
        (None, Some(tokens.refresh.as_str())),
    ] {
        assert_eq!(logout(&world, refresh, bearer).await.status, 204);
    }
    let second = TokenPair::of(&world.refresh(&tokens.refresh).await);
    for _ in 0..2 {
        assert_eq!(logout(&world, Some(&second.refresh), Some(&second.access)).await.status, 204);
    }
    world.end().await;
}
