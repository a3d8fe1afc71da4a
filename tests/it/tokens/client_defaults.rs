//! What a client's tokens have without a request: claims, scopes, audiences, and the form of Keycloak's tokens.

use serde_json::{Value, json};

use crate::oauth::{ASK, basic, oauth_error, with};
use crate::world::{PASSWORD, TestAnswer, TokenPair, World, part, payload, text_of};

const ANN: &str = "ann@example.com";

/// Gives or takes a role of the token's user.
async fn change_role(world: &World, tokens: &TokenPair, change: &str, role: &str) {
    let path = format!("/v1/admin/rbac/users/{}/roles?tenant_id=acme", tokens.claims().sub);
    let answer = world.ask("POST", &path, &world.root(), json!({change: [role]})).await;
    assert_eq!(answer.status, 200, "{}", answer.text());
}

async fn introspect(world: &World, header: &str, token: &str) -> Value {
    world.form("/oauth2/introspect", &[("authorization", header)], &[("token", token)]).await.json()
}

async fn service_token(world: &World, header: &str, more: &[(&str, &str)]) -> TestAnswer {
    let form = with(&[("grant_type", "client_credentials")], more);
    world.form("/oauth2/token", &[("authorization", header)], &form).await
}

#[tokio::test]
async fn a_client_gets_its_claims_and_scopes_without_asking() {
    let world = World::with_apps().await;
    let claims = json!({"email": "email", "user": "id", "plan": "text:pro", "seats": "json:5",
        "level": "by_role:owner=Admin,*=Viewer"});
    let app = json!({"first_party": true, "default_scopes": ["profile"], "claims": claims});
    world.put_client("acme", "app", app).await;
    let cookie = world.log_in_browser(ANN).await;
    let code = world.auth_code(&cookie, &with(&ASK, &[("scope", "openid")])).await;
    let answer = world.redeem(&code, &[]).await;
    let tokens = TokenPair::of(&answer);
    assert_eq!(tokens.claims().scope, "openid profile");
    let expected = json!({"email": ANN, "email_verified": false, "user": tokens.claims().sub, "plan": "pro",
        "seats": 5, "level": "Viewer"});
    assert_eq!(tokens.rights(), expected);
    let userinfo = world.get("/userinfo", &tokens.access).await.json();
    for claims in [payload(&text_of(&answer.json(), "id_token")), userinfo] {
        for (name, value) in expected.as_object().unwrap() {
            assert_eq!(claims[name], *value, "{claims}");
        }
    }
    change_role(&world, &tokens, "add", "owner").await;
    assert_eq!(TokenPair::of(&world.refresh(&tokens.refresh).await).rights()["level"], "Admin");
    world.end().await;
}

#[tokio::test]
async fn a_default_audience_applies_its_own_rule() {
    let world = World::with_apps().await;
    world
        .put_client("acme", "app", json!({"default_audiences": ["server", "absent", "urn:not:listed"]}))
        .await;
    world.put_client("acme", "server", json!({"access": {"allow": ["staff"]}})).await;
    let server = basic("server", &world.secret("acme", "server").await);
    let cookie = world.log_in_browser(ANN).await;
    let audience = async || world.tokens_for_app(&cookie).await.claims().aud;

    let stranger = world.tokens_for_app(&cookie).await;
    assert_eq!(stranger.claims().aud, ["app"]);
    assert_eq!(introspect(&world, &server, &stranger.access).await, json!({"active": false}));
    change_role(&world, &stranger, "add", "staff").await;
    let staff = world.tokens_for_app(&cookie).await;
    assert_eq!(staff.claims().aud, ["app", "server"]);
    assert_eq!(introspect(&world, &server, &staff.access).await["active"], true);
    assert_eq!(world.get("/userinfo", &staff.access).await.status, 200);

    for (field, closed, open) in [
        ("two_factor_roles", json!(["staff"]), json!([])),
        ("require_verified_email", json!(true), json!(false)),
        ("enabled", json!(false), json!(true)),
    ] {
        world.put_client("acme", "server", json!({field: closed})).await;
        assert_eq!(audience().await, ["app"], "{field}");
        world.put_client("acme", "server", json!({field: open})).await;
    }

    change_role(&world, &staff, "remove", "staff").await;
    assert_eq!(introspect(&world, &server, &staff.access).await, json!({"active": false}));
    assert_eq!(TokenPair::of(&world.refresh(&staff.refresh).await).claims().aud, ["app"]);
    let deleted =
        world.ask("DELETE", "/v1/admin/tenants/acme/clients/server", &world.admin().await, Value::Null).await;
    assert!(deleted.text().contains("client_in_use"), "{}", deleted.text());
    world.delete_client("acme", "server").await;
    assert_eq!(audience().await, ["app"], "a deletion opens nothing");
    world.end().await;
}

#[tokio::test]
async fn a_token_with_the_users_rights_gets_no_default_audience() {
    let world = World::with_apps().await;
    world.put_client("acme", "app", json!({"default_audiences": ["server"]})).await;
    let cookie = world.log_in_browser(ANN).await;
    assert_eq!(world.tokens_for_app(&cookie).await.claims().aud, ["app", "server"]);
    let login = json!({"tenant_id": "acme", "client_id": "app", "email": ANN, "password": PASSWORD});
    for proxy in [Value::Null, json!({"origins": ["https://wiki.example"]})] {
        world.put_client("acme", "app", json!({"proxy": proxy})).await;
        assert_eq!(TokenPair::of(&world.post("/v1/auth/login", &login).await).claims().aud, ["app"]);
    }
    world.end().await;
}

#[tokio::test]
async fn a_service_has_roles_and_claims_of_its_own() {
    let world = World::with_apps().await;
    world.put_tenant("acme", json!({"settings": {"groups": {"jobs": {"roles": ["reader"]}}}})).await;
    world.put_client("acme", "app", json!({"access": {"allow": ["reader"]}})).await;
    let server = json!({"default_audiences": ["app"], "claims": {"roles": "roles", "email": "email"},
        "service_claims": {"team": "text:finance"}});
    world.put_client("acme", "server", server).await;
    let header = basic("server", &world.secret("acme", "server").await);
    let claims =
        async || payload(&text_of(&service_token(&world, &header, &[]).await.json(), "access_token"));

    let without = claims().await;
    assert_eq!((&without["team"], &without["aud"]), (&json!("finance"), &json!("server")));
    assert_eq!([without.get("roles"), without.get("email")], [None, None]);
    world.put_client("acme", "server", json!({"service_roles": ["jobs"]})).await;
    let with_roles = claims().await;
    assert_eq!(with_roles["roles"], json!(["jobs", "reader"]));
    assert_eq!(with_roles["aud"], json!(["server", "app"]));
    world.put_client("acme", "server", json!({"admin_role": "sys:tenant-auditor"})).await;
    assert_eq!(claims().await["aud"], "server", "its audience could administer");

    let (admin, path) = (world.admin().await, "/v1/admin/tenants/acme/clients/server");
    for patch in [json!({"service_roles": ["SYS:admin"]}), json!({"default_scopes": ["profile:read"]})] {
        assert_eq!(world.ask("PUT", path, &admin, patch).await.status, 422);
    }
    let deleted = world.ask("DELETE", "/v1/admin/tenants/acme/groups/jobs", &admin, Value::Null).await;
    assert!(deleted.text().contains("group_in_use"), "{}", deleted.text());
    world.end().await;
}

#[tokio::test]
async fn the_keycloak_profile_changes_the_form_of_tokens_and_not_their_kind() {
    let world = World::with_apps().await;
    world.put_client("acme", "app", json!({"keycloak_profile": true})).await;
    let cookie = world.log_in_browser(ANN).await;
    let answer = world.redeem(&world.auth_code(&cookie, &ASK).await, &[]).await.json();
    let [access, id, refresh] =
        ["access_token", "id_token", "refresh_token"].map(|name| text_of(&answer, name));
    assert_eq!(part(&access, 0)["typ"], "JWT");
    assert_eq!(
        [&access, &id, &refresh].map(|token| payload(token)["typ"].clone()),
        ["Bearer", "ID", "Refresh"]
    );
    let [issued, expiry] = ["iat", "exp"].map(|name| payload(&refresh)[name].as_i64().unwrap());
    assert!((expiry - issued - answer["refresh_expires_in"].as_i64().unwrap()).abs() <= 1);

    assert_eq!(world.get("/userinfo", &access).await.status, 200);
    for other in [&id, &refresh] {
        assert_eq!(world.get("/userinfo", other).await.status, 401);
    }
    for (hint, is_refused) in [(&id, false), (&access, true)] {
        let sent =
            crate::oauth::sent(&world.authorize(&cookie, &with(&ASK, &[("id_token_hint", hint)])).await);
        assert_eq!(crate::oauth::value(&sent, "error").is_some(), is_refused);
    }
    let form = [("grant_type", "refresh_token"), ("client_id", "app"), ("refresh_token", &refresh)];
    assert_eq!(world.form("/oauth2/token", &[], &form).await.status, 200);
    world.end().await;
}

#[tokio::test]
async fn only_the_keycloak_profile_gives_a_service_a_username() {
    let world = World::with_apps().await;
    let header = basic("server", &world.secret("acme", "server").await);
    let (name, claims) = ("service-account-server", json!({"preferred_username": "username"}));
    for (patch, expected) in [
        (json!({"keycloak_profile": true}), json!([null, null, "server"])),
        (json!({"claims": claims}), json!([name, name, "server"])),
        (json!({"keycloak_profile": false}), json!([null, null, null])),
    ] {
        world.put_client("acme", "server", patch).await;
        let token = text_of(&service_token(&world, &header, &[]).await.json(), "access_token");
        let state = introspect(&world, &header, &token).await;
        assert_eq!(json!([payload(&token)["preferred_username"], state["username"], state["azp"]]), expected);
    }
    world.end().await;
}

#[tokio::test]
async fn only_the_keycloak_profile_lets_a_service_ask_for_openid() {
    let world = World::with_apps().await;
    let header = basic("server", &world.secret("acme", "server").await);
    let scope = [("scope", "openid profile")];
    assert_eq!(oauth_error(&service_token(&world, &header, &scope).await), (400, "invalid_scope".to_owned()));
    world.put_client("acme", "server", json!({"keycloak_profile": true})).await;
    let answer = service_token(&world, &header, &scope).await.json();
    assert_eq!((&answer["scope"], answer.get("id_token")), (&json!("profile"), None));
    assert_eq!(introspect(&world, &header, &text_of(&answer, "access_token")).await["active"], true);
    world.end().await;
}
