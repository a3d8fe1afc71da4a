//! Permanent learners as processes: what operators see of them. `timed::learners` adds and removes them under load.

use std::time::{Duration, Instant};

use reqwest::Method;
use serde_json::{Value, json};

use super::node_list::{form_from_list, list_with_learners, start};
use crate::harness::cluster::{NAMES, ProcessCluster};
use crate::harness::node::until;

/// Lists the learners on all nodes, and starts them. Returns the time from their start until the last one is ready.
pub(crate) async fn grow(cluster: &mut ProcessCluster, learners: &[&'static str]) -> Duration {
    let all = [NAMES.as_slice(), learners].concat();
    list_with_learners(cluster, &all, &all, learners);
    for name in NAMES {
        cluster
            .until(name, "the list", |answer| answer.json()["cluster"]["peers_configured"] == all.len())
            .await;
    }
    let began = Instant::now();
    learners.iter().for_each(|name| start(cluster, name));
    for name in learners {
        cluster.ready(name).await;
    }
    began.elapsed()
}

pub(crate) async fn metrics_of(cluster: &ProcessCluster, name: &str) -> String {
    String::from_utf8(cluster.api(name).get("/metrics").await.expect(200).body).unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_permanent_learner_is_ready_passes_writes_on_and_is_not_promoted() {
    let mut cluster = ProcessCluster::prepare_without_database();
    cluster.expect_node("node4");
    cluster.set("CLUSTER_WRITE_MODE", "forward");
    let token = form_from_list(&mut cluster, &NAMES).await;
    grow(&mut cluster, &["node4"]).await;
    let status = cluster.ready("node4").await["cluster"].take();
    assert_eq!((&status["role"], &status["permanent_learner"]), (&json!("learner"), &json!(true)));

    let learner = cluster.api("node4").bearer(&token);
    let members = learner.get("/v1/admin/cluster").await.expect(200).json()["members"].take();
    assert_eq!(
        (&members[0]["permanent_learner"], &members[3]["permanent_learner"]),
        (&Value::Null, &json!(true))
    );
    until("the leader's refusal", || async {
        let refusal = learner.send(Method::POST, "/v1/admin/cluster/members/node4/promote", None).await;
        assert_ne!(refusal.status, 200);
        String::from_utf8_lossy(&refusal.body).contains("CLUSTER_LEARNERS")
    })
    .await;
    // The answer comes when the learner has the new key.
    let keys = async || learner.get("/.well-known/jwks.json").await.expect(200).json()["keys"].take();
    let before = keys().await;
    let leader = cluster.api(cluster.leader().await).bearer(&token);
    leader.post("/v1/admin/keys/rotate", json!({"graceSeconds": 3600})).await.expect(200);
    assert_ne!(keys().await, before);

    assert!(metrics_of(&cluster, "node4").await.contains("hellojohn_raft_permanent_learner 1\n"));
    let of_voter = metrics_of(&cluster, "node1").await;
    assert!(of_voter.contains("hellojohn_raft_peer_permanent_learner{peer=\"node4\"} 1\n"), "{of_voter}");
}
