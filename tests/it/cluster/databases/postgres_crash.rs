//! PostgreSQL is killed under load, and comes back or fails over: no acknowledged registration is lost.

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt as _;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use hellojohn::boot::private_postgres::{PrivatePostgres, PrivatePostgresOptions};
use hellojohn_store::{Dsn, PoolSettings, Pools};
use tokio::task::JoinHandle;

use crate::cluster::{login, make_acme, person, wait_everywhere};
use crate::harness::api::{NodeAnswer, NodeApi};
use crate::harness::cluster::{NAMES, PATIENCE, ProcessCluster};
use crate::harness::memory_directory::memory_directory;
use crate::harness::node::until;
use crate::harness::process::{copy_dir, run};

/// People who register at the same time.
const CLIENTS: usize = 6;

const PEOPLE: &str = "SELECT count(*) FROM users";

/// The answers that one client got.
#[derive(Debug, Default)]
struct ClientAnswers {
    /// Email addresses whose registration was acknowledged.
    acknowledged: Vec<String>,
    /// Refusals by status and code, with one of them.
    refused: BTreeMap<(u16, String), NodeAnswer>,
}

/// Registers people one after the other, at the nodes in turn, until `stop`.
async fn register(nodes: Vec<NodeApi>, client: usize, stop: Arc<AtomicBool>) -> ClientAnswers {
    let mut told = ClientAnswers::default();
    for number in 0.. {
        if stop.load(Ordering::Relaxed) {
            break;
        }
        let email = format!("person-{client}-{number}@example.test");
        let answer = nodes[number % nodes.len()].post("/v1/auth/register", person(&email)).await;
        match answer.status {
            201 => told.acknowledged.push(email),
            status => {
                told.refused.insert((status, answer.code()), answer);
                // A person who is refused waits a moment before the next attempt.
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
        }
    }
    told
}

pub(super) async fn server(directory: &std::path::Path) -> PrivatePostgres {
    PrivatePostgres::start(PrivatePostgresOptions::kept(directory.join("pg"))).await.unwrap()
}

pub(super) async fn ask(server: &PrivatePostgres, statement: &str) -> Option<i64> {
    let mut connection =
        <sqlx::PgConnection as sqlx::Connection>::connect(&server.dsn("postgres")).await.unwrap();
    let row = sqlx::raw_sql(sqlx::AssertSqlSafe(statement)).fetch_all(&mut connection).await.unwrap().pop();
    row.and_then(|row| sqlx::Row::try_get(&row, 0).ok())
}

/// Waits until the statement counts at least `least`.
pub(super) async fn counted(server: &PrivatePostgres, statement: &str, least: i64) -> i64 {
    let deadline = Instant::now() + PATIENCE;
    loop {
        let count = ask(server, statement).await.unwrap();
        if count >= least {
            return count;
        }
        assert!(Instant::now() < deadline, "{count} of {least}: {statement}");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

/// Three nodes at which people register.
struct Registrations {
    cluster: ProcessCluster,
    stop: Arc<AtomicBool>,
    clients: Vec<JoinHandle<ClientAnswers>>,
}

impl Registrations {
    async fn start(dsn: &str) -> Self {
        let pools = Pools::new(PoolSettings::default(), Some(&Dsn::parse(dsn).unwrap()));
        pools.global().unwrap().migrate().await.unwrap();
        let mut cluster = ProcessCluster::prepare_without_database();
        let settings = [
            ("STORAGE_DSN", dsn),
            ("ARGON2_MEMORY_KIB", "8"),
            ("ARGON2_ITERATIONS", "1"),
            ("ARGON2_PARALLELISM", "1"),
        ];
        for (name, value) in settings {
            cluster.set(name, value);
        }
        cluster.start_all().await;
        let token = cluster.mint_token();
        wait_everywhere(&cluster, make_acme(&cluster, &token).await).await;
        let stop = Arc::new(AtomicBool::new(false));
        let nodes = NAMES.map(|name| cluster.api(name)).to_vec();
        let clients =
            (0..CLIENTS).map(|client| tokio::spawn(register(nodes.clone(), client, Arc::clone(&stop))));
        Self { clients: clients.collect(), cluster, stop }
    }

    async fn all_unready(&self) {
        for name in NAMES {
            self.cluster.until(name, "no database", |answer| answer.status == 503).await;
        }
    }

    /// Everybody whose registration was acknowledged logs in, and only those failed whose commit was under way.
    async fn check(self) {
        let Self { cluster, stop, clients } = self;
        stop.store(true, Ordering::Relaxed);
        let mut acknowledged = Vec::new();
        for client in clients {
            let told = client.await.unwrap();
            assert!(!told.acknowledged.is_empty());
            acknowledged.extend(told.acknowledged);
            for ((status, code), answer) in told.refused {
                assert_eq!((status, code.as_str()), (503, "storage_unavailable"));
                assert_eq!(answer.header("x-commit-outcome"), Some("unknown"), "{answer:?}");
                assert!(answer.header("retry-after").is_some(), "{answer:?}");
            }
        }
        for (number, email) in acknowledged.iter().enumerate() {
            login(&cluster.api(NAMES[number % NAMES.len()]), email).await;
        }
        // Every node's pool still has connections.
        for name in NAMES {
            let email = format!("after-{name}@example.test");
            cluster.api(name).post("/v1/auth/register", person(&email)).await.expect(201);
        }
    }
}

/// After the restart PostgreSQL has every registration that was acknowledged. Meanwhile requests wait, and
/// afterwards every node serves them by itself.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_acknowledged_registration_is_lost_when_postgresql_is_killed_under_load() {
    let directory = memory_directory();
    let first = server(directory.path()).await;
    let load = Registrations::start(&first.dsn("postgres")).await;
    let before = counted(&first, PEOPLE, 30).await;
    first.crash();
    load.all_unready().await;
    let second = server(directory.path()).await;
    for name in NAMES {
        load.cluster.ready(name).await;
    }
    counted(&second, PEOPLE, before + 30).await;
    load.check().await;
}

pub(super) fn socket(directory: &tempfile::TempDir) -> String {
    directory.path().join("pg/run").display().to_string()
}

/// A primary and its synchronous standby.
pub(super) async fn replicated(
    here: &tempfile::TempDir,
    there: &tempfile::TempDir,
) -> (PrivatePostgres, PrivatePostgres) {
    server(here.path()).await.stop();
    copy_dir(here.path(), there.path());
    let data = there.path().join("pg/data");
    std::fs::write(data.join("standby.signal"), "").unwrap();
    let follow = format!("primary_conninfo = 'host={} user=postgres'\n", socket(here));
    std::fs::write(data.join("postgresql.auto.conf"), follow).unwrap();
    std::fs::write(here.path().join("pg/data/postgresql.auto.conf"), "synchronous_standby_names = '*'\n")
        .unwrap();
    let owner = std::fs::metadata(here.path().join("pg")).unwrap();
    let owner = format!("{}:{}", owner.uid(), owner.gid());
    assert!(
        Command::new("chown").arg("-R").arg(owner).arg(there.path().join("pg")).status().unwrap().success()
    );
    let (primary, standby) = (server(here.path()).await, server(there.path()).await);
    counted(&primary, "SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'sync'", 1).await;
    (primary, standby)
}

/// The DSN names a primary and its synchronous standby. The primary is killed, and the standby promoted.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn f27_logins_go_on_at_the_promoted_standby_and_nothing_acknowledged_is_lost() {
    let (here, there) = (memory_directory(), memory_directory());
    let (primary, standby) = replicated(&here, &there).await;

    // The standby comes first, and is passed over.
    let hosts = format!("{},{}", socket(&there), socket(&here));
    let load = Registrations::start(&format!(
        "postgres:///postgres?user=postgres&host={hosts}&target_session_attrs=read-write"
    ))
    .await;
    let ann = person("ann@example.test");
    load.cluster.api(NAMES[0]).post("/v1/auth/register", ann.clone()).await.expect(201);
    let before = counted(&primary, PEOPLE, 30).await;
    primary.crash();
    load.all_unready().await;
    ask(&standby, "SELECT pg_promote()").await;
    let promoted = Instant::now();
    for name in NAMES {
        while load.cluster.api(name).post("/v1/auth/login", ann.clone()).await.status != 200 {
            assert!(
                promoted.elapsed() < Duration::from_secs(5),
                "{name} lets nobody in 5 s after the promotion"
            );
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }
    counted(&standby, PEOPLE, before + 30).await;
    load.check().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn operators_learn_when_no_standby_is_synchronous() {
    const WARNING: &str = "commits wait for none of them";
    let (here, there) = (memory_directory(), memory_directory());
    let (primary, _standby) = replicated(&here, &there).await;
    ask(&primary, "CREATE ROLE app LOGIN; GRANT ALL ON SCHEMA public TO app").await;
    let mut cluster = ProcessCluster::prepare_without_database();
    cluster.set("STORAGE_DSN", &format!("postgres:///postgres?user=app&host={}", socket(&here)));
    cluster.set("FLAGS_MIGRATE", "1");
    cluster.start_all().await;
    let (api, mut env) = (cluster.api(NAMES[0]), cluster.env(NAMES[0]));
    env.insert("HELLOJOHN_ADMIN_URL".to_owned(), cluster.url(NAMES[0]));
    env.insert("HELLOJOHN_BEARER".to_owned(), cluster.mint_token());
    let printed = |args: &[&str]| {
        let output = run(args, &env);
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    };
    for (change, shown, warns) in [
        ("SELECT", "unknown", false),
        ("GRANT pg_read_all_stats TO app", " synchronous standby", false),
        ("ALTER SYSTEM RESET synchronous_standby_names", "asynchronous standby", true),
        ("REVOKE pg_read_all_stats FROM app", "unknown", true),
    ] {
        ask(&primary, change).await;
        ask(&primary, "SELECT pg_reload_conf()").await;
        until(shown, || async { printed(&["cluster", "database"]).contains(shown) }).await;
        assert_eq!(printed(&["cluster", "database"]).contains(WARNING), warns, "{change}");
        assert_eq!(printed(&["config", "check", "--env"]).contains(WARNING), warns, "{change}");
        let metrics = String::from_utf8(api.get("/metrics").await.body).unwrap();
        assert!(metrics.contains(&format!("\nhellojohn_db_no_synchronous_standby {}\n", u8::from(warns))));
    }
}
