//! What a node logs and reports while its peers are down.

use reqwest::Method;
use serde_json::Value;

use crate::harness::api::NodeAnswer;
use crate::harness::cluster::ProcessCluster;
use crate::harness::node::until;
use crate::harness::process::run;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_dead_peer_is_logged_when_its_state_changes() {
    let (mut cluster, token) = ProcessCluster::start_without_database().await;
    let others = [cluster.log("node1"), cluster.log("node2")];
    let count = |parts: &[&str]| {
        let logs: String = others.iter().map(|log| std::fs::read_to_string(log).unwrap()).collect();
        logs.lines().filter(|line| parts.iter().all(|part| line.contains(*part))).count()
    };
    let down = || count(&["a peer is unavailable", r#""peer":"node3""#]);
    let up = || count(&["a peer is available again", r#""peer":"node3""#]);
    cluster.kill9("node3");
    let leader = cluster.leader().await;
    let (before, began) = (down(), std::time::Instant::now());
    // Time for dozens of retries.
    while began.elapsed().as_secs() < 3 {
        cluster.put_tenant(&token, "acme").await;
    }
    until("the outage is logged", || async { down() > 0 }).await;
    // Each of the two nodes logs at most eight reasons.
    assert!(down() - before <= 16, "{}", down());
    assert_eq!(count(&[r#""target":"openraft"#, "connecting to node3"]), 0);
    assert_eq!(count(&[r#""target":"openraft::replication""#]), 0);

    cluster.start_node("node3");
    cluster.ready("node3").await;
    // After an election, the node that noticed the outage may not call node3 any more.
    until("the return is logged", || async { up() > 0 || cluster.leader().await != leader }).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_without_a_quorum_is_ready_unless_its_staleness_is_limited() {
    let mut cluster = ProcessCluster::prepare_without_database();
    cluster.set("CLUSTER_MAX_STALENESS", "3s");
    cluster.start_all().await;
    cluster.kill9("node2");
    cluster.kill9("node3");
    let is_stale = |answer: &NodeAnswer| answer.status == 503 && answer.json()["code"] == "state_stale";
    cluster.until("node1", "stale", is_stale).await;
    cluster.start_node("node2");
    cluster.ready("node1").await;

    cluster.kill9("node2");
    cluster.env.remove("CLUSTER_MAX_STALENESS");
    cluster.restart("node1").await;
}

/// The codes of a node's warnings.
pub(super) fn warnings(readiness: &Value) -> Vec<&str> {
    let warnings = readiness["warnings"].as_array().into_iter().flatten();
    warnings.filter_map(|warning| warning["code"].as_str()).collect()
}

/// Waits until a node leads, is ready and has exactly these warnings.
async fn wait_for_warnings(cluster: &ProcessCluster, codes: &[&str]) {
    until(&format!("the warnings {codes:?}"), || async {
        let answer = cluster.readyz(cluster.leader().await).await;
        answer.is_some_and(|answer| answer.status == 200 && warnings(&answer.json()) == codes)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_leader_warns_of_a_silent_voter_and_of_a_node_that_does_not_vote() {
    let (mut cluster, token) = ProcessCluster::start_without_database().await;
    wait_for_warnings(&cluster, &[]).await;
    cluster.kill9("node3");
    wait_for_warnings(&cluster, &["voter_silent"]).await;
    let status = run(&["--env", "cluster", "status", "--all"], &cluster.env("node1"));
    assert!(
        String::from_utf8_lossy(&status.stdout).contains("the voter node3 has not responded"),
        "{status:?}"
    );

    until("the removal", || async {
        let leader = cluster.api(cluster.leader().await).bearer(&token);
        let removed = leader.try_send(Method::DELETE, "/v1/admin/cluster/members/node3", &[], None).await;
        removed.is_some_and(|answer| answer.status < 300 || answer.status == 404)
    })
    .await;
    wait_for_warnings(&cluster, &["node_not_voting"]).await;
}
