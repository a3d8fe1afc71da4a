//! Libraries that push their requests, bind their tokens by DPoP, and exchange them.

use serde_json::json;

use super::fixture::{RESOURCE, RelyingPartyFixture};
use super::runtimes::ProgramRuntime;

const BILLING: &str = "https://api.example.test/billing";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn openid_client_and_requests_oauth2client_complete_par_dpop_and_an_exchange() {
    let (node, python) = (ProgramRuntime::node().await, ProgramRuntime::python().await);
    let mut stage = RelyingPartyFixture::start().await;
    stage.own_issuer().await;
    stage.put("/scopes?mode=merge", json!({"scopes": [{"name": "invoices:read"}]})).await;
    let orders = json!({"client_type": "confidential", "grant_types": ["token_exchange"], "require_dpop": true,
        "scopes": ["invoices:read"], "resources": [BILLING]});
    let orders = stage.put("/clients/orders", orders).await;
    let apis = json!({
        "orders": {"resource": RESOURCE, "everybody": true, "clients": ["orders"]},
        "billing": {"resource": BILLING, "everybody": true, "scopes": ["invoices:read"]},
    });
    let settings = json!({"discoveryEndpoints": "tenant", "pushedRequests": true, "apis": apis});
    stage.put("", json!({"settings": settings})).await;
    let shop = json!({"require_dpop": true, "require_pushed_requests": true, "first_party": true,
        "resources": [RESOURCE]});
    let shop = stage.client("shop", shop).await;

    for (runtime, name) in [(&node, "openid-client-dpop.mjs"), (&python, "requests_oauth2client_dpop.py")] {
        let Some(runtime) = runtime else { continue };
        let mut program = runtime.program(name);
        program
            .env("ORDERS", RESOURCE)
            .env("BILLING", BILLING)
            .env("ORDERS_SECRET", orders["client_secret"].as_str().unwrap());
        stage.run(program, &shop).await;
    }
}
