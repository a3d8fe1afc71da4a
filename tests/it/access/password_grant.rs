//! Which clients get tokens for a password at the token endpoint, for whom, and with which rights.

use serde_json::{Value, json};

use super::{ACME, ADA};
use crate::events::audit::capture;
use crate::oauth::with;
use crate::roles::tenant_roles::AUDITOR;
use crate::world::mailing::Mailing;
use crate::world::{PASSWORD, TestAnswer, TokenPair, World};

/// Ada's request at the client `script`, with these changes.
pub(super) async fn password_grant(world: &World, more: &[(&str, &str)]) -> TestAnswer {
    let usual =
        [("grant_type", "password"), ("client_id", "script"), ("username", ADA), ("password", PASSWORD)];
    world.form("/t/acme/oauth2/token", &[], &with(&usual, more)).await
}

/// A client whose only way to a token is the password grant.
pub(super) fn script_client() -> Value {
    json!({"grant_types": ["refresh_token"], "scopes": ["openid"], "password_api": false,
        "exceptions": {"password_grant": true}})
}

async fn world_with_script() -> World {
    let world = World::with_apps().await;
    world.put_client("acme", "script", script_client()).await;
    world
}

#[track_caller]
fn assert_refused(response: &TestAnswer, error: &str, words: &str) {
    assert!(response.json()["error"] == error && response.text().contains(words), "{}", response.text());
}

#[tokio::test]
async fn without_its_exception_the_password_grant_is_an_unknown_grant() {
    let world = world_with_script().await;
    world.make_user(ADA, true).await;
    let unknown = password_grant(&world, &[("grant_type", "unknown")]).await;
    assert_refused(&unknown, "unsupported_grant_type", "grant_type must be");
    for client in ["app", "server", "absent"] {
        assert_eq!(password_grant(&world, &[("client_id", client)]).await.json(), unknown.json(), "{client}");
    }
    assert_eq!(password_grant(&world, &[]).await.status, 200);
    let login = json!({"tenant_id": "acme", "client_id": "script", "email": ADA, "password": PASSWORD});
    assert!(world.post("/v1/auth/login", &login).await.text().contains("password_api"));
    world.end().await;
}

#[tokio::test]
async fn the_password_grant_gives_delegated_tokens_without_privileged_scopes() {
    let world = world_with_script().await;
    let id = world.make_user(ADA, true).await;
    world.change_role(&world.root(), &id, json!({"add": [AUDITOR]})).await;
    world.add_scopes("acme", json!([{"name": "sys:admin"}, {"name": "account"}])).await;
    let script = json!({"scopes": ["openid", "email", "account", "sys:admin"],
        "default_scopes": ["email", "account"], "default_audiences": ["server"]});
    world.put_client("acme", "script", script).await;
    for scope in ["", "openid"] {
        let response = password_grant(&world, &[("scope", scope)]).await;
        let tokens = TokenPair::of(&response);
        assert!(response.json()["id_token"].is_string());
        let mut scopes: Vec<String> = tokens.claims().scope.split(' ').map(str::to_owned).collect();
        scopes.sort();
        assert_eq!(scopes, ["email", "openid"]);
        assert_eq!(tokens.claims().aud, ["script", "server"]);
        for (path, status) in [(ACME, 403), ("/v1/mfa", 403), ("/userinfo", 200)] {
            assert_eq!(world.get(path, &tokens.access).await.status, status, "{path}");
        }
    }
    for scope in ["account", "sys:admin", "profile"] {
        assert_refused(&password_grant(&world, &[("scope", scope)]).await, "invalid_scope", scope);
    }
    assert!(password_grant(&world, &[("scope", "email")]).await.json()["id_token"].is_null());
    world.end().await;
}

#[tokio::test]
async fn the_password_grant_checks_the_client_and_the_form() {
    let world = world_with_script().await;
    world.make_user(ADA, true).await;
    for name in ["username", "password"] {
        assert_refused(&password_grant(&world, &[(name, "")]).await, "invalid_request", name);
    }
    world.put_client("acme", "script", json!({"require_consent": true})).await;
    assert_refused(&password_grant(&world, &[]).await, "unauthorized_client", "consent");
    world.put_client("acme", "script", json!({"first_party": true})).await;
    assert_refused(&password_grant(&world, &[]).await, "invalid_grant", "has not consented");

    world
        .put_client("acme", "script", json!({"require_consent": false, "client_type": "confidential"}))
        .await;
    let secret = world.secret("acme", "script").await;
    for wrong in ["", "wrong"] {
        assert_refused(&password_grant(&world, &[("client_secret", wrong)]).await, "invalid_client", "");
    }
    let tokens = TokenPair::of(&password_grant(&world, &[("client_secret", secret.as_str())]).await);
    assert_eq!(world.refresh(&tokens.refresh).await.status, 401, "a refresh needs the secret too");
    world.end().await;
}

#[tokio::test]
async fn wrong_passwords_of_the_password_grant_look_alike_and_lead_to_a_lockout() {
    let world = world_with_script().await;
    world.make_user(ADA, true).await;
    let unknown = password_grant(&world, &[("username", "nobody@company.example")]).await;
    assert_refused(&unknown, "invalid_grant", "credentials");
    for _ in 0..10 {
        assert_eq!(password_grant(&world, &[("password", "wrong")]).await.json(), unknown.json());
    }
    assert_refused(&password_grant(&world, &[]).await, "invalid_grant", "locked");
    let refusals = world.get("/v1/admin/audit?tenant_id=acme&outcome=refused", &world.root()).await;
    assert!(refusals.text().contains("wrong_password"), "{}", refusals.text());
    world.end().await;
}

#[tokio::test]
async fn the_password_grant_refuses_a_further_step_and_starts_none() {
    let mailing = Mailing::with(&[]).await;
    let world = &mailing.world;
    world.put_client("acme", "script", script_client()).await;
    world.make_user(ADA, false).await;
    let assert_needs = async |words: &str| {
        let (response, mail) = Box::pin(mailing.mail_after(password_grant(world, &[]))).await;
        assert_refused(&response, "invalid_grant", words);
        assert!(mail.is_none(), "{words}");
        assert_eq!(world.count("SELECT count(*) FROM mfa_tokens").await, 0, "{words}");
    };
    world.put_client("acme", "script", json!({"require_verified_email": true})).await;
    assert_needs("must be confirmed").await;
    world.sql("UPDATE users SET email_verified = true").await;
    for rule in ["mailCodeAfterPassword", "requireMfa"] {
        world.set(json!({"logins": {rule: true}})).await;
        assert_needs("a second factor or a mailed code").await;
        world.set(json!({"logins": {rule: false}})).await;
    }
    world.sql("UPDATE users SET must_change_password = true").await;
    assert_needs("choose a new password").await;
    world.sql("UPDATE users SET must_change_password = false").await;
    world.enrol_totp(&world.login("acme", ADA).await.access).await;
    assert_needs("a second factor or a mailed code").await;
    mailing.end().await;
}

#[tokio::test]
async fn switching_the_password_grant_off_ends_its_sessions_for_good() {
    let world = World::with_apps().await;
    let cookie = world.log_in_browser(ADA).await;
    let (on, at_app) = (json!({"exceptions": {"password_grant": true}}), [("client_id", "app")]);
    let by_code = world.tokens_for_app(&cookie).await;
    world.put_client("acme", "app", on.clone()).await;
    for off in [json!({"password_grant": false}), Value::Null] {
        let by_password = TokenPair::of(&password_grant(&world, &at_app).await);
        world.put_client("acme", "app", json!({"name": "App"})).await;
        assert!(world.accepts(&by_password.access).await);

        world.put_client("acme", "app", json!({"exceptions": off})).await;
        assert_refused(&password_grant(&world, &at_app).await, "unsupported_grant_type", "");
        world.put_client("acme", "app", on.clone()).await;
        assert!(!world.accepts(&by_password.access).await);
        assert_eq!(world.refresh(&by_password.refresh).await.status, 401);
    }
    assert!(world.accepts(&by_code.access).await);
    world.end().await;
}

#[tokio::test]
async fn a_change_of_a_client_logs_how_many_sessions_it_revokes() {
    let world = World::with_apps().await;
    world.make_user(ADA, true).await;
    for change in [json!({"exceptions": null}), json!({"enabled": false})] {
        world.put_client("acme", "app", json!({"exceptions": {"password_grant": true}})).await;
        assert_eq!(password_grant(&world, &[("client_id", "app")]).await.status, 200);
        let (logs, guard) = capture();
        world.put_client("acme", "app", change).await;
        drop(guard);
        let is_logged = |line: &Value| line["action"] == "client.tokens.revoke" && line["families"] == 1;
        assert!(logs.lines().iter().any(is_logged), "{}", logs.text());
    }
    world.end().await;
}

#[tokio::test]
async fn a_session_that_escapes_the_end_of_the_password_grant_is_refused_at_its_next_use() {
    let world = World::with_apps().await;
    world.make_user(ADA, true).await;
    world.put_client("acme", "app", json!({"exceptions": {"password_grant": true}})).await;
    let log_in = async || TokenPair::of(&password_grant(&world, &[("client_id", "app")]).await);
    let older = log_in().await;
    // As version 0.3 stores it.
    world.sql("UPDATE token_families SET origin = NULL").await;
    let escaped = TokenPair::of(&world.refresh(&log_in().await.refresh).await);

    world.put_client("acme", "app", json!({"exceptions": null})).await;
    // As if both logins had committed after the revocation.
    assert_eq!(world.sql("UPDATE token_families SET revoked_at = NULL, revoke_reason = NULL").await, 2);
    assert!(!world.accepts(&escaped.access).await);
    assert!(world.refresh(&escaped.refresh).await.status.is_client_error());
    assert!(world.accepts(&older.access).await);
    assert_eq!(world.refresh(&older.refresh).await.status, 200);
    world.end().await;
}
