//! The claims of organizations, and a moved application, against the library `@auth0/auth0-auth-js`.

use hellojohn_domain::runtime::clock::Clock as _;
use serde_json::json;

use super::runtimes::ProgramRuntime;
use crate::cli::import::serve;
use crate::login::ANN;
use crate::oauth::{ASK, VERIFIER, encoded, with};
use crate::world::mailing::Mailing;
use crate::world::{ISSUER, World};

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

#[tokio::test]
async fn an_application_of_auth0_keeps_its_issuer_its_audience_and_its_subjects() {
    const DOMAIN: &str = "login.acme.example";
    const API: &str = "https://api.example";
    const SUBJECT: &str = "auth0|ann";
    let Some(node) = ProgramRuntime::node_for("auth0").await else { return };
    let world = World::with_apps().await;
    let settings = json!({"issuerMode": "path", "discoveryEndpoints": "tenant",
        "issuerOverride": format!("https://{DOMAIN}/")});
    world.put_tenant("acme", json!({"settings": settings})).await;
    let client =
        json!({"resources": [API], "exceptions": {"former_subject": true, "audience_parameter": true}});
    world.put_client("acme", "server", client).await;
    world.import_with_former_id(ANN, SUBJECT).await;
    let cookie = world.browser("acme", ANN).await;
    let granted = world.authorize(&cookie, &with(&ASK, &[("client_id", "server"), ("audience", API)])).await;

    let mut program = node.program("moved.mjs");
    program.envs([
        ("DOMAIN", DOMAIN.to_owned()),
        ("NODE_URL", serve(world.router.clone(), &[]).await.0),
        ("NOW", world.clock.now().millis().to_string()),
        ("CLIENT_SECRET", world.secret("acme", "server").await),
        ("VERIFIER", VERIFIER.to_owned()),
        ("CALLBACK", granted.header("location").unwrap().to_owned()),
        ("API", API.to_owned()),
        ("SUBJECT", SUBJECT.to_owned()),
    ]);
    let output = program.output().await.unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    world.end().await;
}
