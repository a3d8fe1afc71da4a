//! Clusters that meet a database which is not theirs.

use serde_json::json;

use super::{ANN, Production};
use crate::cluster::backups::{assert_refused, command};
use crate::cluster::snapshots::json_output;
use crate::cluster::{login, person};
use crate::harness::cluster::{NAMES, ProcessCluster};
use crate::harness::node::until;

const OTHER_KEY: &str = "YW5vdGhlciBtYXN0ZXIga2V5LCAzMiBieXRlcyBsb24=";

/// The node is out of traffic and publishes no keys, for this reason.
async fn is_refused(cluster: &ProcessCluster, node: &str, reason: &str) {
    let ready = cluster
        .until(node, "refused", |answer| {
            let ready = answer.json();
            ready["code"] == "db_of_other_cluster" && ready["checks"]["db"].to_string().contains(reason)
        })
        .await;
    assert!(ready["checks"]["db"].to_string().contains("hellojohn databases accept"), "{ready}");
    for path in ["/readyz?for=lb", "/.well-known/jwks.json", "/.well-known/openid-configuration"] {
        let answer = cluster.api(node).get(path).await.expect(503);
        assert!(!String::from_utf8_lossy(&answer.body).contains("cluster_not_formed"), "{path}");
    }
}

/// One node with its own disk and these settings, on the database of production.
fn other_machine(production: &Production, settings: &[(&str, &str)]) -> ProcessCluster {
    let mut other = ProcessCluster::prepare_without_database();
    other.nodes.retain(|name, _| *name == "node1");
    for name in ["STORAGE_DSN", "BACKUP_DSN"] {
        other.set(name, &production.cluster.env[name]);
    }
    other.set("FLAGS_MIGRATE", "1");
    for (name, value) in settings {
        other.set(name, value);
    }
    other
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stray_node_with_the_production_dsn_changes_nothing() {
    let mut production = Production::start().await;
    let location = production.cluster.env["BACKUP_LOCATION"].clone();
    let mut stray =
        other_machine(&production, &[("SECRETBOX_MASTER_KEY", OTHER_KEY), ("BACKUP_LOCATION", &location)]);
    production.back_up();
    let check = command(&stray, &["config", "check"], &[]);
    assert!(String::from_utf8_lossy(&check.stdout).contains("belongs to cluster"), "{check:?}");
    stray.start_node("node1");
    is_refused(&stray, "node1", "belongs to another cluster").await;
    stray.mint_token();
    for args in [&["migrate"][..], &["backup"], &["databases", "end-sessions", "--yes"]] {
        let output = command(&stray, args, &[]);
        assert!(String::from_utf8_lossy(&output.stderr).contains("belongs to another cluster"), "{output:?}");
        assert!(!output.status.success());
    }
    let admin = stray.admin("node1");
    let accept = || admin.post("/v1/admin/databases/accept", json!({}));
    until("the new cluster has raised its format", || async { accept().await.status != 409 }).await;
    let accepted = accept().await.expect(422);
    assert_eq!(accepted.json()["errors"][0]["code"], "in_use");

    stray.stop("node1");
    stray.set("STORAGE_DSN", "postgres://nobody@localhost/none?host=/nonexistent");
    stray.start_node("node1");
    let ready =
        stray.until("node1", "refused", |answer| answer.json()["code"] == "db_of_other_cluster").await;
    assert!(ready["failing"].to_string().contains("has refused this cluster"), "{ready}");
    stray.api("node1").get("/.well-known/jwks.json").await.expect(503);

    production.has_lost_nothing_at("node2").await;
    assert_eq!(production.archives(), 1);
    assert_eq!(production.count("SELECT count(DISTINCT cluster_id) FROM node_heartbeats").await, 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn after_the_loss_of_all_disks_the_empty_cluster_waits_for_the_restore() {
    let mut production = Production::start().await;
    let good = production.back_up();
    production.destroy_disks();
    NAMES.into_iter().for_each(|name| production.cluster.start_node(name));
    for name in NAMES {
        is_refused(&production.cluster, name, "hellojohn restore --missing-only").await;
    }
    assert_refused(&command(&production.cluster, &["backup"], &[("BACKUP_KEEP", "1")]), 4, "another cluster");
    assert_eq!(production.archives(), 1);
    // Without the databases, nothing tells the empty cluster from a new one.
    let blind = [("BACKUP_KEEP", "1"), ("BACKUP_DATABASES", "0")];
    let [_, second] = [(); 2].map(|()| json_output(&command(&production.cluster, &["backup"], &blind)));
    assert!(second["kept"][0].as_str().unwrap().starts_with(&good), "{second}");
    assert_eq!(production.archives(), 2);
    let too_early = command(&production.cluster, &["restore", "--missing-only"], &[]);
    let note = String::from_utf8_lossy(&too_early.stderr);
    assert!(note.contains("exit code 0") && note.contains("stop all nodes"), "{too_early:?}");
    assert_eq!((too_early.status.code(), &json_output(&too_early)["restored"]), (Some(0), &json!([])));
    assert!(
        json_output(&too_early)["kept"].to_string().contains("the control plane, because a node has used")
    );

    production.destroy_disks();
    assert_eq!(
        json_output(&command(&production.cluster, &["restore", "--missing-only"], &[]))["place"],
        good
    );
    json_output(&command(&production.cluster, &["migrate"], &[]));
    production.cluster.start_all().await;
    production.has_lost_nothing_at("node3").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn old_voters_that_return_after_a_recovery_are_refused() {
    let mut production = Production::start().await;
    let cluster = &mut production.cluster;
    let old = cluster.ready("node1").await["cluster"]["cluster_id"].as_str().unwrap().to_owned();
    NAMES.into_iter().for_each(|name| cluster.kill9(name));
    let data = cluster.root("node1").display().to_string();
    let recover = ["cluster", "recover", "--data", &data, "--cluster-id", &old, "--i-accept-data-loss"];
    json_output(&command(cluster, &recover, &[]));
    cluster.start_node("node1");
    cluster.ready("node1").await;
    // The old voters know nothing of this client, and would revoke its sessions.
    let token = cluster.mint_token();
    cluster.put(&token, "/v1/admin/tenants/acme/clients/newer", &json!({"client_type": "public"})).await;
    let mut credentials = person(ANN);
    credentials["client_id"] = json!("newer");
    let newer = cluster.api("node1").post("/v1/auth/login", credentials).await.expect(200).json();

    // Also while the new owner writes nothing.
    cluster.stop("node1");
    for name in ["node2", "node3"] {
        cluster.start_node(name);
    }
    cluster.leader().await;
    for name in ["node2", "node3"] {
        is_refused(cluster, name, "has taken it over").await;
        let refused = cluster.api(name).post("/v1/auth/login", person(ANN)).await.expect(503).json();
        assert!(refused["detail"].to_string().contains("belongs to another cluster"), "{refused}");
    }
    for name in ["node2", "node3"] {
        cluster.kill9(name);
    }
    cluster.start_node("node1");
    cluster.ready("node1").await;
    let refresh = json!({"refresh_token": newer["refresh_token"]});
    cluster.api("node1").post("/v1/auth/refresh", refresh).await.expect(200);
    production.has_lost_nothing_at("node1").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_trial_restore_takes_nothing_until_an_operator_confirms_it() {
    let mut production = Production::start().await;
    let archive = production.back_up();
    let mut trial = other_machine(&production, &[]);
    json_output(&command(&trial, &["restore", &archive, "--missing-only"], &[]));
    trial.start_node("node1");
    is_refused(&trial, "node1", "has gone on using it").await;
    production.has_lost_nothing_at("node1").await;

    // A long pause of production, and a restart of the trial, change nothing.
    NAMES.into_iter().for_each(|name| production.cluster.kill9(name));
    trial.stop("node1");
    production
        .execute(
            "UPDATE commit_probes SET at = at - interval '1 day'; UPDATE node_heartbeats SET at = at - interval '1 day'; \
             UPDATE database_owner SET since = since - interval '1 day'; \
             UPDATE jobs SET next_at = next_at - interval '1 day' WHERE name LIKE 'contact.%'",
        )
        .await;
    trial.start_node("node1");
    is_refused(&trial, "node1", "has gone on using it").await;
    production.cluster.start_all().await;

    let (token, url) = (trial.mint_token(), trial.url("node1"));
    let admin = [("HELLOJOHN_BEARER", token.as_str()), ("HELLOJOHN_ADMIN_URL", url.as_str())];
    let refused = command(&trial, &["databases", "accept"], &admin);
    assert!(
        !refused.status.success() && String::from_utf8_lossy(&refused.stderr).contains("--force"),
        "{refused:?}"
    );
    json_output(&command(&trial, &["databases", "accept", "--force"], &admin));
    trial.ready("node1").await;
    login(&trial.api("node1"), ANN).await;
    for name in NAMES {
        is_refused(&production.cluster, name, "has taken it over").await;
    }
}
