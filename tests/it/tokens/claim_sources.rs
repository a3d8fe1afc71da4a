//! Claims that tell rights under the names that applications expect.

use serde_json::json;

use crate::oauth::basic;
use crate::world::{PASSWORD, TokenPair, World, payload, text_of};

/// A client replaces the claims of a scope, for itself alone.
#[tokio::test]
async fn scopes_and_clients_name_the_claims_that_tell_rights() {
    let world = World::with_apps().await;
    world.wait_for_newest_format().await;
    let admin = world.admin().await;
    let scopes = json!([
        {"name": "groups", "claim_sources": {"groups": "roles", "may": "permissions"}},
        {"name": "minio", "claim_sources": {"policy": "custom.policy", "quota": "custom.quota"}},
    ]);
    world.add_scopes("acme", scopes).await;
    world.put_client("acme", "web", json!({"scopes": ["openid", "groups", "minio"]})).await;
    let own = json!({"scopes": ["openid", "groups"], "claim_sources": {"groups": {"teams": "roles"}}});
    world.put_client("acme", "server", own).await;
    world.put_client("acme", "server", json!({"grant_types": null})).await;
    let id = world.session("acme", "ann@example.com").await.claims().sub;
    for (path, name) in [(format!("users/{id}/roles"), "admins"), ("roles/admins/perms".to_owned(), "all")] {
        let path = format!("/v1/admin/rbac/{path}?tenant_id=acme");
        assert_eq!(world.ask("POST", &path, &admin, json!({"add": [name]})).await.status, 200);
    }
    world.sql("UPDATE users SET custom = '{\"policy\": [\"consoleAdmin\"], \"quota\": null}'").await;
    let header = basic("server", &world.secret("acme", "server").await);
    for (client, rights) in [
        ("web", json!({"groups": ["admins"], "may": ["all"], "policy": ["consoleAdmin"]})),
        ("server", json!({"teams": ["admins"]})),
    ] {
        let body = json!({"tenant_id": "acme", "client_id": client, "email": "ann@example.com", "password": PASSWORD});
        let answer = world.post("/v1/auth/login", &body).await;
        let tokens = TokenPair::of(&answer);
        assert_eq!(tokens.rights(), rights);
        let mut told = vec![payload(&text_of(&answer.json(), "id_token"))];
        told.push(world.get("/userinfo", &tokens.access).await.json());
        let refreshed = TokenPair::of(&world.refresh(&tokens.refresh).await);
        assert_eq!(refreshed.rights(), rights);
        if client == "server" {
            let form = [("token", refreshed.access.as_str())];
            told.push(world.form("/oauth2/introspect", &[("authorization", &header)], &form).await.json());
        }
        for told in told {
            for (claim, value) in rights.as_object().unwrap() {
                assert_eq!(told[claim], *value, "{client}: {told}");
            }
            assert_eq!(told.get("quota"), None, "{told}");
        }
    }
    // What is too long for a token is left out, and the person still gets in.
    world.sql("UPDATE users SET custom = jsonb_build_object('policy', repeat('x', 9000))").await;
    assert_eq!(world.login("acme", "ann@example.com").await.rights().get("policy"), None);
    world.end().await;
}
