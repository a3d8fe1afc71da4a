//! What users of the systems that hellojohn replaces send.

use axum::http::HeaderValue;
use serde_json::{Value, json};

use crate::world::{PASSWORD, TokenPair, World, call};

#[tokio::test]
async fn without_tenant_id_the_tenant_is_that_of_the_client_else_of_the_token() {
    let world = World::new().await;
    let admin = world.admin().await;
    world.put_client("acme", "only-here", json!({"scopes": ["openid"]})).await;
    let ann = world.session("acme", "ann@example.com").await.claims().sub;
    let login = |client: &str| json!({"client_id": client, "email": "ann@example.com", "password": PASSWORD});
    assert_eq!(TokenPair::of(&world.post("/v1/auth/login", &login("only-here")).await).claims().tid, "acme");
    assert_eq!(world.post("/v1/auth/login", &login("web")).await.status, 422, "two tenants have it");
    for path in ["/v1/auth/forgot", "/v1/auth/verify-email/start"] {
        let asked = json!({"client_id": "only-here", "email": "ann@example.com"});
        assert_eq!(world.post(path, &asked).await.status, 202, "{path}");
    }
    let own =
        world.ask("POST", "/v1/admin/rbac/roles/editor/perms", &admin, json!({"add": ["posts:write"]})).await;
    assert_eq!(own.status, 200, "{}", own.text());
    assert_eq!(world.count("SELECT count(*) FROM role_permissions WHERE tenant = 'local'").await, 1);

    let client = world.get("/v1/admin/tenants/acme/clients/only-here", &admin).await.json();
    let uuid = client["id"].as_str().unwrap();
    let bob = world.session("acme", "bob@example.com").await.claims().sub;
    for user in [&ann, &bob] {
        let consent = json!({"user_id": user, "client_id": uuid, "scopes": ["openid"]});
        let made = world.ask("POST", "/v1/admin/consents/upsert", &admin, consent).await;
        assert_eq!(made.json()["consent"]["client_id"], "only-here", "{}", made.text());
    }
    let revoke = json!({"user_id": bob, "client_id": "only-here"});
    assert_eq!(world.ask("POST", "/v1/admin/consents/revoke", &admin, revoke).await.status, 204);
    for (query, count) in [
        (format!("client_id={uuid}"), 2),
        ("client_id=only-here&active_only=true".to_owned(), 1),
        (format!("tenant_id=acme&user_id={bob}"), 1),
        (format!("tenant_id=acme&user_id={bob}&active_only=true"), 0),
        (format!("tenant_id=acme&user_id={ann}&client_id=web"), 0),
    ] {
        let listed = world.get(&format!("/v1/admin/consents?{query}"), &admin).await;
        assert_eq!(
            listed.json()["items"].as_array().map(Vec::len),
            Some(count),
            "{query}: {}",
            listed.text()
        );
    }
    world.end().await;
}

#[tokio::test]
async fn a_standard_scope_without_claims_keeps_its_standard_ones() {
    let world = World::new().await;
    let admin = world.admin().await;
    let scopes =
        json!({"scopes": [{"name": "email", "description": "Mail"}, {"name": "profile", "claims": []}]});
    let put = world.ask("PUT", "/v1/admin/tenants/acme/scopes?mode=merge", &admin, scopes).await.json();
    let claims = |name: &str| {
        put["scopes"].as_array().unwrap().iter().find(|scope| scope["name"] == name).unwrap()["claims"]
            .clone()
    };
    assert_eq!((claims("email"), claims("profile")), (json!(["email", "email_verified"]), json!([])));
    world.end().await;
}

#[tokio::test]
async fn a_public_client_revokes_without_its_name_and_a_logout_needs_no_body() {
    let world = World::new().await;
    let tokens = world.session("acme", "ann@example.com").await;
    let mut revoke = call("POST", "/oauth2/revoke", None, &format!("token={}", tokens.refresh));
    revoke
        .headers_mut()
        .insert("content-type", HeaderValue::from_static("application/x-www-form-urlencoded"));
    assert_eq!(world.send(revoke).await.status, 200);
    assert_eq!(world.refresh(&tokens.refresh).await.status, 401);
    for (origin, status) in [("http://localhost:8080", 204), ("https://evil.example", 403)] {
        let mut logout = call("POST", "/v1/session/logout", None, "");
        logout.headers_mut().remove("content-type");
        logout.headers_mut().insert("origin", HeaderValue::from_static(origin));
        assert_eq!(world.send(logout).await.status, status, "{origin}");
    }
    world.end().await;
}

#[tokio::test]
async fn old_paths_and_api_keys_are_told_the_present_way() {
    let world = World::new().await;
    for (path, status, way) in [
        ("/api/v1/auth/login", 404, "without /api"),
        ("/v1/admin/clients", 404, "/v1/admin/tenants/{slug}/clients"),
        ("/v1/admin/scopes/email", 404, "/v1/admin/tenants/{slug}/scopes"),
        ("/v1/admin/tenants", 401, "Authorization: Bearer"),
    ] {
        let mut request = call("GET", path, None, "");
        request.headers_mut().insert("x-admin-api-key", HeaderValue::from_static("planted"));
        let answer = world.send(request).await;
        let detail =
            answer.json().get("detail").and_then(Value::as_str).is_some_and(|detail| detail.contains(way));
        assert!(answer.status == status && detail, "{path}: {}", answer.text());
    }
    world.end().await;
}
