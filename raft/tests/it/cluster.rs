//! Nodes form a cluster, replicate, restart, and lose their disks.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use hellojohn_control::{Command, Envelope};
use hellojohn_raft::snapshot::SnapshotStore;
use hellojohn_raft::types::StoredMembership;
use hellojohn_raft::{Node, NodeMode, NodeSettings, NowFn, ProposeError};

use super::harness::{
    NAMES, TestCluster, failure, put_tenant, single, start_single, wait_for_status, wait_until,
};
use super::projection::fixture::projected;

/// Starts a node with `CLUSTER_BOOTSTRAP=1`.
async fn start_flagged(cluster: &mut TestCluster, name: &str) {
    let mut settings = cluster.settings(name);
    if let NodeMode::Embedded(embedded) = &mut settings.mode {
        embedded.bootstrap = true;
    }
    cluster.start_with(settings).await;
}

/// Waits until the node reports that it waits for something that contains `part`.
async fn waits_for(cluster: &TestCluster, name: &str, part: &str) {
    let waits = |why: &Option<String>| why.as_ref().is_some_and(|why| why.contains(part));
    let status = cluster.wait_for(name, part, |status| waits(&status.waiting)).await;
    assert_eq!((status.raft.state, status.leader_id), ("Forming", None));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_nodes_form_replicate_and_project_the_same_files() {
    let mut cluster = TestCluster::formed(&NAMES).await;
    let index = cluster.put_everywhere("acme").await;
    cluster
        .wait_for_all("current files", |statuses| {
            statuses
                .values()
                .all(|s| s.fs.projected_index >= index && s.waiting.is_none() && s.raft.quorum_ok)
        })
        .await;
    let [one, two, three] = NAMES.map(|name| projected(&cluster.root(name)));
    assert!(one.contains_key(&PathBuf::from("tenants/acme/tenant.yaml")), "{:?}", one.keys());
    assert_eq!(one, two);
    assert_eq!(two, three);
    cluster.wait_for_same_state().await;
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn writes_go_on_after_the_leader_is_gone_and_it_returns_as_follower() {
    let mut cluster = TestCluster::formed(&NAMES).await;
    let old = cluster.leader().await;
    cluster.stop(&old).await;
    for i in 0..200 {
        cluster.put(&format!("t{i}")).await;
    }
    cluster.start(&old).await;
    cluster.put_everywhere("z").await;
    cluster.wait_for_same_state().await;
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_nodes_restart_with_everything_that_was_acknowledged() {
    let mut cluster = TestCluster::formed(&NAMES).await;
    for i in 0..120 {
        cluster.put(&format!("t{i}")).await;
    }
    cluster.stop_all().await;
    cluster.start_all().await;
    cluster.put_everywhere("last").await;
    for name in NAMES {
        assert_eq!(cluster.tenants(name).len(), 122, "{name}");
    }
    cluster.stop_all().await;
}

/// The node that leaves can be elected after its removal was accepted. Here it proposes that removal itself.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_hands_over_before_it_is_removed() {
    // The leader must outlast a busy machine, or an election would do the work of the hand-over.
    let mut cluster = TestCluster::formed_with(&["n1", "n2"], |settings| {
        settings.timers.election_min = Duration::from_secs(6);
        settings.timers.election_max = Duration::from_secs(7);
        settings.write_timeout = Duration::from_secs(30);
    })
    .await;
    cluster.make_leader("n1").await;
    let stays = cluster.nodes["n2"].clone();
    let command = Command::RemoveMember { name: "n1".to_owned() };
    cluster.nodes["n1"].propose(Envelope { command, ..put_tenant("unused") }).await.unwrap();
    wait_until("the removal", || stays.members().len() == 1 && stays.check_writable().is_ok()).await;
    cluster.stop("n1").await;
    cluster.put_everywhere("alone").await;

    let file = cluster.path("n2.snap");
    std::fs::write(&file, stays.archive().await.unwrap().1).unwrap();
    let store = SnapshotStore::open(&cluster.path("scratch"), u64::MAX).unwrap();
    let stored: StoredMembership =
        serde_json::from_value(store.inspect(&file).unwrap().header.meta.membership).unwrap();
    let author = stored.log_id().unwrap().leader_id.node_id;
    assert_eq!(stored.voter_ids().collect::<Vec<_>>(), [author], "the remaining voter made the change");
    cluster.stop_all().await;
}

/// A silent peer may be a member of a cluster that these two do not know.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_of_three_new_nodes_wait_for_the_third_and_name_it() {
    let mut cluster = TestCluster::new(&NAMES);
    for name in ["n1", "n2"] {
        cluster.start(name).await;
    }
    for name in ["n1", "n2"] {
        waits_for(&cluster, name, "n3").await;
    }
    let refused = cluster.nodes["n1"].propose(put_tenant("a")).await;
    assert!(matches!(refused, Err(ProposeError::Unavailable)), "{refused:?}");
    cluster.start("n3").await;
    cluster.put("a").await;
    cluster.stop_all().await;
}

/// Two nodes lose their disks and come back with bootstrap settings while the third is away.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_wiped_nodes_never_form_a_second_cluster() {
    let mut cluster = TestCluster::formed(&NAMES).await;
    let first = cluster.nodes["n3"].status().await.cluster_id.unwrap();
    cluster.stop_all().await;
    for name in ["n1", "n2"] {
        std::fs::remove_dir_all(cluster.root(name)).unwrap();
        start_flagged(&mut cluster, name).await;
    }
    for name in ["n1", "n2"] {
        waits_for(&cluster, name, "n3").await;
    }
    cluster.start("n3").await;
    for name in ["n1", "n2"] {
        waits_for(&cluster, name, &first).await;
    }
    assert!(cluster.nodes["n3"].check_writable().is_err(), "one of three has no quorum");
    assert!(cluster.tenants("n3").contains("first"));
    cluster.stop_all().await;
}

/// Only one node may form the cluster.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_flagged_nodes_wait_and_name_each_other() {
    let mut cluster = TestCluster::new(&NAMES);
    start_flagged(&mut cluster, "n1").await;
    start_flagged(&mut cluster, "n2").await;
    cluster.start("n3").await;
    for name in NAMES {
        waits_for(&cluster, name, "CLUSTER_BOOTSTRAP is set on n1 and n2").await;
    }
    cluster.stop("n2").await;
    cluster.start("n2").await;
    cluster.put("acme").await;
    cluster.stop_all().await;
}

/// The files are all that is left of its control plane.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_single_node_that_lost_its_raft_directory_stops_and_keeps_its_files() {
    let dir = tempfile::tempdir().unwrap();
    let node = start_single(single(dir.path())).await;
    let index = node.propose(put_tenant("acme")).await.unwrap().index;
    wait_for_status(&node, "the files", |status| status.fs.projected_index >= index).await;
    node.shutdown().await;
    let before = projected(dir.path());
    assert!(before.contains_key(&PathBuf::from("tenants/acme/tenant.yaml")));
    std::fs::remove_dir_all(dir.path().join("raft")).unwrap();
    let node = Node::start(single(dir.path())).await.unwrap();
    let why = failure(&node).await;
    assert!(why.contains("cluster snapshot restore") && why.contains("Nothing was deleted"), "{why}");
    node.shutdown().await;
    assert_eq!(projected(dir.path()), before);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_lost_its_raft_directory_rejoins_and_keeps_its_files() {
    let mut cluster = TestCluster::formed(&NAMES).await;
    let index = cluster.put("acme").await;
    cluster.wait_for("n2", "the files", |status| status.fs.projected_index >= index).await;
    cluster.stop("n2").await;
    let root = cluster.root("n2");
    let before = projected(&root);
    std::fs::remove_dir_all(root.join("raft")).unwrap();
    cluster.start("n2").await;
    // The others are a majority without it, so its state alone does not show that it votes.
    cluster.wait_for("n2", "a vote", |status| status.waiting.is_none() && status.voter).await;
    assert_eq!(projected(&root), before);
    cluster.stop("n1").await;
    cluster.put_everywhere("later").await;
    cluster.stop_all().await;
}

/// It could not read what the others have sealed.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_with_other_master_keys_is_not_admitted() {
    let mut cluster = TestCluster::formed(&NAMES).await;
    cluster.stop("n2").await;
    std::fs::remove_dir_all(cluster.root("n2")).unwrap();
    let mut stranger = cluster.settings("n2");
    stranger.fingerprints.signing = "another".to_owned();
    cluster.start_with(stranger).await;
    waits_for(&cluster, "n2", "SIGNING_MASTER_KEY").await;
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_disk_of_another_node_is_refused_and_both_are_named() {
    let mut cluster = TestCluster::formed(&NAMES).await;
    cluster.stop_all().await;
    let foreign = NodeSettings { root: cluster.root("n2"), ..cluster.settings("n1") };
    let error = Node::start(foreign).await.unwrap_err().to_string();
    assert!(error.contains("\"n1\"") && error.contains("\"n2\"") && error.contains("NODE_ID"), "{error}");
    let alone = NodeSettings { mode: NodeMode::Single, ..cluster.settings("n2") };
    let node = Node::start(alone).await.unwrap();
    let why = failure(&node).await;
    assert!(why.contains("CLUSTER_MODE") && why.contains("n1, n2, n3"), "{why}");
    node.shutdown().await;
}

/// A snapshot is due by the size of the log as well as by the number of entries.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_log_beyond_its_bytes_is_followed_by_a_snapshot() {
    let dir = tempfile::tempdir().unwrap();
    let settings = NodeSettings { snapshot_every: 1_000_000, max_log_bytes: 10_000, ..single(dir.path()) };
    let node = start_single(settings).await;
    for i in 0..150 {
        node.propose(put_tenant(&format!("t{i}"))).await.unwrap();
    }
    wait_for_status(&node, "a snapshot", |status| status.raft.snapshot_index > 0).await;
    node.shutdown().await;
}

/// The times of keys follow the leader's clock, so an operator has to know.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_reports_which_clock_is_hours_off() {
    let mut cluster = TestCluster::new(&NAMES);
    let mut late = cluster.settings("n3");
    let now = late.now.clone();
    late.now = NowFn(Arc::new(move || now.now().plus(Duration::from_secs(7_200))));
    cluster.start_with(late).await;
    cluster.start_all().await;
    cluster
        .wait_for_all("the difference of the clocks", |statuses| {
            let leader = statuses.values().find(|status| status.leader_id.as_ref() == Some(&status.node_id));
            leader.is_some_and(|leader| {
                leader.raft.peers.iter().all(|peer| {
                    let hours = peer.clock_ahead_ms.map(|ms| (ms + 3_600_000 / 2).div_euclid(3_600_000));
                    let expected = i64::from(peer.id == "n3") * 2 - i64::from(leader.node_id == "n3") * 2;
                    hours == Some(expected)
                })
            })
        })
        .await;
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_only_voter_waits_for_no_comparison_after_a_restart() {
    let mut cluster = TestCluster::formed(&["n1"]).await;
    cluster.stop_all().await;
    cluster.start_all().await;
    cluster.wait_for("n1", "its state", |status| status.caught_up).await;
    // Counts responses, because a busy machine delays them too. The whole wait of 5 s would give 250.
    let mut held = 0;
    while cluster.nodes["n1"].status().await.awaits_comparison {
        held += 1;
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    assert!(held < 100, "{held}");
    cluster.stop_all().await;
}
