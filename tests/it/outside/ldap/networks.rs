//! The networks that a tenant's directory may be in.

use serde_json::json;

use super::setup_link::TOKEN;
use crate::access::ACME;
use crate::harness::directory::OpenLdap;
use crate::roles::tenant_roles::ADMIN;
use crate::world::mailing::Mailing;

#[tokio::test]
async fn a_directory_that_a_tenant_has_chosen_reaches_only_its_granted_networks() {
    let Some(ldap) = OpenLdap::start() else { return };
    let mailing =
        Mailing::with_ways(json!({"setupLinks": {"other": {"token": TOKEN, "domains": ["other.example"]}}}))
            .await;
    let (world, theirs, before) = (&mailing.world, ldap.settings(), ldap.connections());
    let typed = ["server", "ca", "baseDn"].map(|name| (name, theirs[name].as_str().unwrap()));
    world.set_up("directories", "save", &typed).await.shows(200, "Saved");
    for networks in [json!([]), json!(["10.0.0.0/8"])] {
        world.set(json!({"budgets": {"directoryNetworks": networks}})).await;
        assert!(
            world
                .set_up("directories", "test", &[("person", "ada")])
                .await
                .text()
                .contains("budgets.directoryNetworks")
        );
    }
    assert_eq!(ldap.connections(), before);
    let unbound = json!({"settings": {"directories": {"other-ldap": {"checkAddress": false}}}});
    assert_eq!(world.ask("PUT", ACME, &world.holder_of(ADMIN).await.access, unbound).await.status, 403);
    world.set(json!({"budgets": {"directoryNetworks": ["127.0.0.1"]}})).await;
    world.set_up("directories", "test", &[("person", "ada")]).await.shows(200, "uid=ada");
    mailing.end().await;
}
