//! The route itself.

use std::sync::Arc;

use hellojohn_service::Code;
use serde_json::{Value, json};

use super::description::DESCRIBED;
use super::instances::Members;
use super::requests::RequestParameters;
use crate::harness::node::{FollowerGate, TestNode, send};

/// Its server address is the configured one, also with a forged `Host`.
#[tokio::test]
async fn the_document_is_served_to_anybody_and_kept_by_its_tag() {
    let node = TestNode::with(&[("SERVER_PUBLIC_URL", "https://login.test")]).await;
    let follower = node.router_behind(Arc::new(FollowerGate));
    let get = async |headers: &[(&str, &str)]| {
        send(&follower, "GET", "/openapi.json", None, headers, String::new()).await
    };
    let answer = get(&[("host", "evil.example"), ("x-forwarded-host", "evil.example")]).await;
    assert_eq!((answer.status, answer.header("content-type")), (200, "application/json; charset=utf-8"));
    assert_eq!(answer.header("cache-control"), "public, no-cache");
    assert_eq!(answer.json()["servers"], json!([{"url": "https://login.test"}]));
    let elsewhere = get(&[("origin", "https://tools.example")]).await;
    assert_eq!(elsewhere.header("access-control-allow-origin"), "*", "any page may read it");
    let tag = answer.header("etag");
    for known in [tag.to_owned(), format!("\"other\", W/{tag}"), "*".to_owned()] {
        let answer = get(&[("if-none-match", &known)]).await;
        assert_eq!((answer.status, answer.body.len(), answer.header("etag")), (304, 0, tag), "{known}");
    }
    assert_eq!(get(&[("if-none-match", "\"other\"")]).await.body, answer.body);
}

/// The page for people needs no other resource, and describes every operation and every code.
#[tokio::test]
async fn the_reference_is_a_page_without_scripts() {
    let node = TestNode::new().await;
    let answer = node.get("/docs").await;
    assert_eq!((answer.status, answer.header("content-type")), (200, "text/html; charset=utf-8"));
    let policy = answer.header("content-security-policy");
    assert!(
        policy.starts_with("default-src 'none'; style-src 'sha256-") && !policy.contains("unsafe"),
        "{policy}"
    );
    let page = String::from_utf8(answer.body.to_vec()).unwrap();
    assert!(!page.contains("<script") && !page.contains(" src="), "a resource");
    for id in DESCRIBED.operations().map(|operation| operation.id().to_owned()) {
        assert!(page.contains(&format!("<section id=\"{id}\">")), "{id}");
    }
    for code in Code::ALL {
        assert!(page.contains(&format!("<td><code>{}</code></td>", code.as_str())), "{code:?}");
    }
}

/// The routes without a database: discovery, health and this document.
#[tokio::test]
async fn what_anybody_may_read_answers_as_described() {
    let node = TestNode::new().await;
    node.call("PUT", "/v1/admin/tenants/spare", json!({"settings": {"issuerMode": "path"}})).await;
    node.call("PUT", "/v1/admin/tenants/acme", json!({})).await;
    let mut seen = 0;
    for operation in DESCRIBED.operations().filter(|operation| !operation.path.contains("/v1/")) {
        let target = RequestParameters::from(Members::All).target(&operation);
        let answer = node.call(&operation.method.to_uppercase(), &target, Value::Null).await;
        assert_eq!(answer.status, 200, "{operation}: {answer:?}");
        seen += 1;
    }
    assert!(seen >= 10, "only {seen}");
}
