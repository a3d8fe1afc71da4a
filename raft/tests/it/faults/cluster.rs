//! Faults of a running cluster in one process: links that are cut or lose messages, and parts of a disk that are
//! lost.

use std::time::{Duration, Instant};

use hellojohn_raft::{ProposeError, RaftTimers, Role};

use crate::harness::{NAMES, TestCluster, failure, put_tenant, wait_for_status, wait_until};

/// Its writes fail, it stops reporting itself as leader, and the majority goes on. It is away until the log
/// is purged, so that a snapshot takes the place of the write that it had in progress. When it leads again,
/// it takes writes again.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_cut_off_in_the_middle_of_a_write_steps_aside_and_can_lead_again_after_a_snapshot() {
    let mut cluster = TestCluster::linked(|_| {}).await;
    cluster.put("a").await;
    let old = cluster.leader().await;
    let node = cluster.nodes[&old].clone();
    cluster.connect(&old, false);
    let cut = Instant::now();
    let pending = tokio::spawn({
        let node = node.clone();
        async move { node.propose(put_tenant("pending")).await }
    });
    // One wait for all three: on a busy machine, an answer from before the cut can still restore the quorum.
    wait_for_status(&node, "the old leader steps aside", |status| {
        status.role == Role::Follower && !status.raft.quorum_ok && node.check_writable().is_err()
    })
    .await;
    assert!(cut.elapsed() < Duration::from_secs(3), "{:?}", cut.elapsed());
    assert_eq!(pending.await.unwrap().unwrap_err(), ProposeError::OutcomeUnknown);

    let pending_at = node.status().await.raft.last_log_index;
    loop {
        let index = cluster.put("b").await;
        let leader = cluster.leader().await;
        assert_ne!(leader, old);
        // A thousand entries are kept behind a snapshot, and those that are being sent.
        if cluster.nodes[&leader].status().await.raft.snapshot_index > pending_at + 1_150 {
            break;
        }
        assert!(index < 3_000, "no snapshot");
    }
    cluster.connect(&old, true);
    cluster.put_everywhere("c").await;
    cluster.make_leader(&old).await;
    node.propose(put_tenant("again")).await.unwrap();
    drop(node);
    cluster.stop_all().await;
}

/// A node that cannot reach a majority does not start an election (PreVote). If it raised its term, the
/// leader would have to step down once the node is back.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_follower_that_was_cut_off_raises_no_term_and_ends_no_leadership() {
    let mut cluster = TestCluster::linked(|_| {}).await;
    cluster.put("a").await;
    let leader = cluster.leader().await;
    let follower = NAMES.into_iter().find(|name| *name != leader).unwrap();
    let term = cluster.nodes[&leader].status().await.term;
    let cut = Instant::now();
    cluster.connect(follower, false);
    wait_until("time for several elections", || cut.elapsed() > Duration::from_secs(4)).await;
    let alone = cluster.nodes[follower].status().await;
    assert_eq!((alone.leader_id, alone.term), (None, term));
    cluster.connect(follower, true);
    cluster.put_everywhere("b").await;
    for name in NAMES {
        let status = cluster.nodes[name].status().await;
        assert_eq!((status.leader_id.as_deref(), status.term), (Some(leader.as_str()), term), "{name}");
    }
    cluster.stop_all().await;
}

/// A node that lost its log has forgotten its vote and the writes that it acknowledged. It could help to
/// elect a leader that lacks them.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_that_lost_its_log_but_kept_its_marker_is_refused() {
    let mut cluster = TestCluster::formed(&NAMES).await;
    cluster.stop("n2").await;
    std::fs::remove_dir_all(cluster.root("n2").join("raft/log")).unwrap();
    cluster.start("n2").await;
    let why = failure(&cluster.nodes["n2"]).await;
    assert!(why.contains("identity.json") && why.contains("the log was lost"), "{why}");
    assert!(cluster.nodes["n2"].view().tenants().is_empty());
    cluster.stop_all().await;
}

/// Timers for bad networks: an append may take half of the election minimum.
fn calm() -> RaftTimers {
    RaftTimers {
        heartbeat: Duration::from_millis(150),
        election_min: Duration::from_secs(4),
        election_max: Duration::from_millis(4_600),
    }
}

/// A leader without its quorum reports itself as leader for half the election minimum, here 2 s, and lets
/// writes wait until the longest election timeout is over.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_write_at_a_leader_whose_quorum_is_late_waits_for_it_and_is_refused_when_it_does_not_come() {
    let mut cluster = TestCluster::linked(|settings| settings.timers = calm()).await;
    cluster.put("before").await;
    let name = cluster.leader().await;
    let leader = cluster.nodes[&name].clone();

    cluster.connect(&name, false);
    wait_until("the quorum is late", || leader.check_writable().is_err()).await;
    let write = tokio::spawn({
        let leader = leader.clone();
        async move { leader.propose(put_tenant("waits")).await }
    });
    tokio::time::sleep(Duration::from_millis(100)).await;
    assert!(!write.is_finished(), "the write does not wait");
    cluster.connect(&name, true);
    let written = write.await.unwrap();
    assert!(written.is_ok(), "{written:?}");

    cluster.connect(&name, false);
    let cut = Instant::now();
    // Not earlier: an answer of the quorum counts from the time of the request, and the last request took
    // long.
    wait_until("the quorum is late again", || {
        cut.elapsed() > calm().leader_silence() && leader.check_writable().is_err()
    })
    .await;
    assert_eq!(leader.propose(put_tenant("refused")).await.unwrap_err(), ProposeError::Unavailable);
    assert!(cut.elapsed() >= Duration::from_secs(3), "it was refused after {:?}", cut.elapsed());
    let began = Instant::now();
    assert_eq!(leader.propose(put_tenant("refused")).await.unwrap_err(), ProposeError::Unavailable);
    assert!(
        began.elapsed() < Duration::from_secs(1),
        "the wait is over, and was again {:?}",
        began.elapsed()
    );
    cluster.connect(&name, true);
    cluster.put_everywhere("after").await;
    for name in NAMES {
        let tenants = cluster.tenants(name);
        assert!(tenants.contains("waits") && !tenants.contains("refused"), "{tenants:?}");
    }
    cluster.stop_all().await;
}

/// An append may take half the election minimum, here 2 s, and each follower has one in progress. If each
/// lost one delayed the next for that long, these writes would take half a minute.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_network_that_loses_half_of_the_calls_slows_writes_down_and_does_not_stop_them() {
    let mut cluster = TestCluster::linked(|settings| settings.timers = calm()).await;
    cluster.put("before").await;
    for link in cluster.links.values() {
        link.shape.send_modify(|shape| shape.is_lossy = true);
    }
    let began = Instant::now();
    for number in 0..30 {
        cluster.put(&format!("lossy-{number}")).await;
    }
    let took = began.elapsed();
    assert!(took < Duration::from_secs(15), "30 writes took {took:?}");
    for link in cluster.links.values() {
        link.shape.send_modify(|shape| shape.is_lossy = false);
    }
    cluster.stop_all().await;
}
