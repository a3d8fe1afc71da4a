//! What a node logs and reports while its peers are down.

use crate::harness::api::NodeAnswer;
use crate::harness::cluster::ProcessCluster;
use crate::harness::node::until;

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
