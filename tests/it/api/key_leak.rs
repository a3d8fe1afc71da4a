//! The steps of the manual after a leak leave no old key.

use serde_json::json;

use crate::world::{World, text_of};

async fn published_kids(world: &World) -> Vec<String> {
    let jwks = world.get("/.well-known/jwks/acme.json", &world.root()).await.json();
    jwks["keys"].as_array().unwrap().iter().map(|key| text_of(key, "kid")).collect()
}

#[tokio::test]
async fn an_urgent_rotation_withdraws_active_retiring_and_waiting_keys() {
    const ROTATE: &str = "/v1/admin/tenants/acme/keys/rotate";
    let world = World::new().await;
    world.wait_for_newest_format().await;
    world.put_tenant("acme", json!({"settings": {"issuerMode": "path"}})).await;
    for earlier in
        [json!({"alg": "EdDSA", "graceSeconds": 3600}), json!({"alg": "ES256", "prepublishSeconds": 3600})]
    {
        assert_eq!(world.ask("POST", ROTATE, &world.root(), earlier).await.status, 200);
    }
    let stolen = published_kids(&world).await;
    assert!(stolen.len() >= 3, "{stolen:?}");
    let urgent = json!({"activate": "now", "graceSeconds": 0});
    assert_eq!(world.ask("POST", ROTATE, &world.root(), urgent).await.status, 200);
    let left = published_kids(&world).await;
    assert!(!left.is_empty() && left.iter().all(|kid| !stolen.contains(kid)), "{stolen:?} {left:?}");
    world.end().await;
}
