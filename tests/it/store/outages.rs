//! A database that dies, hangs, comes back or never existed.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use hellojohn::boot::private_postgres::{PrivatePostgres, PrivatePostgresOptions};
use hellojohn_store::{Dsn, Outage, PoolSettings, Pools, StoreError};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use tokio::net::{UnixListener, UnixStream};

use super::{eventually, life, registered, tenant, user};
use crate::harness::memory_directory::memory_directory;
use crate::harness::postgres::TestDb;
use crate::harness::proxies::database_link::DatabaseLink;
use crate::harness::stand_ins::silent_server::dead_port;

fn settings() -> PoolSettings {
    PoolSettings { acquire_timeout: Duration::from_millis(500), ..PoolSettings::default() }
}

async fn server(directory: &Path) -> PrivatePostgres {
    // Not thrown away: the data must be there after a restart.
    PrivatePostgres::start(PrivatePostgresOptions::kept(directory.join("pg"))).await.unwrap()
}

fn unavailable<T: std::fmt::Debug>(result: Result<T, StoreError>) -> StoreError {
    match result {
        Err(error @ StoreError::Unavailable { .. }) => error,
        other => panic!("{other:?}"),
    }
}

/// The server is down before the pool is made, then up, crashes in use, and is up again.
#[tokio::test]
async fn a_dead_database_is_unavailable_quickly_and_is_found_again_without_help() {
    let directory = memory_directory();
    let first = server(directory.path()).await;
    let dsn = Dsn::parse(&first.dsn("postgres")).unwrap();
    first.stop();

    // The pools can be made without a server.
    let pools = Pools::new(settings(), Some(&dsn));
    let database = pools.global().unwrap();
    unavailable(database.begin(&tenant("acme")).await);
    let started = Instant::now();
    let mut asked = 0;
    for _ in 0..1000 {
        match unavailable(database.begin(&tenant("acme")).await) {
            StoreError::Unavailable { reason: Outage::FailedRecently, .. } => {}
            _ => asked += 1,
        }
    }
    assert!(asked <= 10, "dialled {asked} times: at most once a second");
    // One attempt for each would take half a second.
    assert!(started.elapsed() < Duration::from_secs(5), "{:?} for 1000 refusals", started.elapsed());

    let second = server(directory.path()).await;
    eventually("the database is found", || async { database.ping(Duration::from_secs(1)).await.is_ok() })
        .await;
    database.migrate().await.unwrap();
    let ann = registered(database, "acme", "ann@example.com").await;

    let mut work = database.begin(&tenant("acme")).await.unwrap();
    second.crash();
    unavailable(work.users().find_by_id(ann.id).await);
    drop(work);
    unavailable(database.begin(&tenant("acme")).await);

    let _third = server(directory.path()).await;
    eventually("it is found again", || async { database.begin(&tenant("acme")).await.is_ok() }).await;
    let mut work = database.begin(&tenant("acme")).await.unwrap();
    assert_eq!(work.users().find_by_id(ann.id).await.unwrap(), Some(ann));
}

/// Connections are accepted, but nothing answers.
#[tokio::test]
async fn a_frozen_database_costs_its_own_callers_the_time_out_and_nobody_else_anything() {
    let directory = memory_directory();
    let frozen = server(directory.path()).await;
    let db = TestDb::new().await;
    let patient = Duration::from_secs(4);
    let pools = db.pools_with(PoolSettings { acquire_timeout: patient, ..PoolSettings::default() });
    let slug = tenant("frozen");
    let dsn = Dsn::parse(&frozen.dsn("postgres")).unwrap();
    pools.tenant(&slug, &dsn).unwrap().ping(Duration::from_secs(5)).await.unwrap();
    let pid = Pid::from_raw(frozen.pid());
    let backends = children(pid);
    assert!(!backends.is_empty());
    for process in backends.iter().chain([&pid]) {
        kill(*process, Signal::SIGSTOP).unwrap();
    }

    let waiting = (0..20).map(|_| {
        let database = pools.tenant(&slug, &dsn).unwrap();
        let slug = slug.clone();
        tokio::spawn(async move {
            let started = Instant::now();
            unavailable(database.begin(&slug).await);
            started.elapsed()
        })
    });
    let waiting: Vec<_> = waiting.collect();
    for n in 0..10 {
        registered(pools.global().unwrap(), "well", &format!("user{n}@example.com")).await;
    }
    assert!(
        waiting.iter().all(|task| !task.is_finished()),
        "the others were served while these still waited"
    );
    for waited in futures::future::join_all(waiting).await {
        let waited = waited.unwrap();
        assert!(waited < patient + Duration::from_secs(3), "{waited:?}");
    }

    for process in backends.iter().chain([&pid]) {
        kill(*process, Signal::SIGCONT).unwrap();
    }
    let database = pools.tenant(&slug, &dsn).unwrap();
    eventually("it is found again", || async { database.ping(Duration::from_secs(1)).await.is_ok() }).await;
}

/// A proxy to a server's socket in `directory` that passes only the first connection on. It accepts others and never
/// answers. Returns their number.
fn only_the_first(server: &Path, directory: &Path) -> Arc<AtomicUsize> {
    let name = server.file_name().unwrap();
    let (listener, server) = (UnixListener::bind(directory.join(name)).unwrap(), server.to_owned());
    let taken = Arc::new(AtomicUsize::new(0));
    let counted = Arc::clone(&taken);
    tokio::spawn(async move {
        let (mut first, _) = listener.accept().await.unwrap();
        let mut there = UnixStream::connect(&server).await.unwrap();
        tokio::spawn(async move { tokio::io::copy_bidirectional(&mut first, &mut there).await });
        let mut silent = Vec::new();
        while let Ok((next, _)) = listener.accept().await {
            silent.push(next);
            counted.store(silent.len(), Ordering::Relaxed);
        }
    });
    taken
}

/// The server works but accepts new connections slowly. A waiting caller takes the next connection that comes back.
#[tokio::test]
async fn connections_that_cannot_be_had_do_not_shut_out_those_that_work() {
    let (directory, way) = (memory_directory(), memory_directory());
    let server = server(directory.path()).await;
    let sockets = directory.path().join("pg/run");
    let mut socket = std::fs::read_dir(&sockets).unwrap().map(|entry| entry.unwrap().path());
    let socket = socket.find(|path| path.extension().is_some_and(|end| end != "lock")).unwrap();
    let taken = only_the_first(&socket, way.path());
    let encoded = |path: &Path| {
        url::form_urlencoded::byte_serialize(path.as_os_str().as_encoded_bytes()).collect::<String>()
    };
    let dsn = server.dsn("postgres").replace(&encoded(&sockets), &encoded(way.path()));
    let dsn = Dsn::parse(&dsn).unwrap();
    let pools = Pools::new(settings(), Some(&dsn));
    let database = pools.global().unwrap();
    let held = database.begin(&tenant("acme")).await.unwrap();
    let waiting = tokio::spawn({
        let database = database.clone();
        async move { database.begin(&tenant("acme")).await }
    });
    eventually("another connection is waited for", || async { taken.load(Ordering::Relaxed) == 1 }).await;
    held.commit().await.unwrap();
    waiting.await.unwrap().unwrap().commit().await.unwrap();
}

/// A handshake has four round trips here, so it takes longer than a caller waits.
#[tokio::test]
async fn a_slow_handshake_goes_on_without_its_caller_and_the_error_blames_the_link() {
    let db = TestDb::new().await;
    let link = DatabaseLink::to(&db).await;
    let settings = PoolSettings { acquire_timeout: Duration::from_secs(4), ..PoolSettings::default() };
    let pools = Pools::new(settings, Some(&Dsn::parse(&link.dsn()).unwrap()));
    let (database, acme) = (pools.global().unwrap(), tenant("acme"));
    database.ping(Duration::from_secs(10)).await.unwrap();
    let _held = database.begin(&acme).await.unwrap();

    link.slow_down(Duration::from_millis(1200));
    assert_eq!(database.begin(&acme).await.unwrap_err().reason(), Some(Outage::SlowToConnect));
    eventually("the pool has grown", || async { database.open() == 2 }).await;
}

/// PostgreSQL allows three connections and the pool twenty.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn requests_share_the_connections_that_the_server_allows() {
    let db = TestDb::new().await;
    let ann = registered(&db.database(), "acme", "ann@example.com").await;
    let mut admin = db.connection().await;
    let role = "CREATE ROLE few LOGIN CONNECTION LIMIT 3; GRANT ALL ON ALL TABLES IN SCHEMA public TO few";
    sqlx::raw_sql(role).execute(&mut admin).await.unwrap();
    let dsn = db.dsn().replacen("postgres://postgres@", "postgres://few@", 1);
    // The last request waits for all others, which takes over half a second on a busy machine.
    let patient = PoolSettings { acquire_timeout: Duration::from_secs(20), ..settings() };
    let pools = Pools::new(patient, Some(&Dsn::parse(&dsn).unwrap()));
    let database = pools.global().unwrap();
    let asked = (0..200).map(|_| {
        let database = database.clone();
        tokio::spawn(async move {
            let mut work = database.begin_in(&tenant("acme"), &life()).await?;
            let found = work.users().find_by_id(ann.id).await?;
            work.commit().await.map(|()| found)
        })
    });
    for found in futures::future::join_all(asked).await {
        assert!(found.unwrap().unwrap().is_some());
    }
    assert!((1..=3).contains(&database.open()), "{database:?}");

    // When other clients have all of them, the error gives the reason.
    let others = (0..3).map(|_| <sqlx::PgConnection as sqlx::Connection>::connect(&dsn));
    pools.close(Duration::from_secs(5)).await;
    let _others = futures::future::try_join_all(others).await.unwrap();
    let pools = Pools::new(settings(), Some(&Dsn::parse(&dsn).unwrap()));
    let refused = unavailable(pools.global().unwrap().begin(&tenant("acme")).await);
    assert!(
        matches!(refused, StoreError::Unavailable { reason: Outage::TooManyConnections, .. }),
        "{refused:?}"
    );
    assert!(refused.context().unwrap().detail().contains("too many connections"), "{refused:?}");
}

/// Sessions of a former primary, or of a database that became read-only, stay read-only until they end.
#[tokio::test]
async fn connections_that_take_no_writes_are_replaced() {
    let db = TestDb::new().await;
    let mut admin = db.connection().await;
    let set = "DO $$ BEGIN EXECUTE format('ALTER DATABASE %I SET default_transaction_read_only = on', current_database()); END $$";
    let reset = "DO $$ BEGIN EXECUTE format('ALTER DATABASE %I RESET default_transaction_read_only', current_database()); END $$";
    sqlx::raw_sql(set).execute(&mut admin).await.unwrap();
    let database = db.database();
    let both =
        (database.begin(&tenant("acme")).await.unwrap(), database.begin(&tenant("acme")).await.unwrap());
    both.0.commit().await.unwrap();
    both.1.commit().await.unwrap();
    sqlx::raw_sql(reset).execute(&mut admin).await.unwrap();
    let refused = unavailable(database.begin_in(&tenant("acme"), &life()).await);
    assert!(matches!(refused, StoreError::Unavailable { reason: Outage::ReadOnly, .. }), "{refused:?}");
    registered(&database, "acme", "ann@example.com").await;
}

fn children(of: Pid) -> Vec<Pid> {
    let list = std::fs::read_to_string(format!("/proc/{of}/task/{of}/children")).unwrap();
    list.split_whitespace().map(|pid| Pid::from_raw(pid.parse().unwrap())).collect()
}

/// Dead databases of many tenants next to a working one.
#[tokio::test]
async fn dead_tenant_databases_do_not_delay_a_living_one() {
    let db = TestDb::new().await;
    let patient = Duration::from_secs(4);
    let pools = db.pools_with(PoolSettings { acquire_timeout: patient, ..PoolSettings::default() });
    let dead: Vec<_> = (0..30)
        .map(|n| {
            let slug = tenant(&format!("dead-{n}"));
            let dsn =
                Dsn::parse(&format!("postgres://app:hunter2@127.0.0.1:{}/app_{n}", dead_port())).unwrap();
            let database = pools.tenant(&slug, &dsn).unwrap();
            tokio::spawn(async move { unavailable(database.begin(&slug).await) })
        })
        .collect();
    let living = pools.tenant(&tenant("living"), &Dsn::parse(&db.dsn()).unwrap()).unwrap();
    let mut work = living.begin_in(&tenant("living"), &life()).await.unwrap();
    work.users().insert(&user("ann@example.com")).await.unwrap();
    work.commit().await.unwrap();
    assert!(dead.iter().all(|task| !task.is_finished()), "it was served while these still waited");
    for error in futures::future::join_all(dead).await {
        let error = error.unwrap();
        assert!(!format!("{error} {error:?}").contains("hunter2"), "{error:?}");
    }
}
