//! An older copy of PostgreSQL takes the primary's place.

use std::fs;
use std::path::Path;

use hellojohn::boot::private_postgres::{PrivatePostgres, PrivatePostgresOptions};
use serde_json::{Value, json};

use super::{ANN, Production};
use crate::cluster::login;
use crate::cluster::members::learners::metrics_of;
use crate::cluster::snapshots::json_output;
use crate::harness::cluster::NAMES;
use crate::harness::memory_directory::memory_directory;
use crate::harness::node::until;
use crate::harness::process::copy_dir;

const NOTICED: &str =
    "SELECT count(*) FROM audit_events WHERE tenant = '_system' AND action = 'database.lost_time'";

async fn start_server(directory: &Path) -> PrivatePostgres {
    PrivatePostgres::start(PrivatePostgresOptions::kept(directory.join("pg"))).await.unwrap()
}

/// The numbers of the heartbeats that the nodes have on their disks.
fn remembered(production: &Production) -> [u64; 3] {
    NAMES.map(|name| {
        let bytes = fs::read(production.cluster.root(name).join("raft/heartbeats.json")).unwrap_or_default();
        serde_json::from_slice::<Value>(&bytes).unwrap_or_default()[0]["heartbeat"]["number"]
            .as_u64()
            .unwrap_or(0)
    })
}

/// Copies the server, and then logs Ann out. Returns the copy, which lacks the logout.
async fn copy_before_logout(
    production: &Production,
    server: PrivatePostgres,
    directory: &Path,
) -> tempfile::TempDir {
    let copy = memory_directory();
    until("a heartbeat", || async { production.count("SELECT count(*) FROM node_heartbeats").await > 0 })
        .await;
    let newest = production.count("SELECT max(number) FROM node_heartbeats").await.unsigned_abs();
    server.stop();
    copy_dir(directory, copy.path());
    let server = start_server(directory).await;
    let logout = json!({"refresh_token": production.refresh_token});
    production.cluster.api("node1").post("/v1/auth/logout", logout).await.expect(204);
    until("later heartbeats", || async { remembered(production).iter().all(|number| *number > newest + 3) })
        .await;
    assert_eq!(production.count(NOTICED).await, 0, "a restart loses nothing");
    server.stop();
    copy
}

fn put_back(copy: &Path, directory: &Path) {
    fs::remove_dir_all(directory.join("pg")).unwrap();
    copy_dir(copy, directory);
}

async fn refresh(production: &Production, token: &Value) -> u16 {
    production.cluster.api("node3").post("/v1/auth/refresh", json!({"refresh_token": token})).await.status
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn running_nodes_report_the_lost_time_and_one_command_ends_the_older_sessions() {
    let directory = memory_directory();
    let server = start_server(directory.path()).await;
    let mut production = Production::start_nodes(Production::prepare_on(&server)).await;
    let copy = copy_before_logout(&production, server, directory.path()).await;
    put_back(copy.path(), directory.path());
    let _server = start_server(directory.path()).await;
    for name in NAMES {
        let warns =
            |ready: &Value| ready["status"] == "ready" && ready["warnings"][0]["code"] == "db_lost_time";
        production.cluster.until(name, "a warning", |answer| warns(&answer.json())).await;
    }
    let metrics = production.cluster.api("node2").get("/metrics").await.expect(200).body;
    assert!(String::from_utf8_lossy(&metrics).contains("\nhellojohn_db_lost_time_databases 1\n"));
    production.has_lost_nothing_at("node2").await;
    let newer = login(&production.cluster.api("node1"), ANN).await.json();
    let listed = json_output(&production.command(&["databases", "lost-time"], &[]).0);
    assert_eq!(listed["items"][0]["lost_time"]["older_sessions"], "undecided");

    // The decision needs no quorum.
    for name in ["node2", "node3"] {
        production.cluster.kill9(name);
    }
    let ended = json_output(&production.command(&["databases", "lost-time", "--end-sessions"], &[]).0);
    assert_eq!(ended["items"][0]["lost_time"]["older_sessions"], "ended");
    production.cluster.start_node("node3");
    for name in ["node1", "node3"] {
        production
            .cluster
            .until(name, "no warning", |answer| answer.status == 200 && answer.json()["warnings"].is_null())
            .await;
    }
    assert_eq!(refresh(&production, &production.refresh_token).await, 401);
    assert_eq!(refresh(&production, &newer["refresh_token"]).await, 200);
    assert_eq!(production.count(NOTICED).await, 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn with_the_setting_nodes_that_start_later_end_the_older_sessions_once() {
    let directory = memory_directory();
    let server = start_server(directory.path()).await;
    let mut cluster = Production::prepare_on(&server);
    cluster.set("POSTGRES_LOST_TIME_ENDS_SESSIONS", "1");
    let mut production = Production::start_nodes(cluster).await;
    let copy = copy_before_logout(&production, server, directory.path()).await;
    NAMES.into_iter().for_each(|name| production.cluster.kill9(name));
    put_back(copy.path(), directory.path());
    let _server = start_server(directory.path()).await;
    production.cluster.start_node("node3");
    production.cluster.ready("node3").await;
    until("the end", || async {
        production.count("SELECT count(*) FROM lost_time WHERE state = 'ended'").await == 1
    })
    .await;
    assert_eq!(refresh(&production, &production.refresh_token).await, 401);

    let newer = login(&production.cluster.api("node3"), ANN).await.json();
    let before = remembered(&production)[0];
    production.cluster.start_node("node1");
    until("its heartbeat", || async { remembered(&production)[0] > before + 1 }).await;
    assert_eq!(
        (refresh(&production, &newer["refresh_token"]).await, production.count(NOTICED).await),
        (200, 1)
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn with_the_setting_a_logged_out_token_that_waits_for_the_failover_gets_nothing() {
    let directory = memory_directory();
    let server = start_server(directory.path()).await;
    let mut cluster = Production::prepare_on(&server);
    cluster.set("POSTGRES_LOST_TIME_ENDS_SESSIONS", "1");
    let production = Production::start_nodes(cluster).await;
    let copy = copy_before_logout(&production, server, directory.path()).await;
    put_back(copy.path(), directory.path());
    let failover = async {
        until("the waiting request", || async {
            metrics_of(&production.cluster, "node3").await.contains("\nhellojohn_db_waiting_requests 1\n")
        })
        .await;
        start_server(directory.path()).await
    };
    let (status, _server) = tokio::join!(refresh(&production, &production.refresh_token), Box::pin(failover));
    assert_eq!(status, 401);
    until("the report", || async { production.count(NOTICED).await == 1 }).await;
}
