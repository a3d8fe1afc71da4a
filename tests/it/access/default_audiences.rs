//! The rules of a default audience that the matrix does not try.

use std::time::Duration;

use hellojohn_domain::runtime::clock::Clock as _;
use serde_json::json;

use super::ADA;
use crate::world::{TokenPair, World};

const WIKI: &str = "https://wiki.example";

#[tokio::test]
async fn a_default_audience_that_requires_an_organization_is_named_only_for_members() {
    let world = World::with_apps().await;
    world.add_globex_for_sources().await;
    world.put_client("acme", "reports", json!({"organizations": "required"})).await;
    world
        .put_client("acme", "app", json!({"organizations": "optional", "default_audiences": ["reports"]}))
        .await;
    let cookie = world.log_in_browser(ADA).await;
    let without = world.tokens_for_app(&cookie).await.claims();
    assert_eq!(without.aud, ["app"]);
    world.give_membership("globex", &without.sub, "member").await;
    assert_eq!(world.tokens_for_app(&cookie).await.claims().aud, ["app", "reports"]);
    world.end().await;
}

#[tokio::test]
async fn a_token_expires_when_its_login_is_too_old_for_a_default_audience() {
    let world = World::with_apps().await;
    let wiki = json!({"resource": WIKI, "everybody": true, "require": {"maxAgeSeconds": 60}});
    world.set(json!({"apis": {"wiki": wiki}})).await;
    world.put_client("acme", "app", json!({"resources": [WIKI], "default_audiences": [WIKI]})).await;
    let first = world.tokens_for_app(&world.log_in_browser(ADA).await).await;
    assert_eq!(first.claims().aud, ["app", WIKI]);
    world.clock.advance(Duration::from_secs(62));
    assert!(first.claims().exp < world.clock.now().secs());
    assert_eq!(TokenPair::of(&world.refresh(&first.refresh).await).claims().aud, ["app"]);
    world.end().await;
}
