//! What load balancers see during an outage of PostgreSQL.

use std::time::Duration;

use crate::cluster::members::learners::metrics_of;
use crate::cluster::{login, make_acme, person, wait_everywhere};
use crate::harness::cluster::{NAMES, ProcessCluster};
use crate::harness::node::until;
use crate::harness::proxies::database_link::DatabaseLink;

pub(crate) const ANN: &str = "ann@example.test";

/// Each node reaches the database through a link of its own.
pub(crate) async fn linked_cluster() -> (ProcessCluster, Vec<DatabaseLink>) {
    let (mut cluster, mut links) = (ProcessCluster::prepare().await, Vec::new());
    for name in NAMES {
        let link = DatabaseLink::to(cluster.db.as_ref().unwrap()).await;
        cluster.nodes.get_mut(name).unwrap().env.insert("STORAGE_DSN".to_owned(), link.dsn());
        links.push(link);
    }
    // No request of these tests ends because its wait does.
    cluster.set("HTTP_REQUEST_TIMEOUT", "5m");
    cluster.set("HTTP_READ_HEADER_TIMEOUT", "1m");
    cluster.start_all_steady().await;
    wait_everywhere(&cluster, make_acme(&cluster, &cluster.mint_token()).await).await;
    cluster.api(NAMES[0]).post("/v1/auth/register", person(ANN)).await.expect(201);
    (cluster, links)
}

pub(crate) async fn wait_for_statuses(cluster: &ProcessCluster, path: &str, statuses: [u16; 3]) {
    for (name, status) in NAMES.into_iter().zip(statuses) {
        let api = cluster.api(name);
        until(&format!("{path} of {name} is {status}"), || async { api.get(path).await.status == status })
            .await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_leaves_the_load_balancer_only_if_another_can_do_better() {
    let (cluster, links) = linked_cluster().await;
    links.iter().for_each(DatabaseLink::freeze);
    wait_for_statuses(&cluster, "/readyz", [503; 3]).await;
    wait_for_statuses(&cluster, "/readyz?for=lb", [200; 3]).await;
    let cut_off = cluster.api(NAMES[0]);
    assert_ne!(cut_off.get("/readyz?for=lb").await.json()["checks"]["db"], "ok");

    links[2].start();
    wait_for_statuses(&cluster, "/readyz?for=lb", [503, 503, 200]).await;
    assert_eq!(cut_off.post("/v1/auth/login", person(ANN)).await.code(), "storage_unavailable");

    links[..2].iter().for_each(DatabaseLink::start);
    wait_for_statuses(&cluster, "/readyz", [200; 3]).await;
    login(&cut_off, ANN).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_with_a_slow_link_leaves_the_load_balancer_and_the_last_one_stays() {
    let (mut cluster, links) = linked_cluster().await;
    links[0].slow_down(Duration::from_millis(400));
    wait_for_statuses(&cluster, "/readyz?for=lb", [503, 200, 200]).await;
    let slow = cluster.api(NAMES[0]);
    let readiness = cluster.until(NAMES[0], "ready", |response| response.status == 200).await;
    assert_eq!(readiness["warnings"][0]["code"], "db_slow", "{readiness}");
    assert!(readiness["db_round_trip_ms"].as_u64() >= Some(400), "{readiness}");
    assert!(metrics_of(&cluster, NAMES[0]).await.contains("hellojohn_db_slow 1\n"));

    for name in &NAMES[1..] {
        cluster.kill9(name);
    }
    until("the last node is in traffic", || async { slow.get("/readyz?for=lb").await.status == 200 }).await;
    until("it logs users in", || async { slow.post("/v1/auth/login", person(ANN)).await.status == 200 })
        .await;
}
