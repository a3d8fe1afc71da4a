//! Followers that forward writes (`CLUSTER_WRITE_MODE=forward`).

use std::time::{Duration, Instant};

use hellojohn_crypto::jwt::dpop_hash;
use hellojohn_domain::runtime::clock::{Clock as _, SystemClock};
use reqwest::Method;
use serde_json::json;

use crate::cluster::{make_acme, wait_everywhere};
use crate::harness::cluster::{NAMES, ProcessCluster};
use crate::harness::tenant_writer::TenantWriter;
use crate::oauth::basic;
use crate::roles::tenant_roles::ADMIN;
use crate::tokens::dpop::TestDpopKey;
use crate::world::text_of;

async fn forwarding() -> (ProcessCluster, String) {
    let mut cluster = ProcessCluster::prepare_without_database();
    cluster.set("CLUSTER_WRITE_MODE", "forward");
    cluster.start_all().await;
    let token = cluster.mint_token();
    (cluster, token)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_write_at_a_follower_is_answered_as_the_leader_answers() {
    let mut cluster = ProcessCluster::prepare_without_database();
    cluster.set("CLUSTER_WRITE_MODE", "forward");
    cluster.start_all_steady().await;
    let token = cluster.mint_token();
    let follower = cluster.followers().await[0];
    let api = cluster.api(follower).bearer(&token);
    let path = "/v1/admin/tenants/acme";
    let made = api.put(path, json!({"name": "Acme"})).await.expect(201);
    assert_eq!(made.header("etag"), Some("\"1\""));
    assert_eq!(made.header("x-leader"), None);
    assert!(made.header("content-type").unwrap().starts_with("application/json"));
    let index = made.header("x-applied-index").unwrap().to_owned();
    let read = api.try_send(Method::GET, path, &[("x-min-index", &index)], None).await.unwrap().expect(200);
    assert_eq!(read.json(), made.json());

    let body = || Some(json!({"name": "B"}).to_string().into_bytes());
    let send =
        |headers: &'static [(&'static str, &'static str)]| api.try_send(Method::PUT, path, headers, body());
    assert_eq!(send(&[("if-match", "\"9\"")]).await.unwrap().expect(412).code(), "precondition_failed");
    send(&[("if-match", "\"1\""), ("idempotency-key", "k")]).await.unwrap().expect(200);
    let again = send(&[("if-match", "\"1\""), ("idempotency-key", "k")]).await.unwrap().expect(200);
    assert_eq!(again.header("idempotency-replayed"), Some("true"));
    let bad = api.put(path, json!({"nonsense": 1})).await.expect(422);
    assert_eq!(bad.json()["errors"][0]["field"], "nonsense");
    assert_eq!(api.delete("/v1/admin/tenants/gone").await.expect(404).code(), "tenant_not_found");
    assert_eq!(cluster.api(follower).put(path, json!({})).await.expect(401).code(), "invalid_token");
    api.delete(path).await.expect(204);

    // The leader's audit log has the client's address and request id, not those of the forwarding node.
    let log = cluster.processes[cluster.leader().await].log_text();
    let audit = log.lines().find(|line| line.contains("\"tenant.put\"") && line.contains("acme")).unwrap();
    assert!(audit.contains(made.header("x-request-id").unwrap()), "{audit}");
    assert!(audit.contains("127.0.0.1"), "{audit}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_dpop_proof_serves_a_forwarded_write_and_no_second_one() {
    let mut cluster = ProcessCluster::prepare().await;
    cluster.set("CLUSTER_WRITE_MODE", "forward");
    cluster.start_all_steady().await;
    let (root, secret) = (cluster.mint_token(), "q7Zr2LkV9xTb4NwHc8YdJ3mFs6GpA1eU");
    make_acme(&cluster, &root).await;
    let robot = json!({"client_type": "confidential", "grant_types": ["client_credentials"], "admin_role": ADMIN,
        "require_dpop": true, "client_secret": secret});
    wait_everywhere(&cluster, cluster.put(&root, "/v1/admin/tenants/acme/clients/robot", &robot).await).await;
    let (follower, leader) = (cluster.api(cluster.followers().await[0]), cluster.api(cluster.leader().await));
    let proof_for = |method: &str, path: &str, token: Option<&str>| {
        let (url, claims) = (format!("{}{path}", cluster.issuer()), json!({"ath": token.map(dpop_hash)}));
        TestDpopKey(1).proof_at(SystemClock.now().secs(), method, &url, &claims)
    };

    let (path, login) = ("/t/acme/oauth2/token", basic("robot", secret));
    let proof = proof_for("POST", path, None);
    let form = ("content-type", "application/x-www-form-urlencoded");
    let headers = [form, ("authorization", login.as_str()), ("dpop", proof.as_str())];
    let body = Some(b"grant_type=client_credentials".to_vec());
    let issued = follower.try_send(Method::POST, path, &headers, body).await.unwrap().expect(200);
    let token = text_of(&issued.json(), "access_token");

    let path = "/v1/admin/tenants/acme/clients/web";
    let (proof, scheme) = (proof_for("PUT", path, Some(token.as_str())), format!("DPoP {token}"));
    let headers = [("authorization", scheme.as_str()), ("dpop", proof.as_str())];
    for (node, status) in [(&follower, 200), (&follower, 401), (&leader, 401)] {
        let body = Some(json!({"name": "Shop"}).to_string().into_bytes());
        node.try_send(Method::PUT, path, &headers, body).await.unwrap().expect(status);
    }
}

/// Clients that write during a planned handover see no failure, at whatever node.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_write_fails_while_the_leadership_is_handed_over() {
    let (cluster, token) = forwarding().await;
    // The first tenant of a new cluster waits for its RSA key, for longer than a follower waits for a former leader.
    let index = cluster.put_tenant(&token, "first").await;
    wait_everywhere(&cluster, index).await;
    let writers =
        NAMES.map(|name| TenantWriter::start(&cluster, &token, &[name], move |n| format!("{name}-{n}")));
    for _ in 0..5 {
        let api = cluster.api(cluster.leader().await).bearer(&token);
        let handed = api.post("/v1/admin/cluster/step-down", json!({})).await.expect(200).json();
        eprintln!("handed over: {handed}");
        cluster.put_tenant(&token, "between").await;
    }
    let mut written = Vec::new();
    for writer in writers {
        let writes = writer.stop().await;
        assert!(writes.failed.is_empty(), "{:?}", writes.failed);
        written.extend(writes.acknowledged);
    }
    let index = cluster.put_tenant(&token, "last").await;
    wait_everywhere(&cluster, index).await;
    for name in NAMES {
        let api = cluster.api(name).bearer(&token);
        for slug in &written {
            api.get(&format!("/v1/admin/tenants/{slug}")).await.expect(200);
        }
    }
}

/// A write waits for the next leader. One that was in progress when the leader died has succeeded or has an
/// unknown outcome.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_write_waits_while_a_leader_is_elected() {
    let (mut cluster, token) = forwarding().await;
    let leader = cluster.leader().await;
    let survivors = cluster.followers().await;
    cluster.kill9(leader);
    for (number, name) in survivors.iter().enumerate() {
        let api = cluster.api(name).bearer(&token);
        let path = format!("/v1/admin/tenants/held-{number}");
        api.put(&path, json!({})).await.expect(201);
    }
    cluster.kill9(survivors[0]);
    let last = cluster.api(survivors[1]).bearer(&token);
    let asked = Instant::now();
    let refused = last.put("/v1/admin/tenants/never", json!({})).await;
    // The last node may still lead when it is asked. Then it does not know the outcome of the write.
    assert!(matches!(refused.code().as_str(), "no_leader" | "outcome_unknown"), "{refused:?}");
    let refused = last.put("/v1/admin/tenants/never", json!({})).await.expect(503);
    assert_eq!(refused.code(), "no_leader");
    assert!(asked.elapsed() >= Duration::from_secs(2), "{:?}", asked.elapsed());
}
