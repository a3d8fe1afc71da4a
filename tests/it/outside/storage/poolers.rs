//! PgBouncer between a node and PostgreSQL.

use std::time::Duration;

use hellojohn_domain::runtime::clock::{Clock as _, SystemClock};
use hellojohn_store::{Database, Dsn, MigrationState, Outage, PoolSettings, Pools};
use serde_json::json;

use crate::harness::postgres::TestDb;
use crate::store::{eventually, logged_in, registered};
use crate::world::{Choice, World};

const SOON: Duration = Duration::from_secs(10);

/// A handle whose DSN does not tell of the pooler.
fn unaware(db: &TestDb) -> Database {
    let dsn = Dsn::parse(&db.dsn().replace("&pgbouncer=true", "")).unwrap();
    Pools::new(PoolSettings::default(), Some(&dsn)).global().unwrap().clone()
}

#[tokio::test]
async fn in_transaction_mode_nothing_outlives_a_transaction() {
    let db = TestDb::empty().await.behind_pgbouncer("transaction");
    let database = db.database();
    let (one, other) = tokio::join!(database.migrate(), database.migrate());
    assert!(one.unwrap() + other.unwrap() > 0);
    assert_eq!(database.migration_state().await.unwrap(), MigrationState::Current);
    let people = (0..12).map(async |number| {
        let user = registered(&database, "acme", &format!("ann{number}@example.com")).await;
        logged_in(&database, "acme", &user).await;
    });
    futures::future::join_all(people).await;
    database.check_ready(SOON).await.unwrap();

    let locks = "SELECT count(*) FROM pg_locks JOIN pg_database ON oid = database \
        WHERE locktype = 'advisory' AND datname = current_database()";
    assert_eq!(sqlx::query_scalar::<_, i64>(locks).fetch_one(&mut db.connection().await).await.unwrap(), 0);
    // What another client of the pooler finds in the session that it is lent.
    let pooled: sqlx::postgres::PgConnectOptions = db.dsn().replace("&pgbouncer=true", "").parse().unwrap();
    let mut other = sqlx::ConnectOptions::connect(&pooled.extra_float_digits(None)).await.unwrap();
    let left = "SELECT count(*) || ' ' || current_setting('statement_timeout') FROM pg_prepared_statements";
    let row = sqlx::raw_sql(left).fetch_one(&mut other).await.unwrap();
    assert_eq!(sqlx::Row::get::<String, _>(&row, 0), "0 0");
}

#[tokio::test]
async fn a_pooler_is_noticed_without_being_named() {
    let db = TestDb::new().await.behind_pgbouncer("transaction");
    // As another node, or this one before its restart.
    unaware(&db).ping(SOON).await.unwrap();
    let database = unaware(&db);
    database.ping(SOON).await.unwrap();
    let people = (0..12).map(|number| format!("ann{number}@example.com")).collect::<Vec<_>>();
    futures::future::join_all(people.iter().map(|email| registered(&database, "acme", email))).await;
}

#[tokio::test]
async fn statement_mode_makes_the_node_unready_and_says_why() {
    let db = TestDb::new().await.behind_pgbouncer("statement");
    let database = db.database();
    let reason = || async { database.check_ready(SOON).await.err().and_then(|error| error.reason()) };
    eventually("the reason", || async { reason().await == Some(Outage::StatementPooler) }).await;
}

#[tokio::test]
async fn the_error_of_a_directory_is_stored_through_a_pooler() {
    let db = TestDb::new().await.behind_pgbouncer("transaction");
    let world = World::on(db, tempfile::tempdir().unwrap(), SystemClock.now(), Choice::default()).await;
    world.create_tenants().await;
    world.wait_for_newest_format().await;
    // The node may not call this network.
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let server = format!("ldap://{}", listener.local_addr().unwrap());
    let directory = json!({"server": server, "baseDn": "dc=corp", "domains": ["corp.example"]});
    world.put_tenant("acme", json!({"settings": {"directories": {"corp": directory}}})).await;
    let login = world.try_login("acme", "ada@corp.example", "her password").await;
    assert_eq!(login.refusal().1, "provider_failed");
    let source = world.get("/v1/admin/tenants/acme/sources/corp", &world.root()).await.json();
    assert!(source["items"][0]["last_error"]["message"].is_string(), "{source}");
    world.end().await;
}
