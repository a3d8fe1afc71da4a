//! The accounts that organizations have created.

use serde_json::{Value, json};

use super::ADA;
use crate::cli::import::{ran_with, serve};
use crate::login::ANN;
use crate::world::{World, text_of};

async fn set_origin(world: &World, id: &str, origin: &str) {
    let path = format!("/v1/admin/users/{id}?tenant_id=acme");
    let edited = world.ask("PATCH", &path, &world.root(), json!({"origin": origin})).await;
    assert_eq!(edited.json()["user"]["origin"], origin, "{}", edited.text());
}

async fn emails_with_origin(world: &World, origin: &str) -> Vec<String> {
    let found = world.get(&format!("/v1/admin/users?tenant_id=acme&origin={origin}"), &world.root()).await;
    let page: Value = found.json();
    page["items"].as_array().unwrap().iter().map(|user| text_of(user, "email")).collect()
}

#[tokio::test]
async fn older_members_are_listed_until_their_origin_is_corrected() {
    let world = World::new().await;
    world.add_globex_for_sources().await;
    let (ann, ada) = (world.make_user(ANN, true).await, world.make_user(ADA, true).await);
    world.give_membership("globex", &ann, "member").await;
    assert_eq!(emails_with_origin(&world, "tenant").await, [ADA, ANN]);
    // As an older node leaves it.
    world.sql("UPDATE users SET account_origin = DEFAULT").await;
    assert_eq!(emails_with_origin(&world, "unknown").await, [ADA, ANN]);
    for filter in ["unknown_member", "unknown_member&quick=true"] {
        assert_eq!(emails_with_origin(&world, filter).await, [ANN]);
    }
    assert_eq!(world.get("/v1/admin/users?tenant_id=acme&origin=other", &world.root()).await.status, 400);

    set_origin(&world, &ada, "tenant").await;
    let (bearer, (url, _)) = (world.admin().await, serve(world.router.clone(), &[]).await);
    let (directory, env) = (tempfile::tempdir().unwrap(), [("HELLOJOHN_BEARER", bearer.as_str())]);
    for (option, origin) in [("", "unknown"), (" --set organization", "organization")] {
        let command = format!("hellojohn users origin --tenant acme {ANN}{option}");
        let done = ran_with(&url, directory.path(), &command, &env).await;
        assert!(done.code == 0 && done.out.contains(origin), "{} {}", done.out, done.err);
    }
    assert!(emails_with_origin(&world, "unknown").await.is_empty());
    assert_eq!(emails_with_origin(&world, "organization").await, [ANN]);
    world.end().await;
}
