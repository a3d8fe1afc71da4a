//! A planned change of the leader.

use nix::sys::signal::Signal;
use serde_json::json;

use super::wait_everywhere;
use crate::harness::cluster::{NAMES, PATIENCE, ProcessCluster};
use crate::harness::stand_ins::silent_server::dead_dsn;
use crate::harness::tenant_writer::TenantWriter;

/// No write is lost, and none has an unknown outcome.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_leader_hands_over_under_load() {
    let (cluster, token) = ProcessCluster::start_without_database().await;
    let first = cluster.leader().await;
    let heir = cluster.followers().await[0];
    let writers: Vec<_> = (0..4)
        .map(|writer| TenantWriter::start(&cluster, &token, &[first], move |n| format!("w{writer}-{n}")))
        .collect();
    let answer =
        cluster.api(first).bearer(&token).post("/v1/admin/cluster/step-down", json!({"to": heir})).await;
    let answer = answer.expect(200).json();
    assert_eq!(answer["leader"], heir, "{answer}");
    assert!(answer["gap_ms"].is_u64(), "{answer}");
    assert_eq!(cluster.leader().await, heir);
    let mut written = Vec::new();
    for writer in writers {
        let writes = writer.stop().await;
        written.extend(writes.acknowledged);
        for answer in writes.failed {
            let refusal = answer.as_ref().map(|answer| (answer.status, answer.code()));
            let refused = matches!(&refusal, Some((409, code)) if code == "follower_conflict")
                || matches!(&refusal, Some((503, code)) if code == "no_leader");
            assert!(refused, "{answer:?}");
        }
    }
    let index = cluster.put_tenant(&token, "after").await;
    wait_everywhere(&cluster, index).await;
    for name in NAMES {
        for slug in &written {
            cluster.api(name).bearer(&token).get(&format!("/v1/admin/tenants/{slug}")).await.expect(200);
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_without_a_successor_goes_on() {
    let (mut cluster, token) = ProcessCluster::start_without_database().await;
    let leader = cluster.leader().await;
    let dead = cluster.followers().await[0];
    cluster.kill9(dead);
    // Its last message has to be old enough.
    cluster
        .until(leader, "silent", |answer| {
            let body = answer.json();
            let peers = body["raft"]["peers"].as_array().unwrap().clone();
            peers.iter().any(|peer| peer["id"] == dead && peer["last_contact_ms"].as_u64() > Some(600))
        })
        .await;
    let api = cluster.api(leader).bearer(&token);
    for to in [dead, "node9"] {
        let answer = api.post("/v1/admin/cluster/step-down", json!({"to": to})).await.expect(409);
        assert_eq!(answer.code(), "no_successor", "{to}");
    }
    let already = api.post("/v1/admin/cluster/step-down", json!({"to": leader})).await.expect(200).json();
    assert_eq!(
        (&already["leader"], &already["gap_ms"]),
        (&json!(leader), &json!(0)),
        "the second request changes nothing"
    );
    cluster.put_tenant(&token, "still").await;
    assert_eq!(cluster.leader().await, leader);
    let follower = cluster.followers().await[0];
    let elsewhere = cluster.api(follower).bearer(&token).post("/v1/admin/cluster/step-down", json!({})).await;
    assert_eq!(elsewhere.expect(409).code(), "follower_conflict");
}

/// A load balancer sends requests until its next `/readyz` check. So a stopping node reports at once that it
/// is not ready, but still answers; administrators' writes go to its successor.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stopping_node_is_not_ready_and_still_serves() {
    let mut cluster = ProcessCluster::prepare_without_database();
    cluster.set("HTTP_SHUTDOWN_DELAY", "5m");
    cluster.start_all().await;
    let token = cluster.mint_token();
    let first = cluster.leader().await;
    cluster.processes[first].signal(Signal::SIGTERM).unwrap();
    let body = cluster.until(first, "stopping", |answer| answer.status == 503).await;
    assert_eq!(body["code"], "stopping", "{body}");
    let successor = cluster
        .until(first, "the successor", |answer| {
            let leader = &answer.json()["cluster"]["leader_id"];
            !leader.is_null() && leader != first
        })
        .await["cluster"]["leader_id"]
        .clone();
    let keys = cluster.api(first).get("/.well-known/jwks.json").await.expect(200);
    assert_eq!(keys.header("connection"), Some("close"));
    let api = cluster.api(first).bearer(&token);
    let refused = api.put("/v1/admin/tenants/acme", json!({"name": "Acme"})).await.expect(409);
    assert_eq!(
        (refused.code(), refused.header("x-leader")),
        ("follower_conflict".to_owned(), successor.as_str())
    );

    // A second signal ends the delay.
    let mut process = cluster.processes.remove(first).unwrap();
    process.signal(Signal::SIGTERM).unwrap();
    assert!(process.wait(PATIENCE).is_some_and(|status| status.success()), "{}", process.log_text());
}

/// A stopping leader hands over first, so the others start no election by themselves.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stopping_leader_hands_over() {
    let (mut cluster, token) = ProcessCluster::start_without_database().await;
    let first = cluster.leader().await;
    let mut process = cluster.processes.remove(first).unwrap();
    process.signal(Signal::SIGTERM).unwrap();
    assert!(process.wait(PATIENCE).is_some_and(|status| status.success()));
    let log = process.log_text();
    assert!(log.contains("the leadership was handed over"), "{log}");
    cluster.put_tenant(&token, "after").await;
    for name in cluster.followers().await {
        let log = cluster.processes[name].log_text();
        let stood = log.lines().filter(|line| line.contains("no leader is heard; standing")).count();
        let body = cluster.readyz(name).await.unwrap().json();
        assert!(stood <= 1, "{name} stood {stood} times beside the first election: {body}");
    }
}

/// A node that is not ready does not become leader, neither by name nor when the leader stops.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_is_not_ready_is_no_successor() {
    let mut cluster = ProcessCluster::start().await;
    let token = cluster.mint_token();
    let leader = cluster.leader().await;
    let [sick, well] = cluster.followers().await.try_into().unwrap();
    cluster.stop(sick);
    cluster.set("STORAGE_DSN", &dead_dsn());
    cluster.start_node(sick);
    cluster
        .until(sick, "unready and in touch", |answer| {
            let body = answer.json();
            body["code"] == "db_unavailable" && body["raft"]["quorum_ok"] == true
        })
        .await;
    let api = cluster.api(leader).bearer(&token);
    let refused = api.post("/v1/admin/cluster/step-down", json!({"to": sick})).await.expect(409);
    assert_eq!(refused.code(), "no_successor");
    let detail = refused.json()["detail"].to_string();
    assert!(detail.contains("not ready") && detail.contains("database"), "{detail}");
    cluster.stop(leader);
    assert_eq!(cluster.leader().await, well);
}
