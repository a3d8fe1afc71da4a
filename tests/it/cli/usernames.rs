//! Commands take a username where they take a user.

use serde_json::json;

use super::import::{ran_with, serve};
use crate::world::World;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_command_finds_a_user_by_username() {
    let world = World::new().await;
    let bearer = world.admin().await;
    let users = json!([
        {"email": "ann@example.com"},
        {"username": "Équipe"},
        {"username": "bob@old.example"},
        {"username": "ann@example.com"},
        {"email": "eve@example.com", "username": "boss@example.com"},
    ]);
    let body = json!({"tenant_id": "acme", "users": users});
    let imported = world.ask("POST", "/v1/admin/users/import", &bearer, body).await.json();
    assert_eq!(imported["created"], 5, "{imported}");
    assert_eq!(world.sql("UPDATE users SET directory = 'corp' WHERE username = 'ann'").await, 1);

    let (url, _) = serve(world.router.clone(), &[]).await;
    let directory = tempfile::tempdir().unwrap();
    let env = [("HELLOJOHN_BEARER", bearer.as_str())];
    for (name, line) in [("ANN", 0), ("équipe", 1), ("bob@old.example", 2), ("ann@example.com", 0)] {
        let command = format!("hellojohn users reset-mfa {name} --tenant acme --output json");
        let run = ran_with(&url, directory.path(), &command, &env).await;
        assert_eq!(run.code, 0, "{name}: {}", run.err);
        assert_eq!(run.json()["user_id"], imported["results"][line]["id"], "{name}");
    }
    for (name, tenant, code) in [
        ("équipe", "acme", 0),
        ("equipe", "acme", 1),
        ("équipe", "local", 1),
        ("boss@example.com", "acme", 1),
    ] {
        let command = format!("hellojohn users sessions {name} --tenant {tenant}");
        let run = ran_with(&url, directory.path(), &command, &env).await;
        assert_eq!(run.code, code, "{name} in {tenant}: {}", run.err);
    }
    world.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_username_gives_no_role_to_an_account_that_a_stranger_may_have_registered() {
    let world = World::new().await;
    let bearer = world.admin().await;
    // The first login gives the account its username.
    world.session("acme", "eve@example.com").await;
    let id = world.id_of("eve@example.com").await;
    let shown = world.on_user("GET", &id, "").await.json();
    let (url, _) = serve(world.router.clone(), &[]).await;
    let (directory, env) = (tempfile::tempdir().unwrap(), [("HELLOJOHN_BEARER", bearer.as_str())]);
    for (name, is_added) in [(shown["user"]["username"].as_str().unwrap(), false), (id.as_str(), true)] {
        let command = format!("hellojohn users roles {name} --add editor --tenant acme");
        let run = ran_with(&url, directory.path(), &command, &env).await;
        assert_eq!(run.code == 0, is_added, "{name}: {}", run.err);
        assert_eq!(run.err.contains("is not confirmed"), !is_added, "{name}: {}", run.err);
    }
    world.end().await;
}
