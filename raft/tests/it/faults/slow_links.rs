//! Links with a long delay or little bandwidth, and leaders that only some voters hear.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use hellojohn_raft::{Node, NodeSettings, NodeStatus};

use crate::harness::{NAMES, TestCluster, put_tenant, wait_until};

const FIVE: [&str; 5] = ["n1", "n2", "n3", "n4", "n5"];

/// Waits until one of `nodes` leads, and writes there.
async fn write_among(cluster: &TestCluster, nodes: &[&str]) {
    wait_until("a new leader", || nodes.iter().any(|name| cluster.nodes[*name].check_writable().is_ok()))
        .await;
    cluster.put("after").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_whose_responses_come_late_is_replaced() {
    let mut cluster = TestCluster::linked(|_| {}).await;
    cluster.make_leader("n1").await;
    for follower in ["n2", "n3"] {
        cluster
            .link("n1", follower)
            .shape
            .send_modify(|shape| shape.response_delay = Duration::from_millis(400));
        cluster
            .link(follower, "n1")
            .shape
            .send_modify(|shape| shape.response_delay = Duration::from_millis(400));
    }
    write_among(&cluster, &["n2", "n3"]).await;
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_that_one_of_five_voters_hears_is_replaced() {
    let mut cluster = TestCluster::linked_nodes(&FIVE, |_| {}).await;
    cluster.make_leader("n1").await;
    cluster.stop("n5").await;
    for (from, to) in [("n1", "n3"), ("n3", "n1"), ("n1", "n4"), ("n4", "n1")] {
        cluster.link(from, to).open.send_replace(false);
    }
    write_among(&cluster, &["n2", "n3", "n4"]).await;
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_follower_of_a_leader_without_a_quorum_reports_none_until_a_majority_is_back() {
    let mut cluster = TestCluster::formed(&FIVE).await;
    cluster.make_leader("n1").await;
    for name in ["n3", "n4", "n5"] {
        cluster.stop(name).await;
    }
    // For longer than a leader that tried again by the clock would be silent.
    let mut last_quorum = Instant::now();
    let began = last_quorum;
    while last_quorum.elapsed() < Duration::from_secs(4) {
        if cluster.nodes["n2"].status().await.raft.quorum_ok {
            last_quorum = Instant::now();
        }
        assert!(began.elapsed() < Duration::from_secs(60), "n2 keeps reporting a quorum");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    cluster.start("n3").await;
    cluster.put_everywhere("after").await;
    cluster.stop_all().await;
}

fn patient(settings: &mut NodeSettings) {
    settings.write_timeout = Duration::from_secs(60);
}

/// Writes one entry of this size, and returns its index.
async fn write_large(leader: &Node, bytes: usize) -> Option<u64> {
    let mut envelope = put_tenant("large");
    envelope.request_id = "r".repeat(bytes);
    leader.propose(envelope).await.ok().map(|written| written.index)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_large_entry_is_committed_over_links_of_one_megabit() {
    commit_large_entry(Duration::ZERO).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_large_entry_is_committed_while_the_heartbeats_queue_behind_it() {
    commit_large_entry(Duration::from_millis(400)).await;
}

/// The entry takes 4 s, which is longer than a leader without responses would last.
async fn commit_large_entry(queueing: Duration) {
    let mut cluster = TestCluster::linked(patient).await;
    for link in cluster.links.values() {
        link.shape.send_modify(|shape| shape.bytes_per_second = Some(125_000));
    }
    // A busy machine can cause an election by itself, so one attempt of several must go through.
    let mut written = None;
    for _ in 0..3 {
        let leader = cluster.leader().await;
        let fill_queues = async {
            for (after_ms, delay) in [(300, queueing), (3_500, Duration::ZERO)] {
                tokio::time::sleep(Duration::from_millis(after_ms)).await;
                cluster
                    .links
                    .values()
                    .for_each(|link| link.shape.send_modify(|shape| shape.response_delay = delay));
            }
        };
        written = tokio::join!(write_large(&cluster.nodes[&leader], 500_000), fill_queues).0;
        if written.is_some() {
            break;
        }
    }
    assert!(written.is_some());
    cluster.put_everywhere("after").await;
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_follower_catches_up_over_a_link_of_one_megabit() {
    let mut cluster = TestCluster::linked(patient).await;
    cluster.make_leader("n1").await;
    cluster.connect("n3", false);
    let mut written = 0;
    while written < 12 {
        let leader = cluster.leader().await;
        written += usize::from(write_large(&cluster.nodes[&leader], 50_000).await.is_some());
    }
    for from in &NAMES[..2] {
        cluster.link(from, "n3").shape.send_modify(|shape| shape.bytes_per_second = Some(125_000));
    }
    cluster.connect("n3", true);
    cluster.put_everywhere("after").await;
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_leader_reports_for_how_long_a_follower_has_lacked_an_entry() {
    let mut cluster = TestCluster::formed(&NAMES).await;
    cluster.stop("n3").await;
    cluster.put("missed").await;
    let lag_of_n3 = |all: &BTreeMap<String, NodeStatus>| {
        let peers = all.values().flat_map(|status| &status.raft.peers);
        peers.filter(|peer| peer.id == "n3" && peer.votes).find_map(|peer| peer.lag_time)
    };
    cluster.wait_for_all("a lag", |all| lag_of_n3(all) > Some(Duration::from_secs(1))).await;
    cluster.start("n3").await;
    cluster.wait_for_all("no lag", |all| lag_of_n3(all) == Some(Duration::ZERO)).await;
    cluster.stop_all().await;
}

/// The snapshot takes several times as long as a leader without a quorum lasts.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_stays_while_its_quorum_waits_for_a_snapshot() {
    let mut cluster = TestCluster::linked_nodes(&FIVE, patient).await;
    cluster.make_leader("n1").await;
    cluster.stop("n5").await;
    let missed = cluster.put("missed").await;
    let mut written = 0;
    for name in &FIVE[..2] {
        while cluster.nodes[*name].status().await.raft.purged_index <= missed {
            assert!(written < 4_000, "the log was never purged");
            cluster.put(&format!("tenant-{written}")).await;
            written += 1;
        }
    }
    let bytes = u32::try_from(cluster.nodes["n1"].archive().await.unwrap().1.len()).unwrap();
    for from in &FIVE[..2] {
        cluster.link(from, "n5").shape.send_modify(|shape| shape.bytes_per_second = Some(bytes / 6));
    }
    cluster.stop("n3").await;
    cluster.stop("n4").await;
    cluster.start("n5").await;
    cluster.put_everywhere("after").await;
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn retries_of_a_large_write_do_not_pile_up_in_the_log() {
    let mut cluster = TestCluster::linked(|_| {}).await;
    for link in cluster.links.values() {
        link.shape.send_modify(|shape| shape.bytes_per_second = Some(125_000));
    }
    let leader = cluster.nodes[&cluster.leader().await].clone();
    // The entry takes 8 s, and each attempt 2 s.
    write_large(&leader, 1_000_000).await;
    let before = leader.status().await;
    for _ in 0..2 {
        write_large(&leader, 1_000_000).await;
    }
    let after = leader.status().await;
    // A busy machine can cause an election, or delay the attempts until the first entry has arrived.
    if (after.term, after.raft.applied_index) == (before.term, before.raft.applied_index) {
        assert_eq!(after.raft.last_log_index, before.raft.last_log_index);
    }
    drop(leader);
    cluster.stop_all().await;
}
