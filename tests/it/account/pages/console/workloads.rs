//! Workloads and their issuers.

use serde_json::{Value, json};

use super::ROOT;
use super::connections::stored;
use crate::account::world::World;

/// The public key of RFC 8037, appendix A.
fn public_key(kid: &str) -> Value {
    json!({"kty": "OKP", "crv": "Ed25519", "kid": kid, "x": "11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"})
}

#[tokio::test]
async fn the_key_set_of_a_cluster_is_pasted_again_with_a_new_key() {
    let world = World::with_console().await;
    let cluster = json!({"url": "https://cluster.example", "jwks": {"keys": [public_key("old")]}});
    world.put_tenant("acme", json!({"settings": {"workloadIssuers": {"cluster": cluster}}})).await;
    let (mut root, _) = world.in_console("local", ROOT).await;
    let keys = json!({"keys": [public_key("old"), public_key("new")]});
    let pasted = keys.to_string();
    let fields = [("settings.workloadIssuers.0.value.jwks.pem", pasted.as_str())];
    root.fill_in("/tenants/acme", &fields).await.says(200, "Your changes are saved");
    assert_eq!(stored(&world, "").await["settings"]["workloadIssuers"]["cluster"]["jwks"], keys);
    world.end().await;
}
