//! The accounts that organizations have created.

use serde_json::{Value, json};

use crate::access::ADA;
use crate::cli::import::{ran_with, serve};
use crate::login::ANN;
use crate::oauth::ASK;
use crate::world::{PASSWORD, World, text_of};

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
    for (option, origin) in [("", "unknown"), (" --to organization", "organization")] {
        let command = format!("hellojohn users origin --tenant acme {ANN}{option}");
        let done = ran_with(&url, directory.path(), &command, &env).await;
        assert!(done.code == 0 && done.out.contains(origin), "{} {}", done.out, done.err);
    }
    assert!(emails_with_origin(&world, "unknown").await.is_empty());
    assert_eq!(emails_with_origin(&world, "organization").await, [ANN]);
    world.end().await;
}

async fn exclude_at(world: &World, client: &str, excludes: bool) {
    let path = format!("/v1/admin/tenants/acme/clients/{client}");
    let put =
        world.ask("PUT", &path, &world.root(), json!({"exclude_organization_accounts": excludes})).await;
    assert_eq!(put.status, 200, "{}", put.text());
}

#[tokio::test]
async fn an_internal_application_refuses_only_the_accounts_of_organizations() {
    let world = World::with_apps().await;
    let (ann, ada) = (world.make_user(ANN, true).await, world.make_user(ADA, true).await);
    world.make_user("bob@example.com", true).await;
    set_origin(&world, &ann, "organization").await;
    set_origin(&world, &ada, "unknown").await;
    world.put_client("acme", "app", json!({"client_uri": "https://vpn.example"})).await;
    let allowed = async || {
        let page = world.get("/v1/admin/tenants/acme/clients/app/users", &world.root()).await;
        (page.json()["total"].as_u64().unwrap(), page.text().contains(ANN))
    };
    let mut browser = world.visitor();
    browser.sit(ANN).await;
    assert_eq!(allowed().await, (3, true), "a stored rule keeps its meaning");
    assert!(browser.open("/account?tenant_id=acme").await.text().contains("vpn.example"));

    exclude_at(&world, "app", true).await;
    assert_eq!(allowed().await, (2, false));
    assert!(!browser.open("/account?tenant_id=acme").await.text().contains("vpn.example"));
    browser.open_login(&ASK).await.shows(403, ANN);
    assert_eq!(
        world.count("SELECT count(*) FROM audit_events WHERE reason = 'organization_account'").await,
        1
    );
    let why =
        world.get(&format!("/v1/admin/users/{ann}/access?tenant_id=acme&client_id=app"), &world.root()).await;
    assert_eq!(why.json()["reason"], "organization_account");
    drop(browser);
    world.end().await;
}

#[tokio::test]
async fn the_tokens_of_an_excluded_account_stay_ended() {
    let world = World::with_apps().await;
    let ann = world.make_user(ANN, true).await;
    exclude_at(&world, "web", true).await;
    let first = world.login("acme", ANN).await;
    set_origin(&world, &ann, "organization").await;
    assert_eq!(world.try_login("acme", ANN, PASSWORD).await.refusal(), (403, "access_denied".to_owned()));
    set_origin(&world, &ann, "tenant").await;
    assert!(world.refresh(&first.refresh).await.status.is_client_error());

    exclude_at(&world, "web", false).await;
    set_origin(&world, &ann, "organization").await;
    let second = world.login("acme", ANN).await;
    exclude_at(&world, "web", true).await;
    exclude_at(&world, "web", false).await;
    assert!(world.refresh(&second.refresh).await.status.is_client_error());
    world.end().await;
}
