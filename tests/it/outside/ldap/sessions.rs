//! What the token of a directory login may do.

use serde_json::json;

use crate::access::ACME;
use crate::harness::directory::{DIRECTORY_PASSWORD, OpenLdap};
use crate::roles::tenant_roles::AUDITOR;
use crate::world::TokenPair;
use crate::world::mailing::Mailing;

#[tokio::test]
async fn the_token_of_a_directory_login_acts_as_the_owner() {
    let Some(ldap) = OpenLdap::start() else { return };
    let mailing = Mailing::with_ways(json!({"directories": {"corp": ldap.settings()}})).await;
    let world = &mailing.world;
    let ada = TokenPair::of(&world.try_login("acme", "ada", DIRECTORY_PASSWORD).await);
    world.change_role(&world.root(), &ada.claims().sub, json!({"add": [AUDITOR]})).await;
    for path in ["/v1/mfa", ACME] {
        assert_eq!(world.get(path, &ada.access).await.status, 200, "{path}");
    }
    mailing.end().await;
}
