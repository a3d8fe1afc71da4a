//! Workloads and their issuers.

use std::sync::{Arc, Mutex};

use serde_json::{Value, json};

use crate::console::ROOT;
use crate::console::connections::stored;
use crate::oauth::client_authentication::workload::publish;
use crate::world::World;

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
    let form = root.visit("/tenants/acme").await.text();
    let place = |name: &str| form.find(&format!("for=\"settings.workloadIssuers.0.value.{name}\"")).unwrap();
    assert!(place("url") < place("bundleUrl"));
    assert!(form[..place("jwks.pem")].ends_with("<label class=\"hint\" "));
    root.fill_in("/tenants/acme", &fields).await.says(200, "Your changes are saved");
    assert_eq!(stored(&world, "").await["settings"]["workloadIssuers"]["cluster"]["jwks"], keys);
    world.end().await;
}

#[tokio::test]
async fn a_workload_is_connected_and_leaves_the_issuers_of_others_alone() {
    const CONNECT: &str = "/tenants/acme/connect/workload";
    let world = World::with_console().await;
    let (mut root, _) = world.in_console("local", ROOT).await;
    for (client, cluster, issuer) in
        [("one", "a", "kubernetes"), ("two", "b", "kubernetes-2"), ("three", "a", "kubernetes")]
    {
        let keys = json!({"keys": [public_key(cluster)]}).to_string();
        let fields = [
            ("client_id", client),
            ("platform", "kubernetes"),
            ("namespace", "shop"),
            ("service_account", "orders"),
            ("issuer_url", "https://cluster.example"),
            ("keys", keys.as_str()),
        ];
        root.fill_in(CONNECT, &fields).await.says(200, "serviceAccountToken");
        let made = stored(&world, &format!("/clients/{client}")).await;
        assert_eq!(made["workload"]["issuer"], issuer);
        assert_eq!(made["workload"]["subject"], "system:serviceaccount:shop:orders");
        assert!(made["admin_role"].is_null());
    }

    let fields = [
        ("client_id", "deploy"),
        ("admin_role", "sys:tenant-admin"),
        ("project_id", "7"),
        ("branch", "main"),
        ("keys", "BEGIN PRIVATE KEY"),
    ];
    root.fill_in(CONNECT, &fields[..3]).await.says(422, "is empty");
    let refused = root.fill_in(CONNECT, &fields).await;
    refused.says(422, "no set of public keys");
    assert!(!refused.text().contains("BEGIN PRIVATE"));
    root.fill_in(CONNECT, &fields[..4]).await.says(200, "HELLOJOHN_CLIENT_ID=deploy");
    root.fill_in(CONNECT, &fields[..4]).await.says(422, "already in use");
    let claims = json!({"repository_id": "7", "ref": "refs/heads/main", "event_name": "push"});
    assert_eq!(stored(&world, "/clients/deploy").await["workload"]["claims"], claims);
    world.end().await;
}

#[tokio::test]
async fn pasted_keys_of_a_public_issuer_get_a_warning_and_a_spiffe_bundle_can_be_pasted() {
    const WARNING: &str = "The pasted keys of the issuer “kubernetes” stop working";
    let world = World::with_console().await;
    let (mut root, _) = world.in_console("local", ROOT).await;
    let url = publish(Arc::new(Mutex::new(public_key("a")))).await;
    let keys = json!({"keys": [public_key("a")]}).to_string();
    let fields = [
        ("client_id", "orders"),
        ("platform", "kubernetes"),
        ("namespace", "shop"),
        ("service_account", "orders"),
        ("issuer_url", url.as_str()),
        ("keys", keys.as_str()),
    ];
    root.fill_in("/tenants/acme/connect/workload", &fields).await.says(200, WARNING);

    let number = "A".repeat(64);
    let key = json!({"use": "jwt-svid", "kty": "EC", "crv": "P-384", "kid": "b", "x": number, "y": number});
    let bundle = json!({"keys": [key], "spiffe_sequence": 1}).to_string();
    let fields = [("settings.workloadIssuers.0.value.jwks.pem", bundle.as_str())];
    let saved = root.fill_in("/tenants/acme", &fields).await;
    saved.says(200, WARNING);
    saved.says(200, "JWT-SVID b");
    world.end().await;
}
