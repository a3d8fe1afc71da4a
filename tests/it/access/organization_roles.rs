//! The roles that a source maps in an organization count and end like those that it maps in the tenant.

use serde_json::{Value, json};

use super::ADA;
use super::company::IN_FINANCE;
use crate::api::scim::Source;
use crate::world::mailing::Mailing;
use crate::world::{World, payload};

const BOB: &str = "bob@company.example";

async fn roles_by_password(world: &World, email: &str) -> Value {
    payload(&world.login("acme", email).await.access)["org_roles"].clone()
}

#[tokio::test]
async fn a_role_from_a_provider_counts_in_its_sessions_and_ends_with_link_and_provider() {
    let (mailing, company) = Box::pin(Mailing::with_company(&[])).await;
    let world = &mailing.world;
    let globex = world.add_globex_for_sources().await;
    let own = json!({"organization": globex, "saml": {"groupRoles": {"Finance": "owner"}}});
    world.set(json!({"socialProviders": {"corp": own}})).await;
    for client in ["web", "app"] {
        world.put_client("acme", client, json!({"organizations": "optional", "first_party": true})).await;
    }
    let (ada, bob) = (world.make_user(ADA, true).await, world.make_user(BOB, true).await);
    let log_in = async |email: &str| {
        let mut browser = Box::pin(company.log_in(world, email, &[IN_FINANCE])).await;
        payload(&browser.tokens(world).await.access)["org_roles"].clone()
    };
    assert_eq!(log_in(ADA).await, json!(["member", "owner"]));
    assert_eq!(roles_by_password(world, ADA).await, json!(["member"]));
    let by_password = world.login("acme", ADA).await.access;
    assert_eq!(world.get("/v1/me/organizations/globex/members", &by_password).await.status, 403);

    // As version 0.3 stores it. It counts everywhere until the provider maps it again.
    world.sql("UPDATE organization_members SET role_sources = NULL").await;
    assert_eq!(roles_by_password(world, ADA).await, json!(["member", "owner"]));
    log_in(ADA).await;
    assert_eq!(roles_by_password(world, ADA).await, json!(["member"]));

    // A role that was given by hand stays so, also if the provider maps it.
    world.give_membership("globex", &bob, "owner").await;
    log_in(BOB).await;
    assert_eq!(roles_by_password(world, BOB).await, json!(["owner"]));

    log_in("cy@company.example").await;
    assert_eq!(world.stored_member_roles().await, ["member owner", "member owner", "owner"]);
    world.remove_links(&ada, "provider").await;
    assert_eq!(world.stored_member_roles().await, ["member", "member owner", "owner"]);
    world.put_client("acme", "app", json!({"providers": ["password"]})).await;
    world.set(json!({"socialProviders": {"corp": null}})).await;
    assert_eq!(world.stored_member_roles().await, ["member", "member", "owner"]);
    mailing.end().await;
}

#[tokio::test]
async fn a_role_from_scim_counts_in_every_session_and_ends_with_link_and_source() {
    let world = World::new().await;
    let (globex, source) = (world.add_globex_for_sources().await, Source::new(&world, "acme", "hr").await);
    let own = json!({"organization": globex, "domains": ["company.example"], "linkByEmail": true,
        "groupRoles": {"Finance": "billing"}});
    source.set(own).await;
    world.put_client("acme", "web", json!({"organizations": "optional"})).await;
    world.make_user(ADA, true).await;
    let ada = source.create("Users", json!({"userName": ADA})).await;
    let bob = source.create("Users", json!({"userName": BOB})).await;
    source
        .create("Groups", json!({"displayName": "Finance", "members": [{"value": ada}, {"value": bob}]}))
        .await;
    assert_eq!(roles_by_password(&world, ADA).await, json!(["billing", "member"]));
    world.remove_links(&bob, "scim").await;
    assert_eq!(world.stored_member_roles().await, ["billing member", "member"]);
    world.set(json!({"scimSources": {"hr": null}})).await;
    assert_eq!(world.stored_member_roles().await, ["member", "member"]);
    assert_eq!(roles_by_password(&world, ADA).await, json!(["member"]));
    world.end().await;
}
