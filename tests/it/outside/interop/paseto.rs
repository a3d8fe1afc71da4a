//! PASETO access tokens against the library `pyseto`.

use serde_json::{Value, json};
use url::form_urlencoded::Serializer;

use super::fixture::RESOURCE;
use super::runtimes::ProgramRuntime;
use crate::harness::node::{TestNode, send};

#[tokio::test]
async fn pyseto_verifies_a_token_with_the_keys_of_a_node_without_a_database() {
    let Some(python) = ProgramRuntime::python_for("paseto").await else { return };
    let node = TestNode::new().await;
    node.call("PUT", "/v1/admin/tenants/acme", json!({"name": "Acme"})).await;
    let client = json!({"client_type": "confidential", "grant_types": ["client_credentials"],
        "resources": [RESOURCE], "resource_token_format": "paseto"});
    let client = node.call("PUT", "/v1/admin/tenants/acme/clients/billing", client).await.json();
    let grant = [
        ("grant_type", "client_credentials"),
        ("tenant_id", "acme"),
        ("client_id", "billing"),
        ("client_secret", client["client_secret"].as_str().unwrap()),
        ("resource", RESOURCE),
    ];
    let grant = Serializer::new(String::new()).extend_pairs(grant).finish();
    let headers = [("content-type", "application/x-www-form-urlencoded")];
    let answer = send(&node.router, "POST", "/oauth2/token", None, &headers, grant).await;
    assert_eq!(answer.status, 200, "{answer:?}");

    let mut program = python.program("verify.py");
    program.env("ISSUER", "https://id.test").env("AUDIENCE", RESOURCE);
    program.env("KEYS", node.get("/.well-known/paserk/acme.json").await.json().to_string());
    program.env("TOKEN", answer.json()["access_token"].as_str().unwrap());
    let output = program.output().await.unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let claims: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(claims["sub"], "billing");
}
