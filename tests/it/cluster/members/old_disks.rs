//! Old disks that come back, and joins that are interrupted.

use std::time::{Duration, Instant};

use serde_json::json;

use super::lost_disks::{identity, lose_the_disk_of, votes_again};
use crate::cluster::wait_everywhere;
use crate::harness::cluster::{NAMES, PATIENCE, ProcessCluster};
use crate::harness::process::{copy_dir, pause};

/// Starts a node on an empty disk and kills it as soon as it has recorded its new Raft id.
fn killed_while_joining(cluster: &mut ProcessCluster, name: &'static str) {
    let deadline = Instant::now() + PATIENCE;
    loop {
        drop(std::fs::remove_dir_all(cluster.root(name).join("raft")));
        cluster.start_node(name);
        let state = loop {
            let path = cluster.root(name).join("raft/identity.json");
            let marker: Option<serde_json::Value> =
                std::fs::read(path).ok().and_then(|bytes| serde_json::from_slice(&bytes).ok());
            let state =
                marker.map_or_else(String::new, |marker| marker["state"].as_str().unwrap().to_owned());
            if state == "joining" || state == "member" {
                break state;
            }
            assert!(Instant::now() < deadline, "{name} does not join");
            std::thread::yield_now();
        };
        cluster.kill9(name);
        if state == "joining" && identity(cluster, name)["state"] == "joining" {
            return;
        }
        assert!(Instant::now() < deadline, "{name} was never caught while it joined");
    }
}

/// The old disk comes back after another one has taken its place. It serves nobody and reports what to do.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_old_disk_is_refused_after_another_took_its_place() {
    let (mut cluster, token) = ProcessCluster::start_without_database().await;
    let name = cluster.followers().await[0];
    let (raft, old) = (cluster.root(name).join("raft"), cluster.dir.path().join("old"));
    cluster.kill9(name);
    copy_dir(&raft, &old);
    std::fs::remove_dir_all(&raft).unwrap();
    cluster.start_node(name);
    votes_again(&cluster, name).await;
    let index = cluster.put_tenant(&token, "newer").await;
    wait_everywhere(&cluster, index).await;

    cluster.kill9(name);
    std::fs::remove_dir_all(&raft).unwrap();
    copy_dir(&old, &raft);
    cluster.start_node(name);
    let mut process = cluster.processes.remove(name).unwrap();
    while process.wait(Duration::ZERO).is_none() {
        let ready = cluster.readyz(name).await;
        assert!(ready.is_none_or(|answer| answer.status != 200), "an old disk serves");
        pause();
    }
    let log = process.log_text();
    assert!(log.contains("was replaced by member"), "{log}");
    cluster.put_tenant(&token, "unmoved").await;
}

/// The old disk comes back before another one has taken its place, and continues as before.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_old_disk_continues_if_no_other_took_its_place() {
    let (mut cluster, token) = ProcessCluster::start_without_database().await;
    let [name, other] = cluster.followers().await[..] else { unreachable!() };
    let (raft, old) = (cluster.root(name).join("raft"), cluster.dir.path().join("old"));
    cluster.kill9(name);
    cluster.kill9(other);
    std::fs::rename(&raft, &old).unwrap();
    cluster.start_node(name);
    cluster
        .until(name, "not let in", |answer| {
            answer.json()["cluster"]["waiting"].to_string().contains("not let back in yet")
        })
        .await;
    cluster.kill9(name);
    std::fs::remove_dir_all(&raft).unwrap();
    std::fs::rename(&old, &raft).unwrap();
    cluster.start_node(name);
    votes_again(&cluster, name).await;
    cluster.put_tenant(&token, "with-its-vote").await;
    assert_eq!(identity(&cluster, name)["incarnation"], 1);
}

/// A member's disk is replaced by an older copy. The member ends and reports the reason; the leader goes on.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_older_copy_of_a_members_disk_is_refused_and_the_leader_goes_on() {
    let (mut cluster, token) = ProcessCluster::start_without_database().await;
    let (leader, name) = (cluster.leader().await, cluster.followers().await[0]);
    let term = cluster.ready(leader).await["cluster"]["term"].clone();
    let (raft, old, own) =
        (cluster.root(name).join("raft"), cluster.dir.path().join("old"), cluster.dir.path().join("own"));
    cluster.stop(name);
    copy_dir(&raft, &old);
    cluster.start_node(name);
    cluster.ready(name).await;
    for n in 0..20 {
        let index = cluster.put_tenant(&token, &format!("acknowledged-{n}")).await;
        wait_everywhere(&cluster, index).await;
    }

    cluster.stop(name);
    std::fs::rename(&raft, &own).unwrap();
    std::fs::rename(&old, &raft).unwrap();
    cluster.start_node(name);
    let mut process = cluster.processes.remove(name).unwrap();
    assert!(process.wait(PATIENCE).is_some_and(|status| !status.success()), "{name} goes on");
    let log = process.log_text();
    assert!(log.contains("its disk is an older copy"), "{log}");
    let status = cluster.ready(leader).await;
    assert_eq!((&status["cluster"]["role"], &status["cluster"]["term"]), (&json!("leader"), &term));
    cluster.put_tenant(&token, "unmoved").await;

    // With its own disk it is a member again.
    std::fs::remove_dir_all(&raft).unwrap();
    std::fs::rename(&own, &raft).unwrap();
    let deadline = Instant::now() + PATIENCE;
    loop {
        cluster.start_node(name);
        let mut process = cluster.processes.remove(name).unwrap();
        // It is refused for some more seconds.
        while process.wait(Duration::ZERO).is_none()
            && cluster.readyz(name).await.is_none_or(|answer| answer.status != 200)
        {
            pause();
        }
        if !process.has_ended() {
            cluster.processes.insert(name, process);
            break;
        }
        assert!(Instant::now() < deadline, "{}", process.log_text());
    }
    let index = cluster.put_tenant(&token, "whole").await;
    wait_everywhere(&cluster, index).await;
    assert_eq!(identity(&cluster, name)["incarnation"], 1);
}

/// The joining node dies, loses its disk or only its log, and comes back.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_joining_node_may_die_and_lose_its_disk_or_its_log_again() {
    let (mut cluster, token) = ProcessCluster::start_without_database().await;
    let name = cluster.followers().await[0];
    cluster.kill9(name);

    killed_while_joining(&mut cluster, name);
    cluster.start_node(name);
    votes_again(&cluster, name).await;

    cluster.kill9(name);
    killed_while_joining(&mut cluster, name);
    let given = identity(&cluster, name)["raft_id"].clone();
    // It may have died before it had a log.
    drop(std::fs::remove_dir_all(cluster.root(name).join("raft/log")));
    cluster.start_node(name);
    votes_again(&cluster, name).await;
    let now = identity(&cluster, name)["raft_id"].clone();
    assert_ne!(now, given, "a Raft id whose log was lost");

    lose_the_disk_of(&mut cluster, name).await;
    let index = cluster.put_tenant(&token, "after").await;
    wait_everywhere(&cluster, index).await;
    // No unused Raft id is left in the membership.
    let leader = cluster.api(cluster.leader().await).bearer(&token);
    let members = leader.get("/v1/admin/cluster").await.expect(200).json()["members"].clone();
    let states: Vec<_> = members.as_array().unwrap().iter().map(|member| member["state"].clone()).collect();
    assert_eq!(states, [json!("voter"), json!("voter"), json!("voter")], "{members}");
}

/// The leader dies while it admits a node. There is no quorum without it, so it has to come back first.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_leader_may_die_while_a_node_joins() {
    let (mut cluster, token) = ProcessCluster::start_without_database().await;
    let leader = cluster.leader().await;
    let name = cluster.followers().await[0];
    cluster.kill9(name);
    killed_while_joining(&mut cluster, name);
    cluster.start_node(name);
    cluster.kill9(leader);
    cluster.start_node(leader);
    votes_again(&cluster, name).await;
    let index = cluster.put_tenant(&token, "after").await;
    wait_everywhere(&cluster, index).await;
    for name in NAMES {
        cluster.ready(name).await;
    }
}
