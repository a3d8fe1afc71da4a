//! Libraries for Node.js.

use serde_json::json;

use super::fixture::{RESOURCE, RelyingPartyFixture, key, key_client};
use super::runtimes::ProgramRuntime;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn openid_client() {
    let Some(node) = ProgramRuntime::node().await else { return };
    let stage = RelyingPartyFixture::start().await;
    for client_type in ["public", "confidential"] {
        let client = stage.client(client_type, json!({"client_type": client_type})).await;
        stage.run(node.program("openid-client.mjs"), &client).await;
    }
    let (public, private) = key();
    let mut program = node.program("openid-client.mjs");
    program.env("PRIVATE_JWK", private.to_string());
    stage.run(program, &stage.client("key", key_client(&public)).await).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn oauth4webapi() {
    let Some(node) = ProgramRuntime::node().await else { return };
    let stage = RelyingPartyFixture::start().await;
    for alg in ["EdDSA", "ES256", "RS256"] {
        let settings = json!({
            "client_type": "confidential",
            "token_endpoint_auth_method": "client_secret_post",
            "id_token_signed_response_alg": alg,
            "access_token_signed_response_alg": alg,
            "resources": [RESOURCE],
        });
        let client = stage.client(&format!("web-{alg}"), settings).await;
        let mut program = node.program("oauth4webapi.mjs");
        program.env("ALG", alg).env("RESOURCE", RESOURCE);
        stage.run(program, &client).await;
    }
}
