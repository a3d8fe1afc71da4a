//! Signing keys that come from another system.

use jsonwebtoken::{Algorithm, DecodingKey};
use serde_json::{Value, json};

use crate::roles::tenant_roles::ADMIN;
use crate::world::{World, part, text_of};

const SAMPLES: &str = include_str!("../../../src/crypto/keys/import_samples.json");
const ACME: &str = "/v1/admin/tenants/acme/keys/import";
const GLOBAL: &str = "/v1/admin/keys/import";

#[tokio::test]
async fn applications_verify_new_tokens_with_the_imported_key_under_its_old_kid() {
    let world = World::new().await;
    world.wait_for_newest_format().await;
    let samples: Value = serde_json::from_str(SAMPLES).unwrap();
    let before = world.session("acme", "ann@example.com").await;
    let mut jwk = samples["ed25519"]["jwk"].clone();
    jwk["kid"] = json!("old-key-1");
    let imported = world.ask("POST", GLOBAL, &world.root(), json!({"key": jwk.to_string()})).await;
    assert_eq!(imported.json()["state"], "active", "{}", imported.text());

    let after = world.login("acme", "ann@example.com").await;
    assert_eq!(part(&after.access, 0)["kid"], "old-key-1");
    let (message, signature) = after.access.rsplit_once('.').unwrap();
    let known = DecodingKey::from_ed_components(&text_of(&jwk, "x")).unwrap();
    assert!(jsonwebtoken::crypto::verify(signature, message.as_bytes(), &known, Algorithm::EdDSA).unwrap());
    for tokens in [&before, &after] {
        assert_eq!(world.get("/v1/me", &tokens.access).await.status, 200);
    }

    let keycloak = json!({"key": samples["rsa"]["der"]["RSA PRIVATE KEY"], "kid": "old-key-2"});
    assert_eq!(world.ask("POST", GLOBAL, &world.root(), keycloak).await.json()["alg"], "RS256");
    let published = world.get("/.well-known/jwks.json", &after.access).await.json();
    let key = published["keys"].as_array().unwrap().iter().find(|key| key["kid"] == "old-key-2").unwrap();
    assert_eq!((&key["n"], &key["d"]), (&samples["rsa"]["jwk"]["n"], &Value::Null));
    world.end().await;
}

#[tokio::test]
async fn a_key_that_a_tenant_knows_is_imported_for_no_other_issuer() {
    let world = World::new().await;
    let samples: Value = serde_json::from_str(SAMPLES).unwrap();
    let body = |kid: &str| json!({"key": samples["ed25519"]["der"]["PRIVATE KEY"], "kid": kid});
    let shared = world.ask("POST", ACME, &world.root(), body("old-key-1")).await;
    assert_eq!(shared.refusal(), (404, "issuer_mode_global".to_owned()));
    for tenant in ["acme", "other"] {
        world.put_tenant(tenant, json!({"settings": {"issuerMode": "path"}})).await;
    }
    let of_tenant = world.holder_of(ADMIN).await.access;
    for path in [ACME, GLOBAL] {
        assert_eq!(world.ask("POST", path, &of_tenant, body("old-key-1")).await.status, 403);
    }
    assert_eq!(world.ask("POST", ACME, &world.root(), body("old-key-1")).await.status, 200);
    for path in [GLOBAL, "/v1/admin/tenants/other/keys/import"] {
        assert_eq!(
            world.ask("POST", path, &world.root(), body("old-key-2")).await.errors(),
            ["key: duplicate"]
        );
    }
    world.end().await;
}
