//! Machines that run and are wrong. None may cost a session, an audit row or a good archive.

mod clocks;
mod lost_time;
mod owners;
mod way_back;

use std::fs;
use std::process::Output;

use hellojohn::boot::private_postgres::PrivatePostgres;
use serde_json::{Value, json};
use sqlx::{AssertSqlSafe, Connection as _, Executor as _, PgConnection, Row as _};

use super::backups::{command, path_in};
use super::snapshots::json_output;
use super::{login, make_acme, person};
use crate::harness::cluster::{NAMES, ProcessCluster};
use crate::harness::node::until;

const ANN: &str = "ann@example.test";
/// The rows of acme that only its own retention keeps, and its fresh ones.
const AUDIT_ROWS: &str =
    "SELECT count(*) FROM audit_events WHERE tenant = 'acme' AND action IN ('user.register', 'user.login')";

/// A cluster in use, with what it must not lose.
struct Production {
    cluster: ProcessCluster,
    refresh_token: Value,
    audit_rows: i64,
}

impl Production {
    async fn start() -> Self {
        let mut cluster = ProcessCluster::prepare().await;
        let direct = cluster.db.as_ref().unwrap().direct_dsn();
        cluster.set("BACKUP_DSN", &direct);
        Self::start_nodes(cluster).await
    }

    /// Nodes that are not started yet, on a server that the test controls.
    fn prepare_on(server: &PrivatePostgres) -> ProcessCluster {
        let (mut cluster, dsn) = (ProcessCluster::prepare_without_database(), server.dsn("postgres"));
        for (name, value) in [("STORAGE_DSN", dsn.as_str()), ("BACKUP_DSN", &dsn), ("FLAGS_MIGRATE", "1")] {
            cluster.set(name, value);
        }
        cluster
    }

    async fn start_nodes(mut cluster: ProcessCluster) -> Self {
        let location = path_in(&cluster, "backups");
        cluster.set("BACKUP_LOCATION", &location);
        cluster.start_all().await;
        Self::fill(cluster).await
    }

    async fn fill(cluster: ProcessCluster) -> Self {
        // From its creation on, because a pass of the sweeps keeps the retention that it began with.
        let tenant = json!({"name": "acme", "settings": {"audit": {"retentionDays": 250}}});
        cluster.put(&cluster.mint_token(), "/v1/admin/tenants/acme", &tenant).await;
        let index = make_acme(&cluster, &cluster.mint_token()).await;
        for name in NAMES {
            cluster.projected(name, index).await;
        }
        cluster.api("node1").post("/v1/auth/register", person(ANN)).await.expect(201);
        let mut production = Self { cluster, refresh_token: Value::Null, audit_rows: 0 };
        production
            .execute("UPDATE audit_events SET at = at - interval '200 days' WHERE action = 'user.register'")
            .await;
        production.refresh_token =
            login(&production.cluster.api("node1"), ANN).await.json()["refresh_token"].take();
        production.audit_rows = production.count(AUDIT_ROWS).await;
        assert!(production.audit_rows >= 2);
        until("the identity", || async {
            production.command(&["databases", "list"], &[]).1.contains("\"identity\": \"")
        })
        .await;
        production
    }

    async fn connect(&self) -> PgConnection {
        PgConnection::connect(&self.cluster.env["BACKUP_DSN"]).await.unwrap()
    }

    async fn execute(&self, statements: &str) {
        self.connect().await.execute(AssertSqlSafe(statements)).await.unwrap();
    }

    async fn count(&self, query: &str) -> i64 {
        self.connect().await.fetch_one(AssertSqlSafe(query)).await.unwrap().get(0)
    }

    /// Runs a command at node1 as an administrator. Also returns what it printed.
    fn command(&self, args: &[&str], changed: &[(&str, &str)]) -> (Output, String) {
        let (token, url) = (self.cluster.mint_token(), self.cluster.url("node1"));
        let admin = [("HELLOJOHN_BEARER", token.as_str()), ("HELLOJOHN_ADMIN_URL", url.as_str())];
        let output = command(&self.cluster, args, &[&admin, changed].concat());
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        (output, text)
    }

    /// Returns the archive.
    fn back_up(&self) -> String {
        json_output(&command(&self.cluster, &["backup"], &[]))["place"].as_str().unwrap().to_owned()
    }

    fn archives(&self) -> usize {
        fs::read_dir(path_in(&self.cluster, "backups")).unwrap().count()
    }

    fn destroy_disks(&mut self) {
        for name in NAMES {
            self.cluster.kill9(name);
            fs::remove_dir_all(self.cluster.root(name)).unwrap();
        }
    }

    /// Makes all sweeps due, and waits until they have run.
    async fn sweep(&self) {
        const DUE: &str = "SELECT count(*) FROM jobs WHERE name LIKE 'sweep.%' AND next_at = '-infinity'";
        self.execute(
            "INSERT INTO jobs VALUES ('sweep.audit_events', now()), ('sweep.families', now()) ON CONFLICT DO NOTHING; \
             UPDATE jobs SET next_at = '-infinity' WHERE name LIKE 'sweep.%'",
        )
        .await;
        until("the sweeps", || async { self.count(DUE).await == 0 }).await;
    }

    async fn has_lost_nothing_at(&mut self, node: &str) {
        self.sweep().await;
        let refreshed = self
            .cluster
            .api(node)
            .post("/v1/auth/refresh", json!({"refresh_token": self.refresh_token}))
            .await;
        self.refresh_token = refreshed.expect(200).json()["refresh_token"].take();
        assert!(self.count(AUDIT_ROWS).await >= self.audit_rows);
    }
}
