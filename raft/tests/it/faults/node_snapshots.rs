//! Snapshots of running nodes: damaged ones, and those that a follower is sent.

#![expect(clippy::unwrap_used, reason = "helpers of tests fail the test")]

use std::path::{Path, PathBuf};
use std::time::Duration;

use hellojohn_control::Timestamp;
use hellojohn_raft::Node;
use hellojohn_raft::offline::{Disk, DiskReport, OfflineError};

use crate::harness::{NAMES, TestCluster, failure, put_tenant, single, start_single, wait_until};

/// Entries that are kept behind a snapshot.
const KEPT: u64 = 1_000;

/// The snapshot files of a node, newest first.
fn snapshots(root: &Path) -> Vec<PathBuf> {
    let mut files: Vec<PathBuf> =
        std::fs::read_dir(root.join("raft/snapshots")).unwrap().map(|entry| entry.unwrap().path()).collect();
    // Unfinished ones have another suffix.
    files.retain(|path| path.extension().is_some_and(|extension| extension == "snap"));
    files.sort();
    files.reverse();
    files
}

fn flip(path: &Path) {
    let mut bytes = std::fs::read(path).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    std::fs::write(path, bytes).unwrap();
}

/// The content of a stopped node's disk.
fn report(root: &Path) -> Result<DiskReport, OfflineError> {
    let scratch = tempfile::tempdir().unwrap();
    Disk::read(root, scratch.path()).unwrap().report(Timestamp::default())
}

fn assert_undamaged(root: &Path) {
    let report = report(root).unwrap();
    assert!(report.snapshots.iter().all(|snapshot| snapshot.damage.is_none()), "{report:?}");
}

/// Runs a single node until it has this many tenants and two snapshots, and stops it. Returns the hash of its
/// state.
async fn run_until_two_snapshots(root: &Path, tenants: u64) -> String {
    let node = start_single(single(root)).await;
    let mut written = 0;
    // A snapshot becomes due with a write, and none follows one that was being made during the last write.
    while written < tenants
        || node.status().await.raft.snapshot_index + 60 < tenants
        || snapshots(root).len() < 2
    {
        assert!(written < 4 * tenants, "no two snapshots");
        node.propose(put_tenant(&format!("t{written}"))).await.unwrap();
        written += 1;
    }
    let (_, hash) = node.state_hash().unwrap();
    node.shutdown().await;
    hash
}

/// The damaged snapshot is skipped, because the older one and the log have everything.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_with_a_damaged_snapshot_restores_its_state_from_the_older_one_and_the_log() {
    let dir = tempfile::tempdir().unwrap();
    let hash = run_until_two_snapshots(dir.path(), 220).await;
    let files = snapshots(dir.path());
    assert_eq!(files.len(), 2, "{files:?}");
    flip(&files[0]);
    let node = start_single(single(dir.path())).await;
    wait_until("the whole state", || node.state_hash().unwrap().1 == hash).await;
    node.propose(put_tenant("more")).await.unwrap();
    node.shutdown().await;
    // The handle keeps the disk locked.
    drop(node);
    // Another snapshot was made in place of the damaged one.
    assert!(!snapshots(dir.path()).contains(&files[0]));
    assert_eq!(snapshots(dir.path()).len(), 2);
    assert_undamaged(dir.path());
}

/// The log begins after the missing entries, so nothing may be served.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_without_an_undamaged_snapshot_before_its_purged_log_serves_nothing() {
    let dir = tempfile::tempdir().unwrap();
    run_until_two_snapshots(dir.path(), KEPT + 250).await;
    // A node that stops right after a snapshot may not have purged its log yet.
    let mut round = 0;
    while report(dir.path()).unwrap().log.purged_index.is_none() {
        assert!(round < 5, "the log was never purged");
        let node = start_single(single(dir.path())).await;
        for i in 0..60 {
            node.propose(put_tenant(&format!("more-{round}-{i}"))).await.unwrap();
        }
        node.shutdown().await;
        round += 1;
    }
    let files = snapshots(dir.path());
    assert_eq!(files.len(), 2, "{files:?}");
    files.iter().for_each(|file| flip(file));
    let node = Node::start(single(dir.path())).await.unwrap();
    let why = failure(&node).await;
    assert!(why.contains("raft/log was purged up to entry") && why.contains("ends at nothing"), "{why}");
    assert!(node.view().tenants().is_empty() && !node.caught_up());
    node.shutdown().await;
    drop(node);
    let error = report(dir.path()).unwrap_err().to_string();
    assert!(error.contains("entries between them are nowhere on this disk"), "{error}");
}

/// A follower was away until the log was purged, so it is sent a snapshot. While it installs that, the leader
/// makes the next one. It must arrive at the same state, with every document written once.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_follower_far_behind_catches_up_while_more_snapshots_are_made() {
    // No write may have an unknown outcome, so the leader and its writes must outlast a disk that stalls.
    let mut cluster = TestCluster::formed_with(&NAMES, |settings| {
        settings.timers.election_min = Duration::from_secs(6);
        settings.timers.election_max = Duration::from_secs(7);
        settings.write_timeout = Duration::from_secs(30);
    })
    .await;
    let leader = cluster.leader().await;
    let away = NAMES.into_iter().find(|name| *name != leader).unwrap();
    cluster.stop(away).await;
    for i in 0..KEPT + 150 {
        cluster.put_once(&format!("missed-{i}")).await;
    }
    cluster.start(away).await;
    // A snapshot is made every 50 entries, while the first one is being sent.
    let mut last = 0;
    for i in 0..400 {
        last = cluster.put_once(&format!("meanwhile-{i}")).await;
    }
    let back = &cluster.nodes[away];
    assert!(back.wait_applied(last, Duration::from_secs(60)).await, "{:?}", back.status().await);
    cluster.wait_for_same_state().await;
    let view = back.view();
    assert_eq!(u64::try_from(view.tenants().len()).unwrap(), 1 + KEPT + 150 + 400);
    assert!(view.tenants().values().all(|entry| entry.tenant.revision == 1), "nothing was applied twice");
    cluster.stop_all().await;
    // The received snapshot counts like one of its own, and two are kept.
    let held = snapshots(&cluster.root(away));
    assert!((1..=2).contains(&held.len()), "{held:?}");
    assert_undamaged(&cluster.root(away));
}

/// The leader's newest snapshot is damaged, and the one before it ends before the log begins. A follower that
/// needs a snapshot is sent a new one, and the leader has two undamaged ones again.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_with_a_damaged_snapshot_makes_another_for_a_follower_far_behind() {
    const EVERY: u64 = KEPT + 100;
    let mut cluster = TestCluster::formed_with(&NAMES, |settings| settings.snapshot_every = EVERY).await;
    let leader = cluster.leader().await;
    let away = NAMES.into_iter().find(|name| *name != leader).unwrap();
    cluster.stop(away).await;
    // A busy machine can have an election at any time, so both nodes that could lead get the damage.
    let running: Vec<&str> = NAMES.into_iter().filter(|name| *name != away).collect();
    let mut written = 0;
    for name in &running {
        // The log is purged when none of its entries is being sent.
        while cluster.nodes[*name].status().await.raft.purged_index <= EVERY + KEPT / 10
            || snapshots(&cluster.root(name)).len() != 2
        {
            assert!(written < 4 * EVERY, "two snapshots were not made");
            for _ in 0..50 {
                cluster.put(&format!("missed-{written}")).await;
                written += 1;
            }
        }
    }
    // A restart ends the transfer of a snapshot that was read before the damage. A new leader reads none until the
    // follower answers.
    for name in &running {
        cluster.stop(name).await;
        cluster.start(name).await;
        cluster.put_everywhere(&format!("restarted-{name}")).await;
    }
    let roots: Vec<PathBuf> = running.iter().map(|name| cluster.root(name)).collect();
    let damaged: Vec<PathBuf> = roots.iter().map(|root| snapshots(root).remove(0)).collect();
    damaged.iter().for_each(|file| flip(file));
    cluster.start(away).await;
    cluster.put_everywhere("last").await;
    cluster.wait_for_same_state().await;
    for name in &running {
        let ended = tokio::time::timeout(Duration::ZERO, cluster.nodes[*name].failed()).await;
        assert!(ended.is_err(), "{name} ended: {ended:?}");
    }
    cluster.stop_all().await;
    let sender = damaged.iter().position(|file| !file.exists()).expect("a damaged snapshot was replaced");
    assert_eq!(snapshots(&roots[sender]).len(), 2);
    assert_undamaged(&roots[sender]);
}
