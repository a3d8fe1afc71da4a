//! The relying party that CI tries: openid-client, with three kinds of client.

use serde_json::json;

use super::fixture::{RelyingPartyFixture, key, key_client};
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
