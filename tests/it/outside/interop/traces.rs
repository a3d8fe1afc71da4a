//! Traces at a receiver that is built on `opentelemetry-proto`. Its program is in `tests/interop/traces`.

use std::process::Stdio;
use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::time::timeout;

use super::runtimes::ProgramRuntime;
use crate::cluster::{PASSWORD, wait_everywhere};
use crate::harness::cluster::ProcessCluster;

const TRACE: &str = "4bf92f3577b34da6a3ce929d0e0e4736";
const UNSAMPLED: &str = "5bf92f3577b34da6a3ce929d0e0e4736";
const CALLER: &str = "00f067aa0ba902b7";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_trace_of_a_forwarded_write_arrives_whole() {
    let Some(python) = ProgramRuntime::python_for("traces").await else { return };
    let mut receiver = python.program("receiver.py").stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(receiver.stdout.take().unwrap()).lines();
    let mut next = async || timeout(Duration::from_secs(60), lines.next_line()).await.ok()?.unwrap();
    let mut cluster = ProcessCluster::prepare().await;
    cluster.set("CLUSTER_WRITE_MODE", "forward");
    cluster.set("TRACES_URL", &format!("http://127.0.0.1:{}", next().await.unwrap()));
    cluster.set("TRACES_HEADERS", "X-Scope-OrgID=1, Authorization=Basic%20YTpiYw==");
    cluster.set("TRACES_PERCENT", "100");
    cluster.start_all_steady().await;
    let (leader, follower) = (cluster.leader().await, cluster.followers().await[0]);

    // The session of a user is checked in PostgreSQL.
    let token = cluster.mint_token();
    cluster.put_tenant(&token, "acme").await;
    let client = json!({"client_type": "public", "redirect_uris": ["https://app.example.test/cb"], "scopes": ["openid"]});
    wait_everywhere(&cluster, cluster.put(&token, "/v1/admin/tenants/acme/clients/cli", &client).await).await;
    let user = json!({"tenant_id": "acme", "email": "ann@example.test", "password": PASSWORD});
    let admin = cluster.api(follower).bearer(&token);
    let user = admin.post("/v1/admin/users", user).await.expect(201).json();
    let roles = format!("/v1/admin/rbac/users/{}/roles?tenant_id=acme", user["user"]["id"].as_str().unwrap());
    admin.post(&roles, json!({"add": ["sys:tenant-admin"]})).await.expect(200);
    let login =
        json!({"tenant_id": "acme", "client_id": "cli", "email": "ann@example.test", "password": PASSWORD});
    let login = cluster.api(follower).post("/v1/auth/login", login).await.expect(200).json();
    let api = cluster.api(follower).bearer(login["access_token"].as_str().unwrap());
    for (trace, flags) in [(UNSAMPLED, "00"), (TRACE, "01")] {
        let (parent, body) =
            (format!("00-{trace}-{CALLER}-{flags}"), json!({"name": flags}).to_string().into_bytes());
        let headers = [("traceparent", parent.as_str()), ("tracestate", "vendor=1")];
        api.try_send(Method::PUT, "/v1/admin/tenants/acme", &headers, Some(body)).await.unwrap().expect(200);
    }

    // A request's span ends after its children.
    let is_request = |span: &&Value| span["trace"] == TRACE && span["kind"] == "SPAN_KIND_SERVER";
    let mut spans: Vec<Value> = Vec::new();
    while spans.iter().filter(is_request).count() < 2 {
        let line = next().await.unwrap_or_else(|| panic!("only these arrived: {spans:#?}"));
        spans.push(serde_json::from_str(&line).unwrap());
    }
    let child = |parent: &Value, kind: &str| {
        let found = spans.iter().find(|span| span["parent"] == *parent && span["kind"] == kind);
        found.unwrap_or_else(|| panic!("no {kind} below {parent}: {spans:#?}"))
    };
    let first = child(&json!(CALLER), "SPAN_KIND_SERVER");
    let second = child(&first["id"], "SPAN_KIND_SERVER");
    for (span, node) in [(first, follower), (second, leader)] {
        assert_eq!(span["node"], node);
        assert_eq!(span["state"], "vendor=1");
        assert_eq!(span["name"], "PUT /v1/admin/tenants/{slug}");
        assert_eq!(span["attributes"]["http.response.status_code"], 200);
    }
    assert_eq!(
        child(&second["id"], "SPAN_KIND_INTERNAL")["attributes"],
        json!({"hellojohn.action": "tenant.put"})
    );
    assert_eq!(child(&second["id"], "SPAN_KIND_CLIENT")["attributes"]["db.system.name"], "postgresql");

    let login = spans.iter().find(|span| span["name"] == "POST /v1/auth/login").unwrap();
    assert_eq!(child(&login["id"], "SPAN_KIND_CLIENT")["trace"], login["trace"]);
    assert!(cluster.processes[follower].log_text().contains(login["trace"].as_str().unwrap()));
    for span in &spans {
        assert!(span["parent"] != "" || span["kind"] == "SPAN_KIND_SERVER", "a job is traced: {span}");
        assert_eq!(span["events"], 0);
        for private in [UNSAMPLED, "/readyz", "ann@", "acme", "127.0.0.1"] {
            assert!(!span.to_string().contains(private), "{span}");
        }
    }
}
