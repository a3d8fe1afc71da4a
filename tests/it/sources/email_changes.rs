//! What follows when a SCIM source changes an email address.

use serde_json::json;

use crate::access::ADA;
use crate::sources::scim::Source;
use crate::world::mailing::Mailing;
use crate::world::{World, text_of};

const ALIAS: &str = "alias@company.example";

async fn rename(source: &Source<'_>, id: &str, email: &str) {
    source
        .patch(&format!("Users/{id}"), json!([{"op": "replace", "path": "userName", "value": email}]))
        .await;
}

async fn email_of(world: &World, id: &str) -> String {
    text_of(&world.on_user("GET", id, "").await.json()["user"], "email")
}

#[tokio::test]
async fn the_scim_source_of_an_organization_renames_no_member_of_another_and_tells_its_own() {
    let mailing = Mailing::new().await;
    let world = &mailing.world;
    let (globex, source) = (world.add_globex_for_sources().await, Source::new(world, "acme", "hr").await);
    source.set(json!({"organization": globex, "domains": ["company.example"], "linkByEmail": true})).await;
    let consultant = world.make_user(ADA, true).await;
    world.add_organization_named("initech").await;
    world.give_membership("initech", &consultant, "owner").await;
    assert_eq!(source.create("Users", json!({"userName": ADA})).await, consultant);
    rename(&source, &consultant, ALIAS).await;
    assert_eq!(email_of(world, &consultant).await, ADA);
    assert!(!Box::pin(mailing.reset_by_mail(ALIAS)).await);

    let bob = source.create("Users", json!({"userName": "bob@company.example"})).await;
    let notice = Box::pin(mailing.mail_after(rename(&source, &bob, "rob@company.example"))).await.1.unwrap();
    assert_eq!(email_of(world, &bob).await, "rob@company.example");
    assert!(notice.to.len() == 1 && notice.to[0].contains("bob@company.example"), "{:?}", notice.to);
    assert!(notice.header("Subject").contains("Your email address"), "{}", notice.data);
    mailing.end().await;
}

#[tokio::test]
async fn an_email_address_that_scim_has_replaced_still_finds_the_audit_rows() {
    let world = World::new().await;
    let source = Source::new(&world, "acme", "hr").await;
    let id = source.create("Users", json!({"userName": ADA})).await;
    rename(&source, &id, ALIAS).await;
    assert_eq!(email_of(&world, &id).await, ALIAS);
    for email in [ADA, ALIAS] {
        let rows = world.get(&format!("/v1/admin/audit?tenant_id=acme&user={email}"), &world.root()).await;
        assert!(rows.status == 200 && rows.text().contains(&id), "{email}: {}", rows.text());
    }
    world.end().await;
}
