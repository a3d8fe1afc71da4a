//! The names by which applications know people.

use serde_json::{Value, json};

use crate::oauth::basic;
use crate::world::{PASSWORD, TokenPair, World, payload, text_of};

impl World {
    /// Lets applications of `acme` hear usernames.
    pub(crate) async fn tell_usernames(&self) {
        self.wait_for_newest_format().await;
        self.put_tenant("acme", json!({"settings": {"clientDefaults": "compatible"}})).await;
    }

    /// What an application is told at a login of this person: in the ID token, at userinfo.
    async fn told(&self, email: &str) -> [Value; 2] {
        let answer = self.try_login("acme", email, PASSWORD).await;
        let access = TokenPair::of(&answer).access;
        [payload(&text_of(&answer.json(), "id_token")), self.get("/userinfo", &access).await.json()]
    }

    async fn username(&self, email: &str) -> String {
        let [id_token, userinfo] = self.told(email).await;
        let name = text_of(&userinfo, "preferred_username");
        for told in [&id_token["preferred_username"], &id_token["nickname"], &userinfo["nickname"]] {
            assert_eq!(*told, json!(name), "{id_token} {userinfo}");
        }
        name
    }
}

/// An application that knew people by their address and prefers a username would give them new, empty accounts.
#[tokio::test]
async fn tenants_with_the_defaults_of_the_first_release_tell_no_usernames() {
    let world = World::new().await;
    world.register("acme", "ann@example.com").await;
    for told in world.told("ann@example.com").await {
        assert_eq!((told.get("preferred_username"), told.get("nickname")), (None, None), "{told}");
    }
    world.end().await;
}

/// Whoever registers chooses the part before the `@`, so it is nobody's name as it stands.
#[tokio::test]
async fn a_stranger_never_gets_the_name_of_somebody_whom_an_administrator_made() {
    let world = World::new().await;
    world.tell_usernames().await;
    let admin = world.admin().await;
    world.register("acme", "ann@evil.example").await;
    let stranger = world.username("ann@evil.example").await;
    assert!(stranger.starts_with("ann-") && stranger.len() == 8, "{stranger}");
    let made = json!({"tenant_id": "acme", "email": "Ann@corp.example", "password": PASSWORD});
    let made = world.ask("POST", "/v1/admin/users", &admin, made).await.json();
    assert_eq!(made["user"]["username"], "ann");
    assert_eq!(world.username("ann@corp.example").await, "ann");
    // The name is taken, for good.
    let id = text_of(&made["user"], "id");
    let gone =
        world.ask("DELETE", &format!("/v1/admin/users/{id}?tenant_id=acme"), &admin, Value::Null).await;
    assert_eq!(gone.status, 204);
    let again = json!({"tenant_id": "acme", "email": "ann@corp.example"});
    let again = world.ask("POST", "/v1/admin/users", &admin, again).await.json();
    assert!(text_of(&again["user"], "username").starts_with("ann-"), "{again}");
    // Nobody logs in with it.
    assert_eq!(world.try_login("acme", &stranger, PASSWORD).await.status, 401);
    // It stays when the address changes, and administrators find people by it.
    world.sql("UPDATE users SET email = 'x@example.com', email_key = 'x@example.com' WHERE email = 'ann@evil.example'").await;
    assert_eq!(world.username("x@example.com").await, stranger);
    for (text, found) in [(&*stranger, 1), (&stranger.to_uppercase(), 1), (&stranger[..7], 0)] {
        for limit in [1, 2] {
            let path = format!("/v1/admin/users?tenant_id=acme&limit={limit}&q={text}");
            let page = world.get(&path, &admin).await.json();
            assert_eq!(page["items"].as_array().unwrap().len(), found, "{text}: {page}");
            assert_eq!(page["next_cursor"], Value::Null);
        }
    }
    world.end().await;
}

#[tokio::test]
async fn imported_people_have_their_names_before_they_log_in() {
    let world = World::new().await;
    let admin = world.admin().await;
    let users = json!([{"email": "ann@a.example"}, {"email": "ann@b.example"}, {"email": "bob@a.example"}]);
    let body = json!({"tenant_id": "acme", "users": users});
    assert_eq!(world.ask("POST", "/v1/admin/users/import", &admin, body).await.status, 200);
    let page = world.get("/v1/admin/users?tenant_id=acme", &admin).await.json();
    let names: Vec<String> =
        page["items"].as_array().unwrap().iter().map(|user| text_of(user, "username")).collect();
    assert!(names[0] == "ann" && names[1].starts_with("ann-") && names[2] == "bob", "{names:?}");
    world.end().await;
}

/// Nodes of the first release make accounts without a username, also while the others are upgraded.
#[tokio::test]
async fn an_account_of_an_older_node_gets_its_name_at_a_refresh() {
    let world = World::new().await;
    world.tell_usernames().await;
    let tokens = world.session("acme", "ann@example.com").await;
    world.sql("UPDATE users SET username = NULL").await;
    world.sql("DELETE FROM given_usernames").await;
    let told = world.get("/userinfo", &tokens.access).await.json();
    assert_eq!(told.get("preferred_username"), None);
    let answer = world.refresh(&tokens.refresh).await;
    let name = text_of(&payload(&text_of(&answer.json(), "id_token")), "preferred_username");
    assert!(name.starts_with("ann-"), "{name}");
    assert_eq!(world.username("ann@example.com").await, name);
    // The import left a mark, by which an administrator's account is known.
    world.sql("UPDATE users SET username = NULL, import_digest = sha256('')").await;
    assert_eq!(world.username("ann@example.com").await, "ann");
    world.end().await;
}

#[tokio::test]
async fn a_tenants_own_attribute_wins() {
    let world = World::new().await;
    world.tell_usernames().await;
    world.register("acme", "ann@example.com").await;
    world.sql("UPDATE users SET custom = '{\"preferred_username\": \"alee\"}'").await;
    assert_eq!(world.username("ann@example.com").await, "alee");
    world
        .sql("UPDATE users SET custom = '{\"nickname\": \"Annie\", \"preferred_username\": \"alee\"}'")
        .await;
    for told in world.told("ann@example.com").await {
        assert_eq!((&told["preferred_username"], &told["nickname"]), (&json!("alee"), &json!("Annie")));
    }
    // A value that is no name.
    world.sql("UPDATE users SET custom = '{\"preferred_username\": [\"a\"], \"nickname\": \"\"}'").await;
    assert!(world.username("ann@example.com").await.starts_with("ann-"));
    world.end().await;
}

#[tokio::test]
async fn usernames_and_the_attribute_are_one_set_of_names() {
    let world = World::new().await;
    let root = world.root();
    let create = async |email: &str, custom: Value| {
        let body = json!({"tenant_id": "acme", "email": email, "custom": custom});
        world.ask("POST", "/v1/admin/users", &root, body).await
    };
    let rename = async |user: &Value, name: &str| {
        let path = format!("/v1/admin/users/{}?tenant_id=acme", text_of(&user["user"], "id"));
        world.ask("PATCH", &path, &root, json!({"custom": {"preferred_username": name}})).await.status
    };
    let ann = create("ann@example.com", json!({"preferred_username": "ALee"})).await.json();
    let other = create("alee@example.com", json!({})).await.json();
    assert!(text_of(&other["user"], "username").starts_with("alee-"), "{other}");
    let refused = create("eve@example.com", json!({"preferred_username": "Ann"})).await;
    assert_eq!(refused.errors(), ["custom.preferred_username: username_taken"]);
    for (user, name, status) in [(&ann, "ann", 200), (&other, "alee", 422), (&ann, "alee", 200)] {
        assert_eq!(rename(user, name).await, status, "{name}");
    }

    // The migration reserves an attribute that version 0.1 has stored.
    world.sql("UPDATE users SET custom = '{\"preferred_username\": \"Old\"}' WHERE username = 'ann'").await;
    let fill =
        include_str!("../../../src/store/additive_migrations/20261227150100_reserve_preferred_usernames.sql");
    sqlx::query(fill).bind(None::<String>).execute(&mut world.db.connection().await).await.unwrap();
    assert_eq!(rename(&other, "old").await, 422);
    world.end().await;
}

/// RFC 7662 §2.2: resource servers such as Dovecot know people by it.
#[tokio::test]
async fn introspection_tells_the_username() {
    let world = World::with_apps().await;
    world.tell_usernames().await;
    world.put_client("acme", "server", json!({"grant_types": null})).await;
    let header = basic("server", &world.secret("acme", "server").await);
    world.register("acme", "ann@example.com").await;
    let body =
        json!({"tenant_id": "acme", "client_id": "server", "email": "ann@example.com", "password": PASSWORD});
    let tokens = TokenPair::of(&world.post("/v1/auth/login", &body).await);
    let name = world.username("ann@example.com").await;
    for token in [&tokens.access, &tokens.refresh] {
        let told =
            world.form("/oauth2/introspect", &[("authorization", &header)], &[("token", token)]).await.json();
        assert_eq!((&told["active"], &told["username"]), (&json!(true), &json!(name)), "{told}");
    }
    world.end().await;
}
