//! POST /v1/auth/refresh.

use std::time::Duration;

use hellojohn_control::Command;
use serde_json::json;

use crate::world::{TokenPair, World, slug};

fn refused() -> (u16, String) {
    (401, "invalid_refresh_token".to_owned())
}

#[tokio::test]
async fn a_refresh_keeps_session_and_authentication_and_replaces_the_tokens() {
    let world = World::new().await;
    let first = world.session("acme", "ann@example.com").await;
    world.clock.advance(Duration::from_secs(60));
    let answer = world.refresh(&first.refresh).await;
    let second = TokenPair::of(&answer);
    assert_eq!(answer.header("cache-control"), Some("no-store"));
    assert_ne!(second.refresh, first.refresh);
    let (a, b) = (first.claims(), second.claims());
    assert_eq!((&a.sid, &a.amr, &a.acr, &a.scope, &a.sub), (&b.sid, &b.amr, &b.acr, &b.scope, &b.sub));
    assert_ne!(a.jti, b.jti);
    assert_eq!(b.iat, a.iat + 60);
    assert_eq!(world.get("/v1/me", &second.access).await.status, 200);
    world.end().await;
}

/// For 10 s after the rotation, and only while the successor is unused, the old token yields it again.
#[tokio::test]
async fn a_used_token_yields_the_same_successor_for_ten_seconds_exactly() {
    let world = World::new().await;
    let first = world.session("acme", "ann@example.com").await;
    let second = TokenPair::of(&world.refresh(&first.refresh).await);
    world.clock.advance(Duration::from_millis(9_999));
    let again = TokenPair::of(&world.refresh(&first.refresh).await);
    assert_eq!(again.refresh, second.refresh);
    assert_ne!(again.access, second.access, "with a fresh access token");
    assert_eq!(world.get("/v1/me", &again.access).await.status, 200);
    world.clock.advance(Duration::from_millis(1));
    assert_eq!(world.refresh(&first.refresh).await.refusal(), refused());
    // The family is revoked with all that belongs to it.
    assert_eq!(world.refresh(&second.refresh).await.refusal(), refused());
    assert_eq!(world.get("/v1/me", &again.access).await.status, 401);
    assert_eq!(world.count("SELECT count(*) FROM token_families WHERE revoke_reason = 'reuse'").await, 1);
    world.end().await;
}

/// Once the successor was used, the old token counts as stolen, even within the ten seconds.
#[tokio::test]
async fn a_used_token_whose_successor_was_used_revokes_the_family() {
    let world = World::new().await;
    let first = world.session("acme", "ann@example.com").await;
    let other = world.login("acme", "ann@example.com").await;
    let second = TokenPair::of(&world.refresh(&first.refresh).await);
    let third = TokenPair::of(&world.refresh(&second.refresh).await);
    assert_eq!(world.refresh(&first.refresh).await.refusal(), refused());
    assert_eq!(world.refresh(&third.refresh).await.refusal(), refused());
    TokenPair::of(&world.refresh(&other.refresh).await);
    world.end().await;
}

/// The scope shrinks when the client loses a scope, and does not grow when the client gets it back.
#[tokio::test]
async fn scopes_shrink_with_the_client_and_never_grow() {
    let world = World::new().await;
    world.put_client("acme", "web", json!({"scopes": ["openid", "email"]})).await;
    let first = world.session("acme", "ann@example.com").await;
    world.put_client("acme", "web", json!({"scopes": ["openid", "email", "profile"]})).await;
    let answer = world.refresh(&first.refresh).await;
    assert_eq!(answer.json()["scope"], "openid email");
    world.put_client("acme", "web", json!({"scopes": ["openid"]})).await;
    let answer = world.refresh(&TokenPair::of(&answer).refresh).await;
    assert_eq!(answer.json()["scope"], "openid");
    world.put_client("acme", "web", json!({"scopes": ["openid", "email"]})).await;
    let answer = world.refresh(&TokenPair::of(&answer).refresh).await;
    assert_eq!(answer.json()["scope"], "openid");
    world.end().await;
}

/// Rotation does not move the end of a session.
#[tokio::test]
async fn rotation_does_not_prolong_a_session() {
    let world = World::new().await;
    world.put_client("acme", "web", json!({"refresh_ttl_seconds": 3600})).await;
    let first = world.session("acme", "ann@example.com").await;
    let mut last = first;
    for seconds in [1799, 1799, 1] {
        world.clock.advance(Duration::from_secs(seconds));
        last = TokenPair::of(&world.refresh(&last.refresh).await);
    }
    world.clock.advance(Duration::from_secs(1));
    assert_eq!(world.refresh(&last.refresh).await.refusal(), refused());
    world.end().await;
}

/// An unused session ends after half its lifetime. Each use restarts that time.
#[tokio::test]
async fn a_refresh_token_that_lies_unused_is_over() {
    let world = World::new().await;
    world.put_client("acme", "web", json!({"refresh_ttl_seconds": 3600})).await;
    let (idle, used) =
        (world.session("acme", "ann@example.com").await, world.session("acme", "bob@example.com").await);
    world.clock.advance(Duration::from_secs(1000));
    let used = TokenPair::of(&world.refresh(&used.refresh).await);
    world.clock.advance(Duration::from_secs(800));
    assert_eq!(world.refresh(&idle.refresh).await.refusal(), refused());
    TokenPair::of(&world.refresh(&used.refresh).await);
    world.end().await;
}

/// A token works for its tenant and client only. All other texts get the same refusal.
#[tokio::test]
async fn a_token_is_of_its_tenant_and_its_client() {
    let world = World::new().await;
    world.put_client("acme", "other", json!({})).await;
    let tokens = world.session("acme", "ann@example.com").await;
    world.register("local", "ann@example.com").await;
    let moved = tokens.refresh.replacen("acme", "local", 1);
    let unknown = tokens.refresh.replacen("acme", "nobody", 1);
    let mut answers = Vec::new();
    for body in [
        json!({"refresh_token": tokens.refresh, "tenant_id": "local"}),
        json!({"refresh_token": tokens.refresh, "client_id": "other"}),
        json!({"refresh_token": moved}),
        json!({"refresh_token": moved, "tenant_id": "local"}),
        json!({"refresh_token": unknown}),
        json!({"refresh_token": "hjr_acme.x"}),
        json!({"refresh_token": ""}),
        json!({"refresh_token": tokens.access}),
        json!({"refresh_token": "x".repeat(100_000)}),
    ] {
        let answer = world.post("/v1/auth/refresh", &body).await;
        assert_eq!(answer.refusal(), refused(), "{body}");
        answers.push(answer.text());
    }
    answers.dedup();
    assert_eq!(answers.len(), 1);
    let body = json!({"refreshToken": tokens.refresh, "clientId": "web", "tenantId": "acme"});
    TokenPair::of(&world.post("/v1/auth/refresh", &body).await);
    world.end().await;
}

/// Disabling a client or suspending a tenant ends its sessions for good.
#[tokio::test]
async fn sessions_do_not_outlive_a_disabled_client_or_a_suspended_tenant() {
    let world = World::new().await;
    let token = world.session("acme", "ann@example.com").await;
    world.put_client("acme", "web", json!({"enabled": false})).await;
    assert_eq!(world.refresh(&token.refresh).await.refusal(), refused());
    world.put_client("acme", "web", json!({"enabled": true})).await;
    assert_eq!(world.refresh(&token.refresh).await.refusal(), refused());
    let token = world.session("acme", "bea@example.com").await;
    world.put_tenant("acme", json!({"status": "suspended"})).await;
    world.put_tenant("acme", json!({"status": "active"})).await;
    assert_eq!(world.refresh(&token.refresh).await.refusal(), refused());
    world.end().await;
}

/// Changes of the client, the tenant or the account take effect although the token's row is unchanged.
#[tokio::test]
async fn what_the_token_depends_on_is_judged_at_every_use() {
    let world = World::new().await;
    world.put_client("acme", "web", json!({"scopes": ["openid", "offline_access"]})).await;
    let mut token = world.session("acme", "ann@example.com").await.refresh;
    for (kill, revive) in [
        (json!({"grant_types": ["authorization_code"]}), json!({"grant_types": null})),
        (json!({"scopes": ["openid"]}), json!({"scopes": ["openid", "offline_access"]})),
    ] {
        world.put_client("acme", "web", kill.clone()).await;
        assert_eq!(world.refresh(&token).await.refusal(), refused(), "{kill}");
        world.put_client("acme", "web", revive).await;
        token = TokenPair::of(&world.refresh(&token).await).refresh;
    }
    for status in ["disabled", "locked"] {
        let statement = match status {
            "disabled" => "UPDATE users SET status = 'disabled'",
            _ => "UPDATE users SET status = 'locked'",
        };
        world.sql(statement).await;
        assert_eq!(world.refresh(&token).await.refusal(), refused(), "{status}");
    }
    world.sql("UPDATE users SET status = 'active'").await;
    // Failed logins of a stranger do not end the session.
    for _ in 0..10 {
        world.try_login("acme", "ann@example.com", "wrong wrong wrong").await;
    }
    token = TokenPair::of(&world.refresh(&token).await).refresh;
    // A closed login method ends the token for good.
    for providers in [json!(["google"]), json!(null)] {
        world.put_client("acme", "web", json!({"providers": providers})).await;
        assert_eq!(world.refresh(&token).await.refusal(), refused());
    }
    token = world.session("acme", "bea@example.com").await.refresh;
    world.sql("DELETE FROM users").await;
    assert_eq!(world.refresh(&token).await.refusal(), refused());
    world.end().await;
}

/// Sessions belong to the client's uuid, so a new client with the same name does not revive them.
#[tokio::test]
async fn a_client_or_tenant_that_was_made_again_does_not_revive_tokens() {
    let world = World::new().await;
    let tokens = world.session("acme", "ann@example.com").await;
    world.delete_client("acme", "web").await;
    assert_eq!(world.refresh(&tokens.refresh).await.refusal(), refused());
    assert_eq!(world.get("/v1/me", &tokens.access).await.status, 401);
    world.put_client("acme", "web", json!({"scopes": ["openid", "profile", "email"]})).await;
    assert_eq!(world.refresh(&tokens.refresh).await.refusal(), refused());
    assert_eq!(world.get("/v1/me", &tokens.access).await.status, 401);
    let tokens = world.login("acme", "ann@example.com").await;
    world.propose(Command::DeleteTenant { slug: slug("acme") }).await;
    assert_eq!(world.refresh(&tokens.refresh).await.refusal(), refused());
    world.put_tenant("acme", json!({})).await;
    world.put_client("acme", "web", json!({})).await;
    assert_eq!(world.refresh(&tokens.refresh).await.refusal(), refused());
    world.end().await;
}
