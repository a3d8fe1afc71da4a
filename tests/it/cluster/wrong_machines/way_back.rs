//! The paths of the page on recovery, taken with the previous release after a rollback.

use serde_json::Value;

use super::{ANN, Production};
use crate::cluster::backups::path_in;
use crate::cluster::dead_peer::warnings;
use crate::cluster::issuer::public_url;
use crate::cluster::login;
use crate::cluster::snapshots::json_output;
use crate::harness::cluster::{NAMES, ProcessCluster};
use crate::harness::process::run_build;

const PREVIOUS: &str = "HELLOJOHN_PREVIOUS_BUILD";

fn previous_build() -> Option<String> {
    #[expect(clippy::disallowed_methods, reason = "a setting of the tests, not of the product")]
    let previous = std::env::var(PREVIOUS).ok();
    if previous.is_none() {
        println!(
            "SKIPPED: {PREVIOUS} is not set (`scripts/test --all mixed-releases` does that); no rollback was tested"
        );
    }
    previous
}

/// A cluster whose database has got its owner, and whose nodes run the previous release again.
struct RolledBack {
    production: Production,
    previous: String,
}

impl RolledBack {
    async fn start() -> Option<Self> {
        let previous = previous_build()?;
        let mut cluster = ProcessCluster::prepare().await;
        let (direct, location) = (cluster.db.as_ref().unwrap().direct_dsn(), path_in(&cluster, "backups"));
        cluster.set("BACKUP_DSN", &direct);
        cluster.set("BACKUP_LOCATION", &location);
        NAMES.into_iter().for_each(|name| cluster.start_build(name, &previous));
        cluster.leader().await;
        let mut rolled_back = Self { production: Production::fill(cluster).await, previous };
        rolled_back.upgrade(&NAMES).await;
        for name in NAMES {
            rolled_back.production.cluster.restart_with(name, &rolled_back.previous).await;
        }
        rolled_back.production.cluster.leader().await;
        Some(rolled_back)
    }

    /// Runs a command of the previous release at node1.
    fn run(&self, args: &[&str]) -> Value {
        let env = self.production.cluster.env("node1");
        json_output(&run_build(&self.previous, &[&["--env", "--output", "json"], args].concat(), &env))
    }

    fn data(&self) -> String {
        self.production.cluster.root("node1").display().to_string()
    }

    async fn cluster_id(&self) -> String {
        self.production.cluster.ready("node1").await["cluster"]["cluster_id"].as_str().unwrap().to_owned()
    }

    /// Starts the nodes of the new cluster, and upgrades them.
    async fn go_on_with(mut self, nodes: &[&'static str]) {
        let cluster = &mut self.production.cluster;
        for name in nodes {
            cluster.start_build(name, &self.previous);
        }
        for name in nodes {
            cluster.ready(name).await;
        }
        login(&cluster.api("node1"), ANN).await;
        self.upgrade(nodes).await;
    }

    /// One node at a time, and without an operator's step.
    async fn upgrade(&mut self, nodes: &[&'static str]) {
        for name in nodes {
            self.production.cluster.restart(name).await;
            login(&self.production.cluster.api(name), ANN).await;
        }
        let owned =
            format!("SELECT count(*) FROM database_owner WHERE cluster_id = '{}'", self.cluster_id().await);
        assert_eq!(self.production.count(&owned).await, 1);
        self.production.has_lost_nothing_at("node1").await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restore_of_the_disks() {
    let Some(mut rolled_back) = Box::pin(RolledBack::start()).await else { return };
    rolled_back.run(&["backup"]);
    rolled_back.production.destroy_disks();
    rolled_back.run(&["restore", "--missing-only"]);
    Box::pin(rolled_back.go_on_with(&NAMES)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_recovery_from_one_disk() {
    let Some(mut rolled_back) = Box::pin(RolledBack::start()).await else { return };
    let (data, id) = (rolled_back.data(), rolled_back.cluster_id().await);
    NAMES.into_iter().for_each(|name| rolled_back.production.cluster.kill9(name));
    rolled_back.run(&["cluster", "recover", "--data", &data, "--cluster-id", &id, "--i-accept-data-loss"]);
    Box::pin(rolled_back.go_on_with(&["node1"])).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restore_of_a_snapshot() {
    let Some(mut rolled_back) = Box::pin(RolledBack::start()).await else { return };
    let (data, cluster) = (rolled_back.data(), &rolled_back.production.cluster);
    let (file, token, url) = (path_in(cluster, "state.snap"), cluster.mint_token(), cluster.url("node1"));
    rolled_back.run(&["cluster", "snapshot", "save", &file, "--bearer", &token, "--url", &url]);
    rolled_back.production.destroy_disks();
    rolled_back.run(&["cluster", "snapshot", "restore", &file, "--data", &data, "--node", "node1"]);
    Box::pin(rolled_back.go_on_with(&["node1"])).await;
}

/// Passkeys and identity providers may have those URLs.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_upgraded_cluster_without_a_public_url_keeps_the_url_of_each_node_and_warns() {
    let Some(previous) = previous_build() else { return };
    let mut cluster = ProcessCluster::prepare_without_database();
    cluster.set("SERVER_PUBLIC_URL", "");
    NAMES.into_iter().for_each(|name| cluster.start_build(name, &previous));
    for name in NAMES {
        cluster.ready(name).await;
    }
    let before = public_url(&cluster, "node2").await;
    for is_wiped in [false, true] {
        cluster.stop("node2");
        if is_wiped {
            std::fs::remove_dir_all(cluster.root("node2")).unwrap();
        }
        cluster.start_node("node2");
        assert!(warnings(&cluster.ready("node2").await).contains(&"public_url_missing"));
        assert_eq!(public_url(&cluster, "node2").await, before, "wiped: {is_wiped}");
    }
}
