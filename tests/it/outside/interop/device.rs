//! Programs that use the device grant.

use serde_json::json;
use tokio::process::Command;

use super::fixture::RelyingPartyFixture;
use super::runtimes::ProgramRuntime;
use crate::harness::install::{run, skip};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn openid_client_and_oidc_agent_complete_the_device_grant() {
    let Some(node) = ProgramRuntime::node().await else { return };
    let stage = RelyingPartyFixture::start().await;
    let grants = ["device_code", "refresh_token"];
    let tv = stage.client("tv", json!({"grant_types": grants})).await;
    stage.run(node.program("openid-client-device.mjs"), &tv).await;

    match run(Command::new("oidc-gen").arg("--version")).await {
        Ok(()) => {
            let agent =
                stage.client("agent", json!({"grant_types": grants, "client_type": "confidential"})).await;
            stage.run(node.program("oidc-agent.mjs"), &agent).await;
        }
        Err(reason) => skip("oidc-agent", &reason),
    }
}
