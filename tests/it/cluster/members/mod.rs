//! Members are added, promoted and removed while the cluster runs.

pub(crate) mod learners;
mod lost_disks;
pub(crate) mod node_list;
mod old_disks;
mod quorum_loss;
mod restored_disks;

use serde_json::{Value, json};

use self::lost_disks::votes_again;
use super::{wait_everywhere, wait_for_same_state};
use crate::harness::api::{NodeAnswer, NodeApi};
use crate::harness::cluster::{NAMES, PATIENCE, ProcessCluster, tree};
use crate::harness::tenant_writer::TenantWriter;

const MEMBERS: &str = "/v1/admin/cluster/members";

/// A member's entry in a node's answer.
async fn member(api: &NodeApi, name: &str) -> Value {
    let cluster = api.get("/v1/admin/cluster").await.expect(200).json();
    let members = cluster["members"].as_array().unwrap();
    members.iter().find(|member| member["name"] == name).cloned().unwrap_or(Value::Null)
}

/// Repeats the request at the leader until it succeeds.
pub(super) async fn until_done(cluster: &ProcessCluster, token: &str, path: &str, body: Value) -> NodeAnswer {
    let deadline = std::time::Instant::now() + PATIENCE;
    loop {
        let leader = cluster.api(cluster.leader().await).bearer(token);
        let answer = leader.post(path, body.clone()).await;
        if matches!(answer.status, 200 | 201) {
            return answer;
        }
        assert!(std::time::Instant::now() < deadline, "{answer:?}");
        tokio::time::sleep(std::time::Duration::from_millis(100)).await;
    }
}

/// A member is replaced by another machine under load. The new one has everything that was acknowledged.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_is_replaced_under_load() {
    let (mut cluster, token) = ProcessCluster::start_without_database().await;
    let leader = cluster.api(cluster.leader().await).bearer(&token);
    // The nodes do not have its address yet.
    let refused = leader.post(MEMBERS, json!({"name": "node4"})).await.expect(409);
    assert_eq!(refused.code(), "member_not_ready");
    assert!(refused.json()["detail"].as_str().unwrap().contains("CLUSTER_NODES"), "{refused:?}");

    cluster.expect_node("node4");
    for name in NAMES {
        cluster.restart(name).await;
    }
    let writer = TenantWriter::start(&cluster, &token, &NAMES, |n| format!("load-{n}"));

    cluster.start_node("node4");
    cluster
        .until("node4", "told that it is no member", |answer| {
            let waiting = answer.json()["cluster"]["waiting"].to_string();
            waiting.contains("hellojohn cluster members add node4")
        })
        .await;
    until_done(&cluster, &token, MEMBERS, json!({"name": "node4"})).await;
    cluster.ready("node4").await;
    let new = cluster.api("node4").bearer(&token);
    cluster.until("node4", "a learner", |answer| answer.json()["cluster"]["role"] == "learner").await;
    assert_eq!(member(&new, "node4").await["state"], "learner");
    let promoted = until_done(&cluster, &token, &format!("{MEMBERS}/node4/promote"), json!({})).await;
    assert_eq!(promoted.json()["role"], "voter", "{promoted:?}");
    votes_again(&cluster, "node4").await;

    let leader = cluster.leader().await;
    let api = cluster.api(leader).bearer(&token);
    let own = api.delete(&format!("{MEMBERS}/{leader}")).await.expect(409);
    assert_eq!(own.code(), "member_leads");
    assert_eq!(api.delete(&format!("{MEMBERS}/node9")).await.expect(404).code(), "member_not_found");
    let gone = NAMES.into_iter().find(|name| *name != leader).unwrap();
    api.delete(&format!("{MEMBERS}/{gone}")).await.expect(204);
    let mut process = cluster.processes.remove(gone).unwrap();
    assert!(process.wait(PATIENCE).is_some_and(|status| !status.success()), "{gone} goes on");
    assert!(process.log_text().contains("was removed from the cluster"), "{}", process.log_text());

    let written = writer.stop().await.acknowledged;
    assert!(!written.is_empty());
    let index = cluster.put_tenant(&token, "last").await;
    wait_for_same_state(&cluster, &token, index).await;
    for slug in &written {
        new.get(&format!("/v1/admin/tenants/{slug}")).await.expect(200);
    }
    for name in cluster.processes.keys() {
        cluster.projected(name, index).await;
    }
    assert_eq!(tree(&cluster.root("node4")), tree(&cluster.root(leader)));

    // Its disk no longer belongs to the cluster, so it ends before it serves anybody.
    cluster.start_node(gone);
    let mut process = cluster.processes.remove(gone).unwrap();
    assert!(process.wait(PATIENCE).is_some_and(|status| !status.success()), "{gone} goes on");
}

/// An operator's command must never leave fewer live voters than a quorum.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_removal_that_would_cost_the_quorum_is_refused() {
    let (mut cluster, token) = ProcessCluster::start_without_database().await;
    let leader = cluster.leader().await;
    let [alive, dead] = cluster.followers().await[..] else { unreachable!() };
    cluster.kill9(dead);
    cluster
        .until(leader, "silent", |answer| {
            let peers = answer.json()["raft"]["peers"].as_array().unwrap().clone();
            peers.iter().any(|peer| peer["id"] == dead && peer["last_contact_ms"].as_u64() > Some(1000))
        })
        .await;
    let api = cluster.api(leader).bearer(&token);
    let refused = api.delete(&format!("{MEMBERS}/{alive}")).await.expect(409);
    assert_eq!(refused.code(), "quorum_at_risk");
    assert!(refused.json()["detail"].as_str().unwrap().contains(dead), "{refused:?}");
    api.delete(&format!("{MEMBERS}/{dead}")).await.expect(204);
    // Both of the remaining two are needed for a quorum.
    let index = cluster.put_tenant(&token, "two").await;
    wait_everywhere(&cluster, index).await;
    let last = api.delete(&format!("{MEMBERS}/{alive}")).await.expect(204);
    drop(last);
    cluster.put_tenant(&token, "one").await;
    assert_eq!(api.delete(&format!("{MEMBERS}/{leader}")).await.expect(409).code(), "member_leads");
}
