//! The preview of what an application receives about a user.

use serde_json::{Value, json};

use crate::oauth::{ASK, with};
use crate::world::{World, payload, text_of};

impl World {
    pub(crate) async fn preview(&self, user: &str, query: &str) -> Value {
        let answer =
            self.get(&format!("/v1/admin/users/{user}/claims?tenant_id=acme&{query}"), &self.root()).await;
        assert_eq!(answer.status, 200, "{}", answer.text());
        answer.json()
    }
}

/// Without the claims that differ from one login to the next.
fn lasting(mut claims: Value) -> Value {
    let passing = ["jti", "sid", "at_hash", "iat", "nbf", "exp", "auth_time"];
    claims.as_object_mut().unwrap().retain(|name, _| !passing.contains(&name.as_str()));
    claims
}

#[tokio::test]
async fn the_preview_has_the_claims_of_the_requested_organization() {
    let world = World::with_apps().await;
    world.set(json!({"organizations": {}})).await;
    world.put_client("acme", "app", json!({"organizations": "required"})).await;
    let id = world.make_user("ann@example.com", true).await;
    for name in ["globex", "hooli", "initech"] {
        world.at_organizations("POST", "", json!({"name": name})).await;
    }
    for name in ["globex", "hooli"] {
        world.at_organizations("PUT", &format!("/{name}/members/{id}"), json!({})).await;
    }
    for name in ["globex", "hooli"] {
        let preview = world.preview(&id, &format!("client_id=app&organization={name}")).await;
        assert_eq!(preview["access_token"]["org_name"], name, "{preview}");
    }
    let foreign = world.preview(&id, "client_id=app&organization=initech").await;
    assert_eq!((&foreign["allowed"], &foreign["access_token"]), (&json!(false), &Value::Null));
    world.end().await;
}

#[tokio::test]
async fn the_preview_has_the_claims_of_a_real_login() {
    let world = World::with_apps().await;
    let claims = json!({"email": "email", "department": "custom.department", "level": "by_role:staff=Editor",
        "teams": "roles", "may": "permissions"});
    world.put_client("acme", "app", json!({"claims": claims, "default_audiences": ["server"]})).await;
    let cookie = world.log_in_browser("ann@example.com").await;
    let id = world.tokens_for_app(&cookie).await.claims().sub;
    world.change_role(&world.root(), &id, json!({"add": ["staff"]})).await;
    world.sql(r#"UPDATE users SET given_name = 'Ann', custom = '{"department": "Sales"}'"#).await;
    for keycloak_profile in [false, true] {
        world.put_client("acme", "app", json!({"keycloak_profile": keycloak_profile})).await;
        let code = world.auth_code(&cookie, &with(&ASK, &[("scope", "openid profile email")])).await;
        let tokens = world.redeem(&code, &[]).await.json();
        let access = text_of(&tokens, "access_token");
        let families = world.count("SELECT count(*) FROM token_families").await;
        let preview = world.preview(&id, "client_id=app&scope=openid+profile+email").await;
        assert_eq!(world.count("SELECT count(*) FROM token_families").await, families);
        for (part, real) in [
            ("access_token", payload(&access)),
            ("id_token", payload(&text_of(&tokens, "id_token"))),
            ("userinfo", world.get("/userinfo", &access).await.json()),
        ] {
            assert!(real["department"] == "Sales" && real["level"] == "Editor", "{real}");
            assert_eq!(lasting(preview[part].clone()), lasting(real), "{part}");
        }
    }
    assert!(world.preview(&id, "client_id=app&scope=email").await["id_token"].is_null());
    assert_eq!(world.preview(&id, "client_id=app&scope=absent").await["reason"], "invalid_scope");

    world.put_client("acme", "app", json!({"two_factor_roles": ["staff"]})).await;
    assert_eq!(world.preview(&id, "client_id=app").await["access_token"]["amr"], json!(["pwd", "mfa"]));
    world.put_client("acme", "app", json!({"access": {"allow": ["finance"]}})).await;
    let refused = world.preview(&id, "client_id=app").await;
    assert!(refused["reason"] == "not_allowed" && refused["access_token"].is_null(), "{refused}");
    world.end().await;
}
