//! With `CLUSTER_FOLLOW_NODES` the members follow a file of nodes, without restarts and commands.

use std::time::Instant;

use serde_json::json;

use crate::cluster::{wait_everywhere, wait_for_same_state};
use crate::harness::cluster::{NAMES, PATIENCE, ProcessCluster};
use crate::harness::process::{BINARY, pause, start_group};
use crate::harness::tenant_writer::TenantWriter;

const FIVE: [&str; 5] = ["node1", "node2", "node3", "node4", "node5"];
const ADDED: [&str; 2] = ["node4", "node5"];

/// Writes the file of each of `readers`, with the nodes `listed`.
fn list(cluster: &ProcessCluster, readers: &[&str], listed: &[&str]) {
    list_with_learners(cluster, readers, listed, &[]);
}

/// As [`list`]. `learners` are those of the listed nodes that get no vote.
pub(crate) fn list_with_learners(
    cluster: &ProcessCluster,
    readers: &[&str],
    listed: &[&str],
    learners: &[&str],
) {
    let (mut nodes, mut redirects) = (Vec::new(), Vec::new());
    for name in listed {
        nodes.push(format!("{name}={}", cluster.nodes[name].raft));
        redirects.push(format!("{name}={}", cluster.url(name)));
    }
    let (nodes, redirects, learners) = (nodes.join(","), redirects.join(","), learners.join(","));
    let text = format!("CLUSTER_NODES={nodes}\nLEADER_REDIRECTS={redirects}\nCLUSTER_LEARNERS={learners}\n");
    for reader in readers {
        let new = cluster.dir.path().join("new.env");
        std::fs::write(&new, &text).unwrap();
        std::fs::rename(new, file_of(cluster, reader)).unwrap();
    }
}

fn file_of(cluster: &ProcessCluster, name: &str) -> String {
    cluster.dir.path().join(format!("{name}.env")).display().to_string()
}

/// Starts a node that has its lists from its file.
pub(crate) fn start(cluster: &mut ProcessCluster, name: &'static str) {
    let mut env = cluster.env(name);
    env.retain(|setting, _| !matches!(setting.as_str(), "CLUSTER_NODES" | "LEADER_REDIRECTS"));
    env.insert("CLUSTER_FOLLOW_NODES".to_owned(), "1".to_owned());
    let args = ["serve", "--env", "--env-file", &file_of(cluster, name)];
    let process = start_group(BINARY, &args, &env, &cluster.log(name));
    cluster.processes.insert(name, process);
}

/// A cluster of `names`, with addresses and certificates for five, and an administrator's token.
async fn start_cluster(names: &[&'static str]) -> (ProcessCluster, String) {
    let mut cluster = ProcessCluster::prepare_without_database();
    ADDED.into_iter().for_each(|name| cluster.expect_node(name));
    let token = form_from_list(&mut cluster, names).await;
    (cluster, token)
}

/// Starts the founders, and returns an administrator's token.
pub(crate) async fn form_from_list(cluster: &mut ProcessCluster, names: &[&'static str]) -> String {
    list(cluster, names, names);
    names.iter().for_each(|name| start(cluster, name));
    for name in names {
        let index = cluster.ready(name).await["raft"]["applied_index"].as_u64().unwrap();
        cluster.projected(name, index).await;
    }
    cluster.mint_token()
}

/// The members as `name:state`, as node1 knows them.
async fn members(cluster: &ProcessCluster, token: &str) -> Vec<String> {
    let answer = cluster.api("node1").bearer(token).get("/v1/admin/cluster").await.expect(200).json();
    let members = answer["members"].as_array().unwrap().iter();
    members.map(|member| format!("{}:{}", member["name"], member["state"]).replace('"', "")).collect()
}

pub(crate) async fn wait_for_voters(cluster: &ProcessCluster, token: &str, names: &[&str]) {
    let wanted: Vec<String> = names.iter().map(|name| format!("{name}:voter")).collect();
    let deadline = Instant::now() + PATIENCE;
    loop {
        let found = members(cluster, token).await;
        if found == wanted {
            return;
        }
        assert!(Instant::now() < deadline, "{found:?}");
        pause();
    }
}

fn wait_for_log(cluster: &ProcessCluster, name: &str, text: &str) {
    let deadline = Instant::now() + PATIENCE;
    while !cluster.processes[name].log_text().contains(text) {
        assert!(Instant::now() < deadline, "{name} did not log {text}");
        pause();
    }
}

/// The order is that of Kubernetes: pods come and go first, and the file of the others changes later.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_nodes_grow_to_five_shrink_and_grow_again_under_load() {
    let (mut cluster, token) = start_cluster(&NAMES).await;
    let writer = TenantWriter::start(&cluster, &token, &NAMES, |n| format!("load-{}", n % 50));
    for round in ["empty disks", "the disks of removed members"] {
        list(&cluster, &ADDED, &FIVE);
        for name in ADDED {
            start(&mut cluster, name);
            let reason = json!(format!("waiting until CLUSTER_NODES of node1, node2, node3 has {name}"));
            cluster.until(name, round, |answer| answer.json()["cluster"]["waiting"] == reason).await;
            assert_eq!(cluster.readyz(name).await.unwrap().status, 503, "{round}");
        }
        list(&cluster, &NAMES, &FIVE);
        wait_for_voters(&cluster, &token, &FIVE).await;
        let redirects = cluster.ready("node1").await["cluster"]["leader_redirects"].take();
        assert_eq!(redirects["node5"], cluster.url("node5"));
        if round == "empty disks" {
            ADDED.into_iter().for_each(|name| cluster.stop(name));
            list(&cluster, &NAMES, &NAMES);
            wait_for_voters(&cluster, &token, &NAMES).await;
        }
    }
    let written = writer.stop().await.acknowledged;
    assert!(!written.is_empty());
    let index = cluster.put_tenant(&token, "last").await;
    wait_for_same_state(&cluster, &token, index).await;
    for slug in written.iter().collect::<std::collections::BTreeSet<_>>() {
        cluster.api("node5").bearer(&token).get(&format!("/v1/admin/tenants/{slug}")).await.expect(200);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replaced_member_stays_until_its_successor_votes() {
    let (mut cluster, token) = start_cluster(&NAMES).await;
    let gone = cluster.followers().await.into_iter().find(|name| *name != "node1").unwrap();
    let leader = cluster.leader().await;
    let listed: Vec<&str> = FIVE[..4].iter().copied().filter(|name| *name != gone).collect();
    list(&cluster, &listed, &listed);
    wait_for_log(&cluster, leader, &format!("{gone} stays until node4 has joined"));
    start(&mut cluster, "node4");
    wait_for_voters(&cluster, &token, &listed).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_goes_only_when_all_lists_agree_and_a_majority_stays() {
    let (cluster, token) = start_cluster(&FIVE).await;
    let leader = cluster.leader().await;
    let others: Vec<&str> = FIVE.into_iter().filter(|name| *name != leader).collect();

    list(&cluster, &[leader], &[leader, others[0]]);
    wait_for_log(&cluster, leader, "must keep a majority");
    assert_eq!(cluster.ready(leader).await["cluster"]["peers_configured"], 5);

    let (gone, staying) = (others[3], [leader, others[0], others[1], others[2]]);
    list(&cluster, &[leader], &staying);
    wait_for_log(&cluster, leader, "differs from that of");
    assert!(members(&cluster, &token).await.contains(&format!("{gone}:voter")));
    // Until it is removed it gets the log, or it would serve an old state.
    let index = cluster.put_tenant(&token, "meanwhile").await;
    wait_everywhere(&cluster, index).await;

    // The node still runs. It gives up its disk and serves nobody.
    list(&cluster, &staying, &staying);
    let mut remaining = staying.to_vec();
    remaining.sort_unstable();
    wait_for_voters(&cluster, &token, &remaining).await;
    cluster.until(gone, "out of service", |answer| answer.status == 503).await;
}
