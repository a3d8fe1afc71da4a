//! Libraries for Rust.

use serde_json::json;

use super::fixture::RelyingPartyFixture;
use super::runtimes::RustPackage;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn openidconnect() {
    let Some(rust) = RustPackage::lock().build("openidconnect").await else { return };
    let mut stage = RelyingPartyFixture::start().await;
    let web = json!({"client_type": "confidential", "id_token_signed_response_alg": "RS256"});
    stage.run(rust.program("openidconnect"), &stage.client("web", web).await).await;
    stage.own_issuer().await;
    let native = json!({"client_type": "public"});
    stage.run(rust.program("openidconnect"), &stage.client("native", native).await).await;
}
