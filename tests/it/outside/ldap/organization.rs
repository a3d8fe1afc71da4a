//! A directory that belongs to an organization.

use serde_json::json;

use crate::harness::directory::{DIRECTORY_PASSWORD, OpenLdap};
use crate::world::TokenPair;
use crate::world::mailing::Mailing;

#[tokio::test]
async fn the_directory_of_an_organization_gives_roles_there_only() {
    let Some(ldap) = OpenLdap::start() else { return };
    let mailing = Mailing::with_ways(json!({})).await;
    let (world, mut settings) = (&mailing.world, ldap.settings());
    settings["organization"] = json!(world.add_globex_for_sources().await);
    settings["groupRoles"] = json!({"outer": "billing"});
    settings["bySetupLink"] = json!(true);
    world.set(json!({"selfRegistration": false, "groups": {"staff": {"default": true}}})).await;
    world.set(json!({"directories": {"corp": settings}})).await;
    let log_in = async |name: &str| world.try_login("acme", name, DIRECTORY_PASSWORD).await;
    assert!(log_in("ada").await.status.is_client_error(), "a name needs its domain");
    TokenPair::of(&log_in("ada@corp.example").await);
    assert_eq!(world.stored_member_roles().await, ["billing member"]);
    assert_eq!(world.count("SELECT count(*) FROM user_roles").await, 0);
    assert_eq!(world.count("SELECT count(*) FROM users WHERE account_origin = 'organization'").await, 1);

    let watch = async |change: &str| {
        ldap.change(change);
        world.sql("DELETE FROM jobs").await;
        world.state.login_service.watch_directories().await.unwrap();
        world.stored_member_roles().await
    };
    assert_eq!(watch("dn: cn=outer,dc=corp,dc=example\nchangetype: delete\n").await, ["member"]);
    assert!(watch("dn: uid=ada,dc=corp,dc=example\nchangetype: delete\n").await.is_empty());

    world.at_organizations("PATCH", "/globex", json!({"status": "disabled"})).await;
    assert_eq!(log_in("bob@corp.example").await.refusal().1, "provider_not_allowed");
    mailing.end().await;
}

#[tokio::test]
async fn a_role_in_an_organization_ends_with_its_directory() {
    let Some(ldap) = OpenLdap::start() else { return };
    let mailing = Mailing::with_ways(json!({})).await;
    let (world, mut settings) = (&mailing.world, ldap.settings());
    settings["organization"] = json!(world.add_globex_for_sources().await);
    settings["groupRoles"] = json!({"outer": "billing"});
    world.set(json!({"directories": {"corp": settings}})).await;
    TokenPair::of(&world.try_login("acme", "ada@corp.example", DIRECTORY_PASSWORD).await);
    assert_eq!(world.stored_member_roles().await, ["billing member"]);
    world.set(json!({"directories": {"corp": null}})).await;
    assert_eq!(world.stored_member_roles().await, ["member"]);
    mailing.end().await;
}
