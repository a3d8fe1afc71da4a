//! oauth4webapi in Node.js. `smoke` has openid-client.

use serde_json::json;

use super::fixture::{RESOURCE, RelyingPartyFixture};
use super::runtimes::ProgramRuntime;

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
