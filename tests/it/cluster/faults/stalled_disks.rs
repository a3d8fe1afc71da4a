//! A leader whose disk stalls for a moment stays leader; one whose disk hangs is replaced.

use std::time::{Duration, Instant};

use hellojohn_harness::bad_disk::BadDisk;
use nix::sys::signal::Signal;
use serde_json::json;

use crate::cluster::{strace_works, wait_for_same_state};
use crate::harness::api::NodeApi;
use crate::harness::cluster::{NAMES, PATIENCE, ProcessCluster};

async fn term(cluster: &ProcessCluster, name: &str) -> u64 {
    cluster.readyz(name).await.unwrap().json()["cluster"]["term"].as_u64().unwrap()
}

/// Whether the write was acknowledged. While the disk stalls its outcome may be unknown.
async fn write(api: &NodeApi, slug: &str) -> bool {
    let body = Some(json!({"name": slug}).to_string().into_bytes());
    let answer = api.try_send(reqwest::Method::PUT, &format!("/v1/admin/tenants/{slug}"), &[], body).await;
    answer.is_some_and(|answer| matches!(answer.status, 200 | 201))
}

/// Makes the leader's disk hang. Returns the leader, its term, and when that began. On a busy machine strace
/// sometimes attaches without delaying anything; then a write succeeds at once, and it is tried again.
async fn hung_leader(cluster: &ProcessCluster, token: &str) -> (BadDisk, &'static str, u64, Instant) {
    for _ in 0..5 {
        let leader = cluster.leader().await;
        let (pid, first) = (cluster.processes[leader].pid(), term(cluster, leader).await);
        let (slow, since) = (BadDisk::slow(pid, Duration::from_secs(60)).await.unwrap(), Instant::now());
        if !write(&cluster.api(leader).bearer(token), "hung").await {
            return (slow, leader, first, since);
        }
    }
    unreachable!("strace slows nothing here")
}

/// Longer than the longest election timeout. Two syncs in a row still take less than the 1.3 s after which
/// the process heartbeats end.
const STALL: Duration = Duration::from_millis(500);

/// Whether the leader stays leader although its disk stalls.
async fn stays_through_a_stall(cluster: &ProcessCluster, token: &str) -> bool {
    let leader = cluster.leader().await;
    let (pid, before) = (cluster.processes[leader].pid(), term(cluster, leader).await);
    let slow = BadDisk::slow(pid, STALL).await.unwrap();
    let began = Instant::now();
    let _in_doubt = write(&cluster.api(leader).bearer(token), "stalled").await;
    // A write that was answered sooner was not delayed: the leader had changed before.
    let mut same = began.elapsed() >= STALL;
    slow.end().await.unwrap();
    for name in NAMES {
        same = same && term(cluster, name).await == before;
    }
    same
}

/// With these timers a follower starts an election after at most 450 ms without a heartbeat.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_whose_disk_stalls_for_a_moment_stays_and_one_whose_disk_hangs_is_replaced() {
    if !strace_works() {
        println!("SKIPPED: strace is missing or may not trace; a leader with a stalling disk was not tested");
        return;
    }
    let mut cluster = ProcessCluster::prepare_without_database();
    cluster.set("RAFT_ELECTION_MIN_MS", "300");
    cluster.set("RAFT_ELECTION_MAX_MS", "450");
    cluster.start_all().await;
    let token = cluster.mint_token();
    cluster.put_tenant(&token, "before").await;
    let mut kept = false;
    // A machine that is itself delayed for longer may cause an election. A stall of this length alone must
    // not, and without the process heartbeats it would each time.
    for _ in 0..4 {
        kept = kept || stays_through_a_stall(&cluster, &token).await;
    }
    assert!(kept, "no leader outlived a stall");
    cluster.put_tenant(&token, "after").await;

    let (hung, leader, first, began) = hung_leader(&cluster, &token).await;
    let api = cluster.api(leader).bearer(&token);
    // Repeated, because a leader that was delayed while strace attached refuses the first write.
    let writing = tokio::spawn(async move {
        loop {
            let _in_doubt = write(&api, "hung").await;
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    });
    let follower = NAMES.into_iter().find(|name| *name != leader).unwrap();
    cluster
        .until(follower, "another leader", |answer| {
            let status = &answer.json()["cluster"];
            let other = &status["leader_id"];
            status["term"].as_u64() > Some(first) && !other.is_null() && other != leader
        })
        .await;
    // Earlier than its flush watchdog would end the process, which takes ten seconds.
    assert!(began.elapsed() < Duration::from_secs(8), "{:?}", began.elapsed());
    hung.end().await.unwrap();
    writing.abort();
}

/// Its heartbeats get out between the writes, so no follower's timeout ever passes.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_whose_disk_is_slow_at_every_write_is_replaced() {
    if !strace_works() {
        println!("SKIPPED: strace is missing or may not trace; a leader with a slow disk was not tested");
        return;
    }
    let (cluster, token) = ProcessCluster::start_without_database().await;
    let leader = cluster.leader().await;
    let first = term(&cluster, leader).await;
    let slow =
        BadDisk::slow_to_write(cluster.processes[leader].pid(), Duration::from_millis(300)).await.unwrap();
    let (api, began) = (cluster.api(leader).bearer(&token), Instant::now());
    let follower = NAMES.into_iter().find(|name| *name != leader).unwrap();
    let mut written = 0;
    while term(&cluster, follower).await == first {
        assert!(began.elapsed() < PATIENCE, "it still leads");
        written += 1;
        write(&api, &format!("slow-{written}")).await;
    }
    slow.end().await.unwrap();
}

async fn last_log_index(cluster: &ProcessCluster, name: &str) -> u64 {
    cluster.readyz(name).await.unwrap().json()["raft"]["last_log_index"].as_u64().unwrap()
}

/// Creates a follower that has an entry which its leader never wrote to its own disk. Kills all nodes.
/// Returns the follower, the leader and the term.
async fn a_follower_ahead_of_its_leader(
    cluster: &mut ProcessCluster,
    token: &str,
) -> (&'static str, &'static str, u64) {
    for _ in 0..5 {
        let leader = cluster.leader().await;
        let ahead = NAMES.into_iter().find(|name| *name != leader).unwrap();
        let (pid, first) = (cluster.processes[leader].pid(), term(cluster, leader).await);
        let before = last_log_index(cluster, ahead).await;
        let slow = BadDisk::slow_to_write(pid, Duration::from_secs(60)).await.unwrap();
        let api = cluster.api(leader).bearer(token);
        let mut writing = tokio::spawn(async move { write(&api, "ahead").await });
        // Before the leader's peers start an election.
        let deadline = Instant::now() + Duration::from_secs(1);
        while last_log_index(cluster, ahead).await == before && Instant::now() < deadline {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        let came = last_log_index(cluster, ahead).await > before;
        // strace sometimes attaches without delaying anything. Then the write is done.
        let done = tokio::time::timeout(Duration::from_millis(100), &mut writing).await.is_ok();
        if came && !done && term(cluster, ahead).await == first {
            // strace keeps a killed process from ending while it delays one of its calls.
            NAMES.into_iter().for_each(|name| cluster.processes[name].signal(Signal::SIGKILL).unwrap());
            slow.end().await.unwrap();
            NAMES.into_iter().for_each(|name| cluster.kill9(name));
            writing.abort();
            return (ahead, leader, first);
        }
        slow.end().await.unwrap();
        writing.abort();
        cluster.put_tenant(token, "again").await;
    }
    unreachable!("no follower ever had an entry before its leader's disk")
}

/// A leader sends entries before its own disk has them. If it is killed then, its log is shorter than its
/// follower's. It must not lead on in the same term, in which it would give the same log ids to other
/// entries.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restarted_leader_with_a_shorter_log_than_its_follower_does_not_lead_on_in_its_term() {
    if !strace_works() {
        println!(
            "SKIPPED: strace is missing or may not trace; a leader that lost what it had sent was not tested"
        );
        return;
    }
    let (mut cluster, token) = ProcessCluster::start_without_database().await;
    cluster.put_tenant(&token, "before").await;
    let (ahead, former, first) = a_follower_ahead_of_its_leader(&mut cluster, &token).await;
    cluster.start_node(former);
    cluster.start_node(ahead);
    assert_eq!(cluster.leader().await, ahead, "the one with the longer log");
    assert!(term(&cluster, ahead).await > first);
    let index = cluster.put_tenant(&token, "after").await;
    NAMES
        .into_iter()
        .filter(|name| ![ahead, former].contains(name))
        .for_each(|name| cluster.start_node(name));
    wait_for_same_state(&cluster, &token, index).await;
    for name in NAMES {
        cluster.api(name).bearer(&token).get("/v1/admin/tenants/ahead").await.expect(200);
    }
}
