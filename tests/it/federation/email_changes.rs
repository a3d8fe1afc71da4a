//! When an account follows a new email address at its provider.

use serde_json::json;

use super::{START, person};
use crate::harness::stand_ins::identity_provider::FakeProvider;
use crate::sources::scim::Source;
use crate::world::World;

const WORK: &str = "ann.lee@example.com";

/// The only account's email address after a login with this one.
async fn email_after_login(world: &World, provider: &FakeProvider, email: &str) -> String {
    person(provider, &json!({"email": email}));
    Box::pin(world.visitor().through(provider, START)).await;
    let mut connection = world.db.connection().await;
    let mut emails: Vec<String> =
        sqlx::query_scalar("SELECT email FROM users").fetch_all(&mut connection).await.unwrap();
    assert_eq!(emails.len(), 1, "{emails:?}");
    emails.remove(0)
}

#[tokio::test]
async fn a_public_provider_moves_no_email_address_that_a_company_manages() {
    let (world, provider) = World::with_provider().await;
    for email in ["ann@example.com", WORK] {
        assert_eq!(email_after_login(&world, &provider, email).await, email);
    }
    let go_private = async || email_after_login(&world, &provider, "ann@private.example").await;
    world.set(json!({"selfEmailChange": false})).await;
    assert_eq!(go_private().await, WORK);
    world.set(json!({"selfEmailChange": true})).await;

    let company = FakeProvider::start(world.clock.clone()).await;
    world
        .put_provider("sso", &company, json!({"trustedEmailDomains": ["example.com"], "ssoOnly": true}))
        .await;
    assert_eq!(go_private().await, WORK);
    world.set(json!({"socialProviders": {"sso": null}})).await;

    let source = Source::new(&world, "acme", "hr").await;
    source.set(json!({"domains": ["example.com"], "linkByEmail": true})).await;
    source.create("Users", json!({"userName": WORK})).await;
    assert_eq!(go_private().await, WORK);
    world.end().await;
}

#[tokio::test]
async fn the_provider_of_an_organization_renames_no_member_of_another() {
    let world = World::with_apps().await;
    let (globex, provider) =
        (world.add_globex_for_sources().await, FakeProvider::start(world.clock.clone()).await);
    let own = json!({"organization": globex, "trustedEmailDomains": ["example.com"]});
    world.put_provider("corp", &provider, own).await;
    for email in ["ann@example.com", WORK] {
        assert_eq!(email_after_login(&world, &provider, email).await, email);
    }
    world.add_organization_named("initech").await;
    world.give_membership("initech", &world.id_of(WORK).await, "owner").await;
    assert_eq!(email_after_login(&world, &provider, "alias@example.com").await, WORK);
    world.end().await;
}
