//! Migrations run once, whichever node comes first, and are refused where they do not fit.

use std::time::Duration;

use hellojohn_store::migrate::{MigrationProgress, Migrations, test_connection};
use hellojohn_store::{Dsn, MigrationError, MigrationState, Outage, StoreError};
use sqlx::SqlSafeStr as _;
use sqlx::migrate::{Migration, MigrationType};

use super::migrations_under_load::start;
use super::{registered, tenant};
use crate::harness::postgres::TestDb;
use crate::harness::process::run;
use crate::harness::stand_ins::silent_server::dead_dsn;

#[tokio::test]
async fn nodes_that_migrate_at_the_same_moment_all_succeed_and_each_migration_runs_once() {
    let db = TestDb::empty().await;
    let missing = match db.database().migration_state().await.unwrap() {
        MigrationState::Pending(missing) => missing,
        other => panic!("{other:?}"),
    };
    assert!(missing > 0);
    let runs = (0..3).map(|_| {
        let database = db.database();
        tokio::spawn(async move { database.migrate().await.unwrap() })
    });
    let done: usize = futures::future::join_all(runs).await.into_iter().map(Result::unwrap).sum();
    assert_eq!(done, missing);
    assert_eq!(db.database().migration_state().await.unwrap(), MigrationState::Current);
    assert_eq!(db.database().migrate().await.unwrap(), 0);
    registered(&db.database(), "acme", "ann@example.com").await;
}

#[tokio::test]
async fn an_unknown_migration_is_refused_by_number() {
    let db = TestDb::new().await;
    sqlx::raw_sql(
        "INSERT INTO _sqlx_migrations (version, description, success, checksum, execution_time) \
         VALUES (29990101000000, 'from the future', true, '\\x00', 0)",
    )
    .execute(&mut db.connection().await)
    .await
    .unwrap();
    let database = db.database();
    assert_eq!(database.migration_state().await.unwrap(), MigrationState::Unknown(29_990_101_000_000));
    let error = database.migrate().await.unwrap_err();
    assert!(matches!(error, MigrationError::Unknown(29_990_101_000_000)), "{error:?}");
    assert!(error.to_string().contains("29990101000000"), "{error}");
    lock_is_free(&db).await;
}

pub(super) fn nickname(sql: &'static str) -> Migrations {
    let (version, name) = (29_990_101_000_000, "add users nickname".into());
    let sql = sql.into_sql_str();
    Migrations::with_additive(vec![Migration::new(version, name, MigrationType::Simple, sql, false)])
}

/// Two releases can share a database during an upgrade and a downgrade.
#[tokio::test]
async fn a_release_works_on_the_schema_of_a_newer_one() {
    let db = TestDb::new().await;
    let mut connection = db.connection().await;
    let count = "SELECT count(*) FROM _sqlx_migrations";
    let before: i64 = sqlx::query_scalar(count).fetch_one(&mut connection).await.unwrap();

    let newer = nickname("ALTER TABLE users ADD COLUMN nickname text");
    assert_eq!(newer.state(&mut connection).await.unwrap(), MigrationState::Pending(1));
    assert_eq!(db.database().migrate_to(&newer, drop).await.unwrap(), 1);
    assert_eq!(newer.state(&mut connection).await.unwrap(), MigrationState::Current);
    assert_eq!(db.database().migrate_to(&newer, drop).await.unwrap(), 0);
    lock_is_free(&db).await;

    // The first release refuses a database with an unknown migration in this table.
    let after: i64 = sqlx::query_scalar(count).fetch_one(&mut connection).await.unwrap();
    assert_eq!(after, before);
    let database = db.database();
    assert_eq!(database.migration_state().await.unwrap(), MigrationState::Current);
    assert_eq!(database.migrate().await.unwrap(), 0);
    registered(&database, "acme", "ann@example.com").await;

    let altered = nickname("ALTER TABLE users ADD COLUMN nickname varchar");
    assert_eq!(altered.state(&mut connection).await.unwrap(), MigrationState::Altered(29_990_101_000_000));
    assert!(matches!(
        database.migrate_to(&altered, drop).await.unwrap_err(),
        MigrationError::Altered(29_990_101_000_000)
    ));
}

/// With another column, its prepared statements would fail with "cached plan must not change result type".
#[tokio::test]
async fn tables_that_the_previous_release_returns_whole_keep_their_columns() {
    let db = TestDb::new().await;
    let mut connection = db.connection().await;
    let count = "SELECT count(*) FROM pg_attribute WHERE attrelid = $1::text::regclass AND attnum > 0 AND NOT attisdropped";
    for (table, released) in [
        ("audit_events", 17),
        ("logout_outbox", 9),
        ("mail_outbox", 13),
        ("mfa_tokens", 19),
        ("sms_outbox", 9),
        ("webhook_outbox", 15),
    ] {
        let columns: i64 = sqlx::query_scalar(count).bind(table).fetch_one(&mut connection).await.unwrap();
        assert_eq!(columns, released, "{table}");
    }
}

#[tokio::test]
async fn an_altered_migration_is_refused_by_number() {
    let db = TestDb::new().await;
    let version: i64 = sqlx::query_scalar(
        "UPDATE _sqlx_migrations SET checksum = '\\x00' WHERE version = (SELECT min(version) FROM _sqlx_migrations) \
         RETURNING version",
    )
    .fetch_one(&mut db.connection().await)
    .await
    .unwrap();
    let database = db.database();
    assert_eq!(database.migration_state().await.unwrap(), MigrationState::Altered(version));
    let error = database.migrate().await.unwrap_err();
    assert!(matches!(error, MigrationError::Altered(refused) if refused == version), "{error:?}");
    lock_is_free(&db).await;
}

/// A refused run must release the advisory lock, otherwise no node could migrate again.
async fn lock_is_free(db: &TestDb) {
    let mut look = db.connection().await;
    super::eventually_sql(
        &mut look,
        "SELECT NOT EXISTS (SELECT 1 FROM pg_locks l JOIN pg_database d ON d.oid = l.database \
         WHERE l.locktype = 'advisory' AND d.datname = current_database())",
    )
    .await;
}

#[tokio::test]
async fn a_database_without_the_schema_says_that_it_must_be_migrated() {
    let db = TestDb::empty().await;
    let ann = super::user("ann@example.com");
    let mut work = db.database().begin(&tenant("acme")).await.unwrap();
    match work.users().find_by_id(ann.id).await {
        Err(StoreError::Unavailable { reason, .. }) => assert_eq!(reason, Outage::NotMigrated),
        other => panic!("{other:?}"),
    }
}

/// The answer names the cause and no secret.
#[tokio::test]
async fn a_connection_test_tells_version_schema_and_cause() {
    let db = TestDb::new().await;
    let good = Dsn::parse(&db.dsn()).unwrap();
    let tested = test_connection(&good).await.unwrap();
    assert_eq!(tested.migrations, MigrationState::Current);
    assert!(tested.server_version.starts_with(|c: char| c.is_ascii_digit()), "{}", tested.server_version);

    let socket = db.dsn().split_once("host=").unwrap().1.to_owned();
    let cases = [
        (format!("postgres://postgres:hunter2@localhost/absent?host={socket}"), Outage::NoSuchDatabase),
        (format!("postgres://absent:hunter2@localhost/postgres?host={socket}"), Outage::LoginRefused),
        (dead_dsn(), Outage::Unreachable),
    ];
    for (text, wanted) in cases {
        match test_connection(&Dsn::parse(&text).unwrap()).await {
            Err(error @ StoreError::Unavailable { .. }) => {
                let StoreError::Unavailable { reason, .. } = &error else { unreachable!() };
                assert_eq!(*reason, wanted, "{error:?}");
                assert!(!format!("{error} {error:?}").contains("hunter2"), "{error:?}");
            }
            other => panic!("{other:?}"),
        }
    }
}

/// The operator reads PostgreSQL's own reason, and a database that cannot hold every name gets no tables.
#[tokio::test]
async fn migrate_and_config_check_say_what_is_wrong_with_a_database() {
    let db = TestDb::empty().await;
    let mut admin = db.connection().await;
    let name: String =
        sqlx::query_scalar("SELECT current_database()::text").fetch_one(&mut admin).await.unwrap();
    for statement in [
        format!("CREATE DATABASE {name}_latin ENCODING 'LATIN1' TEMPLATE template0"),
        format!("CREATE ROLE {name}_guest LOGIN; REVOKE CREATE ON SCHEMA public FROM PUBLIC"),
    ] {
        sqlx::raw_sql(sqlx::AssertSqlSafe(statement)).execute(&mut admin).await.unwrap();
    }
    for (parameter, words, exit_of_check) in [
        (format!("dbname={name}_latin"), "the database has the encoding LATIN1", 2),
        (format!("user={name}_guest"), "permission denied for schema public", 0),
    ] {
        let env = [
            ("STORAGE_DSN", format!("{}&{parameter}", db.dsn())),
            ("SIGNING_MASTER_KEY", "0123456789abcdef0123456789abcdef".to_owned()),
        ];
        let env = env.into_iter().map(|(name, value)| (name.to_owned(), value)).collect();
        let checked = run(&["--env", "config", "check"], &env);
        assert!(String::from_utf8_lossy(&checked.stdout).contains(words), "{checked:?}");
        assert_eq!(checked.status.code(), Some(exit_of_check), "{checked:?}");
        let migrated = run(&["--env", "migrate"], &env);
        assert!(
            !migrated.status.success() && String::from_utf8_lossy(&migrated.stderr).contains(words),
            "{migrated:?}"
        );
    }
}

#[tokio::test]
async fn config_check_counts_the_connections_of_permanent_learners() {
    let db = TestDb::new().await;
    let limit =
        "DO $$ BEGIN EXECUTE format('ALTER DATABASE %I CONNECTION LIMIT 100', current_database()); END $$";
    sqlx::raw_sql(limit).execute(&mut db.connection().await).await.unwrap();
    let directory = tempfile::tempdir().unwrap();
    let nodes: Vec<String> = (1..=9).map(|n| format!("n{n}=127.0.0.1:820{n}")).collect();
    for (pool, warns) in [("20", true), ("9", false)] {
        let env = [
            ("STORAGE_DSN", db.direct_dsn()),
            ("SIGNING_MASTER_KEY", "0123456789abcdef0123456789abcdef".to_owned()),
            ("SECRETBOX_MASTER_KEY", hellojohn_harness::cluster::SECRETBOX_MASTER_KEY.to_owned()),
            ("SERVER_PUBLIC_URL", "http://id.example.test".to_owned()),
            ("CONTROL_PLANE_FS_ROOT", directory.path().display().to_string()),
            ("CLUSTER_MODE", "embedded".to_owned()),
            ("NODE_ID", "n1".to_owned()),
            ("CLUSTER_NODES", nodes.join(",")),
            ("CLUSTER_LEARNERS", "n4,n5,n6,n7,n8,n9".to_owned()),
            ("POSTGRES_MAX_OPEN_CONNS", pool.to_owned()),
        ];
        let env = env.into_iter().map(|(name, value)| (name.to_owned(), value)).collect();
        let checked = run(&["--env", "config", "check"], &env);
        assert!(checked.status.success(), "{checked:?}");
        let text = String::from_utf8_lossy(&checked.stdout);
        for words in ["the nodes can open", "192 connections", "allows 100", "POSTGRES_MAX_OPEN_CONNS=9"] {
            assert_eq!(text.contains(words), warns, "{text}");
        }
    }
}

/// Nodes of e250931 take the lock of sqlx. A statement that queues for it would hold up each index of the run that has it.
#[tokio::test]
async fn a_run_waits_for_the_lock_that_the_first_release_takes_and_does_not_queue_for_it() {
    let db = TestDb::empty().await;
    let mut older = db.connection().await;
    sqlx::migrate::Migrate::lock(&mut older).await.unwrap();
    let (run, mut reports) = start(&db, Migrations::embedded());
    let queued = "SELECT count(*) FROM pg_locks l JOIN pg_database d ON d.oid = l.database \
        WHERE l.locktype = 'advisory' AND NOT l.granted AND d.datname = current_database()";
    while reports.is_empty() && !run.is_finished() {
        assert_eq!(sqlx::query_scalar::<_, i64>(queued).fetch_one(&mut older).await.unwrap(), 0);
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    assert!(matches!(reports.recv().await, Some(MigrationProgress::WaitingForOtherRun)));
    sqlx::migrate::Migrate::unlock(&mut older).await.unwrap();
    assert!(run.await.unwrap() > 0);
}
