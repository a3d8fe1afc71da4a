//! Commands that an operator runs during a repair.

use std::collections::BTreeMap;
use std::process::Output;
use std::time::Instant;

use serde_json::json;

use super::snapshots::{error_output, json_output};
use crate::harness::audit_rows::chain;
use crate::harness::cluster::{NAMES, PATIENCE, ProcessCluster};
use crate::harness::process::run;

/// Runs `cluster …` with the settings of a node.
fn command(cluster: &ProcessCluster, name: &str, token: &str, args: &[&str]) -> Output {
    let mut env: BTreeMap<String, String> = cluster.env(name);
    env.insert("HELLOJOHN_BEARER".to_owned(), token.to_owned());
    run(&[&["--env", "--output", "json", "cluster"], args].concat(), &env)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cluster_wait_ends_when_a_node_is_a_full_member_and_reports_what_is_missing() {
    let (mut cluster, token) = ProcessCluster::start_without_database().await;
    let leader = cluster.leader().await;
    let follower = cluster.followers().await[0];
    let unknown = command(&cluster, leader, &token, &["wait", "node9"]);
    assert_eq!(unknown.status.code(), Some(2), "{}", error_output(&unknown));
    let unnamed = command(&cluster, leader, &token, &["wait"]);
    assert_eq!(unnamed.status.code(), Some(2), "{}", error_output(&unnamed));

    // The machine is replaced by one with an empty disk.
    cluster.kill9(follower);
    std::fs::remove_dir_all(cluster.root(follower)).unwrap();
    let index = cluster.put_tenant(&token, "meanwhile").await;
    let away = command(&cluster, leader, &token, &["wait", follower, "--timeout", "1s"]);
    assert_eq!(away.status.code(), Some(5), "{}", error_output(&away));
    assert!(error_output(&away).contains("no answer"), "{}", error_output(&away));
    cluster.start_node(follower);
    let back = json_output(&command(&cluster, leader, &token, &["wait", follower, "--timeout", "60s"]));
    let ready = &back["node"]["readyz"];
    assert_eq!((&ready["cluster"]["node_id"], &ready["cluster"]["voter"]), (&json!(follower), &json!(true)));
    assert!(ready["raft"]["applied_index"].as_u64() >= Some(index), "{ready}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_without_a_quorum_saves_its_state_only_with_a_flag() {
    let (mut cluster, token) = ProcessCluster::start_without_database().await;
    let last = cluster.followers().await[0];
    for name in NAMES.into_iter().filter(|name| *name != last) {
        cluster.kill9(name);
    }
    let file = cluster.dir.path().join("old.snap");
    let save = ["snapshot", "save", &file.display().to_string()];
    let refused = command(&cluster, last, &token, &save);
    assert_eq!(refused.status.code(), Some(5), "{}", error_output(&refused));
    assert!(
        error_output(&refused).contains("--without-quorum") && !file.exists(),
        "{}",
        error_output(&refused)
    );
    json_output(&command(&cluster, last, &token, &[&save[..], &["--without-quorum"]].concat()));
    assert!(file.exists());
}

/// The survivor was down when the others acknowledged writes, and the others are lost.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn after_a_recovery_the_lost_writes_are_listed_from_the_database() {
    let mut cluster = ProcessCluster::prepare().await;
    cluster.set("FLAGS_MIGRATE", "true");
    cluster.start_all().await;
    let token = cluster.mint_token();
    cluster.put_tenant(&token, "kept").await;
    let survivor = cluster.followers().await[0];
    let old = cluster.readyz(survivor).await.unwrap().json()["cluster"]["cluster_id"].clone();
    cluster.stop(survivor);
    let lost = ["lost-one", "lost-two"];
    for slug in lost {
        cluster.put_tenant(&token, slug).await;
    }
    let mut connection = cluster.db.as_ref().unwrap().connection().await;
    let deadline = Instant::now() + PATIENCE;
    while !chain(&mut connection)
        .await
        .iter()
        .any(|r| r.tenant.as_ref().is_some_and(|t| t.as_str() == lost[1]))
    {
        assert!(Instant::now() < deadline, "the record does not reach the database");
        tokio::time::sleep(std::time::Duration::from_millis(50)).await;
    }
    for name in NAMES.into_iter().filter(|name| *name != survivor) {
        cluster.kill9(name);
    }
    let root = cluster.root(survivor).display().to_string();
    let recover = ["recover", "--data", &root, "--cluster-id", old.as_str().unwrap(), "--i-accept-data-loss"];
    let recovered = json_output(&command(&cluster, survivor, &token, &recover));
    let listed: Vec<_> = recovered["lost"].as_array().unwrap().iter().collect();
    let tenants: Vec<_> = listed.iter().filter(|record| record["action"] == "tenant.put").collect();
    assert_eq!(tenants.len(), lost.len(), "{recovered}");
    for (record, slug) in tenants.into_iter().zip(lost) {
        assert_eq!((&record["tenant"], &record["actor"]), (&json!(slug), &json!("_system/break-glass")));
    }

    // The sequence numbers are reused in the new cluster with other hashes, so earlier losses are not listed
    // again.
    cluster.start_node(survivor);
    cluster.put_tenant(&token, "after").await;
    cluster.stop(survivor);
    let old = recovered["cluster_id"].as_str().unwrap();
    let again = ["recover", "--data", &root, "--cluster-id", old, "--i-accept-data-loss"];
    let again = json_output(&command(&cluster, survivor, &token, &again));
    assert_eq!(again["lost"], json!([]), "{again}");
}
