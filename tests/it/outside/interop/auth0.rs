//! The claims of organizations against the library `@auth0/auth0-auth-js`.

use hellojohn_domain::runtime::clock::Clock as _;
use serde_json::json;

use super::runtimes::ProgramRuntime;
use crate::cli::import::serve;
use crate::login::ANN;
use crate::oauth::{ASK, VERIFIER, encoded, with};
use crate::world::ISSUER;
use crate::world::mailing::Mailing;

#[tokio::test]
async fn the_library_of_auth0_checks_the_organization_of_a_login() {
    let Some(node) = ProgramRuntime::node_for("auth0").await else { return };
    let mailing = Mailing::with_ways(json!({})).await;
    let (world, mut browser) = (&mailing.world, mailing.world.visitor());
    world.wait_for_newest_format().await;
    world.set(json!({"organizations": {}})).await;
    world.put_client("acme", "server", json!({"organizations": "required", "first_party": true})).await;
    let (globex, initech) =
        (world.add_organization_named("globex").await, world.add_organization_named("initech").await);
    for slug in ["globex", "initech"] {
        world.give_membership(slug, &world.id_of(ANN).await, "owner").await;
    }
    browser.sit(ANN).await;
    let ask = encoded(&with(&ASK, &[("client_id", "server"), ("organization", "globex")]));
    let mut callbacks = Vec::new();
    for _ in 0..4 {
        let granted = browser.open(&format!("/oauth2/authorize?{ask}")).await;
        callbacks.push(granted.answer.header("location").unwrap().to_owned());
    }

    let mut program = node.program("organization.mjs");
    program.envs([
        ("ISSUER", ISSUER.to_owned()),
        ("NODE_URL", serve(world.router.clone(), &[]).await.0),
        ("NOW", world.clock.now().millis().to_string()),
        ("CLIENT_SECRET", world.secret("acme", "server").await),
        ("VERIFIER", VERIFIER.to_owned()),
        ("ORGANIZATION_ID", globex),
        ("OTHER_ID", initech),
        ("CALLBACKS", json!(callbacks).to_string()),
    ]);
    let output = program.output().await.unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    drop(browser);
    mailing.end().await;
}
