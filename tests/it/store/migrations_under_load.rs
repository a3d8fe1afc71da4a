//! Migrations of a database that is in use hold up no request.

use hellojohn_store::MigrationState;
use hellojohn_store::migrate::{MigrationProgress, Migrations};
use sqlx::{Executor as _, PgConnection};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use tokio::task::JoinHandle;

use super::eventually_sql;
use super::migrations::nickname;
use crate::harness::postgres::TestDb;

const NEW_EVENT: &str = "INSERT INTO audit_events (tenant, at, id, action, outcome, request_id, target) \
    VALUES ('acme', now(), md5(random()::text)::uuid, 'auth.login', 'ok', 'r', 'ann')";
const TOUCH_USERS: &str = "UPDATE users SET failed_logins = 0 WHERE false";
const INDEX_IS_BUILT: &str = "SELECT EXISTS (SELECT 1 FROM pg_stat_progress_create_index \
    WHERE datname = current_database() AND index_relid <> 0)";
const WAITS_FOR_USERS: &str = "SELECT EXISTS (SELECT 1 FROM pg_locks JOIN pg_database d ON d.oid = database \
    WHERE datname = current_database() AND relation = 'users'::regclass AND NOT granted)";
const NICKNAME_INDEX: &str = "CREATE INDEX CONCURRENTLY users_nickname ON users (given_name)";

/// A database with the schema of the first release.
async fn of_the_first_release() -> TestDb {
    let db = TestDb::empty().await;
    db.database().migrate_to(&Migrations::with_additive(Vec::new()), drop).await.unwrap();
    db
}

/// A connection with an open transaction that has run `statement`.
async fn in_transaction(db: &TestDb, statement: &'static str) -> PgConnection {
    let mut connection = db.connection().await;
    connection.execute("BEGIN").await.unwrap();
    connection.execute(statement).await.unwrap();
    connection
}

/// A connection whose statements fail if they wait for a lock for long.
async fn impatient(db: &TestDb) -> PgConnection {
    let mut connection = db.connection().await;
    connection.execute("SET lock_timeout = '5s'").await.unwrap();
    connection
}

pub(super) fn start(
    db: &TestDb,
    migrations: Migrations,
) -> (JoinHandle<usize>, UnboundedReceiver<MigrationProgress>) {
    let (database, (report, reports)) = (db.database(), unbounded_channel());
    let run = async move {
        database.migrate_to(&migrations, |progress| drop(report.send(progress))).await.unwrap()
    };
    (tokio::spawn(run), reports)
}

async fn reported(reports: &mut UnboundedReceiver<MigrationProgress>, words: &str) {
    while !reports.recv().await.unwrap().to_string().contains(words) {}
}

/// The identifier of the index, if it is valid.
async fn valid_index(db: &TestDb, name: &str) -> Option<i64> {
    let query = "SELECT indexrelid::bigint FROM pg_index WHERE indexrelid = to_regclass($1) AND indisvalid";
    sqlx::query_scalar(query).bind(name).fetch_optional(&mut db.connection().await).await.unwrap()
}

#[tokio::test]
async fn a_migration_that_waits_for_a_long_transaction_lets_requests_pass() {
    let db = TestDb::new().await;
    let mut backup = in_transaction(&db, "SELECT count(*) FROM users").await;
    let (run, mut reports) = start(&db, nickname("ALTER TABLE users ADD COLUMN nickname text"));
    let mut request = impatient(&db).await;
    eventually_sql(&mut request, WAITS_FOR_USERS).await;
    request.execute(TOUCH_USERS).await.unwrap();
    reported(&mut reports, "waiting for a lock").await;
    backup.execute("COMMIT").await.unwrap();
    assert_eq!(run.await.unwrap(), 1);
}

async fn additive_files() -> sqlx::migrate::Migrator {
    sqlx::migrate::Migrator::new(std::path::Path::new("src/store/additive_migrations")).await.unwrap()
}

#[tokio::test]
async fn events_are_written_while_the_released_index_of_their_targets_is_built() {
    let db = of_the_first_release().await;
    let released = additive_files().await;
    let before = released.iter().take_while(|migration| migration.description != "index audit targets");
    db.database().migrate_to(&Migrations::with_additive(before.cloned().collect()), drop).await.unwrap();
    // The build waits for this transaction, so the test finds it at work.
    let mut slow_login = in_transaction(&db, NEW_EVENT).await;
    let (run, mut reports) = start(&db, Migrations::embedded());
    reported(&mut reports, "index audit_events_target: waiting for writers").await;
    impatient(&db).await.execute(NEW_EVENT).await.unwrap();

    let (other, mut reports_of_other) = start(&db, Migrations::embedded());
    reported(&mut reports_of_other, "waiting for another process").await;
    slow_login.execute("COMMIT").await.unwrap();
    assert!(run.await.unwrap() > 0);
    assert_eq!(other.await.unwrap(), 0);
    assert!(valid_index(&db, "audit_events_target").await.is_some());
}

/// Two released migrations run as other statements than their files have.
#[tokio::test]
async fn the_schema_is_the_one_that_the_files_make_as_they_are() {
    let (ours, verbatim) = (TestDb::new().await, of_the_first_release().await);
    for migration in additive_files().await.iter() {
        if !migration.sql.as_str().starts_with("-- in batches") {
            verbatim.connection().await.execute(migration.sql.clone()).await.unwrap();
        }
    }
    let schema = async |db: &TestDb| -> Vec<String> {
        let query = "SELECT line FROM (SELECT indexdef FROM pg_indexes WHERE schemaname = 'public' \
            UNION ALL SELECT concat_ws(' ', table_name, ordinal_position, column_name, data_type, is_nullable) \
            FROM information_schema.columns WHERE table_schema = 'public') AS schema (line) \
            WHERE line NOT LIKE '%additive_migrations%' ORDER BY line";
        sqlx::query_scalar(query).fetch_all(&mut db.connection().await).await.unwrap()
    };
    assert_eq!(schema(&ours).await, schema(&verbatim).await);
}

#[tokio::test]
async fn an_index_that_a_failed_build_left_is_built_anew() {
    let db = TestDb::new().await;
    let mut writer = in_transaction(&db, TOUCH_USERS).await;
    let mut failing = db.connection().await;
    failing.execute("SET lock_timeout = '50ms'").await.unwrap();
    failing.execute(NICKNAME_INDEX).await.unwrap_err();
    writer.execute("COMMIT").await.unwrap();
    eventually_sql(&mut failing, "SELECT to_regclass('users_nickname') IS NOT NULL").await;
    assert_eq!(valid_index(&db, "users_nickname").await, None);

    assert_eq!(db.database().migrate_to(&nickname(NICKNAME_INDEX), drop).await.unwrap(), 1);
    assert!(valid_index(&db, "users_nickname").await.is_some());
}

/// The API gives a migration the time of one request. Each call must get further than the one before.
#[tokio::test]
async fn the_index_of_an_interrupted_run_is_kept() {
    let db = TestDb::new().await;
    let mut writer = in_transaction(&db, TOUCH_USERS).await;
    let (interrupted, _reports) = start(&db, nickname(NICKNAME_INDEX));
    let mut look = db.connection().await;
    eventually_sql(&mut look, INDEX_IS_BUILT).await;
    let begun = "SELECT 'users_nickname'::regclass::bigint";
    let begun: i64 = sqlx::query_scalar(begun).fetch_one(&mut look).await.unwrap();
    interrupted.abort();
    assert_eq!(nickname(NICKNAME_INDEX).state(&mut look).await.unwrap(), MigrationState::Pending(1));

    let (run, mut reports) = start(&db, nickname(NICKNAME_INDEX));
    reported(&mut reports, "index users_nickname").await;
    writer.execute("COMMIT").await.unwrap();
    assert_eq!(run.await.unwrap(), 1);
    assert_eq!(valid_index(&db, "users_nickname").await, Some(begun));
}

#[tokio::test]
async fn an_interrupted_build_that_still_waits_for_its_table_is_not_begun_twice() {
    let db = TestDb::new().await;
    let mut vacuum = in_transaction(&db, "LOCK TABLE users IN SHARE UPDATE EXCLUSIVE MODE").await;
    let (interrupted, _reports) = start(&db, nickname(NICKNAME_INDEX));
    let mut look = db.connection().await;
    eventually_sql(&mut look, WAITS_FOR_USERS).await;
    interrupted.abort();

    let (run, _reports) = start(&db, nickname(NICKNAME_INDEX));
    let has_looked = "SELECT count(*) > 0 FROM pg_stat_activity WHERE datname = current_database() \
        AND state = 'idle' AND query LIKE 'SELECT 1 FROM pg_stat_activity%'";
    eventually_sql(&mut look, has_looked).await;
    vacuum.execute("COMMIT").await.unwrap();
    assert_eq!(run.await.unwrap(), 1);
    assert!(valid_index(&db, "users_nickname").await.is_some());
}

#[tokio::test]
async fn a_column_is_filled_in_batches_that_are_committed_one_by_one() {
    const FILL: &str = "-- in batches
        WITH batch AS (SELECT id FROM pets WHERE id > coalesce($1::int, 0) ORDER BY id LIMIT 10),
        filled AS (UPDATE pets SET name = 'pet' || batch.id FROM batch WHERE pets.id = batch.id AND name IS NULL)
        SELECT id::text FROM batch ORDER BY batch.id";
    let db = TestDb::new().await;
    let mut request = impatient(&db).await;
    request
        .execute("CREATE TABLE pets AS SELECT id, null::text AS name FROM generate_series(1, 35) id")
        .await
        .unwrap();
    let mut slow = in_transaction(&db, "UPDATE pets SET name = 'Rex' WHERE id = 25").await;
    let (run, mut reports) = start(&db, nickname(FILL));
    reported(&mut reports, "waiting for a lock").await;
    eventually_sql(&mut request, "SELECT count(name) = 20 FROM pets").await;
    // A row of the batch that waits.
    request.execute("UPDATE pets SET name = 'Tom' WHERE id = 21").await.unwrap();
    slow.execute("COMMIT").await.unwrap();
    assert_eq!(run.await.unwrap(), 1);
    let names = "SELECT count(name) || ' ' || string_agg(name, ' ' ORDER BY id) FILTER (WHERE id IN (21, 25, 35)) FROM pets";
    let names: String = sqlx::query_scalar(names).fetch_one(&mut request).await.unwrap();
    assert_eq!(names, "35 Tom Rex pet35");
}
