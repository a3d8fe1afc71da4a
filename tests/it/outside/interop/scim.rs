//! SCIM against `scim2-tester`, whose program is in `tests/interop/scim`.

use std::time::Duration;

use reqwest::Method;
use serde_json::json;

use super::fixture::RelyingPartyFixture;
use super::runtimes::ProgramRuntime;
use crate::cluster::PASSWORD;
use crate::harness::api::NodeApi;

const TOKEN: &str = "0123456789abcdef0123456789abcdef";
const BASE: &str = "/t/acme/scim/v2";

/// The tester has every request at another node. Then one node of three is left, and still switches somebody off.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_tester_passes_and_one_node_is_enough() {
    let mut stage = RelyingPartyFixture::start().await;
    stage.put("", json!({"settings": {"scimSources": {"tester": {"token": TOKEN}}}})).await;
    if let Some(python) = ProgramRuntime::python_for("scim").await {
        let mut program = python.program("conformance.py");
        program.env("BASE_URL", format!("{}{BASE}", stage.front.url)).env("TOKEN", TOKEN);
        let output = tokio::time::timeout(Duration::from_secs(240), program.output()).await.unwrap().unwrap();
        let (out, err) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
        assert!(output.status.success(), "{out}\n{err}");
    }

    let source = json!({"domains": ["example.test"], "linkByEmail": true});
    stage.put("", json!({"settings": {"scimSources": {"tester": source}}})).await;
    stage.client("web", json!({"client_type": "public"})).await;
    let login =
        json!({"tenant_id": "acme", "client_id": "web", "email": "ann@example.test", "password": PASSWORD});
    let ann =
        json!({"tenant_id": "acme", "email": login["email"], "email_verified": true, "password": PASSWORD});
    stage.admin.post("/v1/admin/users", ann).await.expect(201);
    stage.leave_one_node().await;

    let node = NodeApi::new(&stage.front.url);
    let source = node.bearer(TOKEN);
    let ann =
        source.post(&format!("{BASE}/Users"), json!({"userName": login["email"]})).await.expect(201).json();
    let group = json!({"displayName": "Staff", "members": [{"value": ann["id"]}]});
    source.post(&format!("{BASE}/Groups"), group).await.expect(201);
    let tokens = node.post("/v1/auth/login", login).await.expect(200).json();
    let session = node.bearer(tokens["access_token"].as_str().unwrap());
    session.get("/v1/me").await.expect(200);
    let off = json!({"Operations": [{"op": "replace", "value": {"active": false}}]});
    let path = format!("{BASE}/Users/{}", ann["id"].as_str().unwrap());
    source.send(Method::PATCH, &path, Some(off)).await.expect(200);
    session.get("/v1/me").await.expect(401);
}
