//! Whether people can log in with a database: each reason against it is reported and ends by itself.

use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use hellojohn::boot::private_postgres::{PrivatePostgres, PrivatePostgresOptions};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::factors::mfa::{FactorId, SealedTotpSecret, TotpEnrolment};
use hellojohn_store::{Database, Dsn, Outage, PoolSettings, Pools, StoreError};
use uuid::Uuid;

use super::{after, eventually, life, registered, tenant};
use crate::harness::memory_directory::memory_directory;
use crate::harness::postgres::TestDb;
use crate::harness::stand_ins::silent_server::dead_dsn;

const SOON: Duration = Duration::from_secs(5);

async fn reason(database: &Database) -> Option<Outage> {
    database.check_ready(SOON).await.err().and_then(|error| error.reason())
}

#[tokio::test]
async fn a_read_only_database_is_not_ready_until_it_takes_writes() {
    let db = TestDb::new().await;
    let mut admin = db.connection().await;
    let alter = |what: &str| {
        format!("DO $$ BEGIN EXECUTE format('ALTER DATABASE %I {what}', current_database()); END $$")
    };
    let set = alter("SET default_transaction_read_only = on");
    sqlx::raw_sql(sqlx::AssertSqlSafe(set)).execute(&mut admin).await.unwrap();
    let database = db.database();
    assert_eq!(reason(&database).await, Some(Outage::ReadOnly));
    let reset = alter("RESET default_transaction_read_only");
    sqlx::raw_sql(sqlx::AssertSqlSafe(reset)).execute(&mut admin).await.unwrap();
    eventually("it is ready", || async { database.check_ready(SOON).await.is_ok() }).await;
}

/// A file system of 128 MiB in memory; gone with the test.
struct SmallDatabaseDisk(tempfile::TempDir);

impl SmallDatabaseDisk {
    /// `None` if the test may not mount.
    fn mount() -> Option<Self> {
        let directory = memory_directory();
        let mount = ["-t", "tmpfs", "-o", "size=128m,mode=755", "tmpfs"];
        let done = Command::new("mount").args(mount).arg(directory.path()).output();
        done.is_ok_and(|done| done.status.success()).then_some(Self(directory))
    }

    fn filler(&self) -> PathBuf {
        self.0.path().join("filler")
    }
}

impl Drop for SmallDatabaseDisk {
    fn drop(&mut self) {
        drop(Command::new("umount").arg("-l").arg(self.0.path()).status());
    }
}

#[tokio::test]
async fn a_database_whose_disk_is_full_is_not_ready_until_there_is_room() {
    let Some(disk) = SmallDatabaseDisk::mount() else {
        eprintln!("SKIPPED: a full disk of PostgreSQL needs the right to mount a tmpfs");
        return;
    };
    let options = PrivatePostgresOptions::kept(disk.0.path().join("pg"));
    let server = PrivatePostgres::start(options).await.unwrap();
    let dsn = Dsn::parse(&server.dsn("postgres")).unwrap();
    // The first connection to a server writes a file. Later ones do not, so the check has to.
    for _ in 0..2 {
        // Ends when no space is left.
        drop(std::io::copy(&mut std::io::repeat(0), &mut std::fs::File::create(disk.filler()).unwrap()));
        let pools = Pools::new(PoolSettings::default(), Some(&dsn));
        let database = pools.global().unwrap();
        assert_eq!(reason(database).await, Some(Outage::DiskFull));
        std::fs::remove_file(disk.filler()).unwrap();
        eventually("it is ready", || async { database.check_ready(SOON).await.is_ok() }).await;
        pools.close(SOON).await;
    }
    server.stop();
}

/// A full disk that a normal request finds counts at once.
#[tokio::test]
async fn a_write_that_found_no_space_makes_the_database_unready() {
    let db = TestDb::new().await;
    let database = db.database();
    database.check_ready(SOON).await.unwrap();
    let mut admin = db.connection().await;
    let full = "CREATE FUNCTION no_space() RETURNS trigger LANGUAGE plpgsql AS \
        $$ BEGIN RAISE EXCEPTION 'could not extend file' USING ERRCODE = 'disk_full'; END $$; \
        CREATE TRIGGER no_space BEFORE INSERT ON users EXECUTE FUNCTION no_space()";
    sqlx::raw_sql(full).execute(&mut admin).await.unwrap();
    let mut work = database.begin_in(&tenant("acme"), &life()).await.unwrap();
    let refused = work.users().insert(&super::user("ann@example.com")).await.unwrap_err();
    assert_eq!(refused.reason(), Some(Outage::DiskFull));
    drop(work);
    assert_eq!(reason(&database).await, Some(Outage::DiskFull));
    eventually("it is ready", || async { database.check_ready(SOON).await.is_ok() }).await;
}

#[tokio::test]
async fn a_database_that_is_gone_is_told_by_its_cause() {
    let dsn = Dsn::parse(&dead_dsn()).unwrap();
    let settings = PoolSettings { acquire_timeout: Duration::from_millis(200), ..PoolSettings::default() };
    let pools = Pools::new(settings, Some(&dsn));
    let database = pools.global().unwrap();
    for _ in 0..20 {
        let reason = reason(database).await;
        assert!(matches!(reason, Some(Outage::Unreachable | Outage::TimedOut)), "{reason:?}");
    }
}

/// A node with another `SECRETBOX_MASTER_KEY` than the stored factors would lock out everybody who enrols there.
#[tokio::test]
async fn a_second_factor_is_kept_under_the_master_key_of_the_others_alone() {
    let db = TestDb::new().await;
    let database = db.database();
    let sealed = |key: &str| SealedTotpSecret::new(format!("GCMV1-MFA:{key}:c2VhbGVk"));
    let (ann, ben) =
        (registered(&database, "acme", "a@b.test").await, registered(&database, "acme", "b@b.test").await);
    let enrol = async |user: UserId, key: &str| -> Result<(), StoreError> {
        let enrolment = TotpEnrolment {
            id: FactorId(Uuid::new_v4()),
            secret: sealed(key),
            replaces: None,
            expires_at: after(Duration::from_secs(600)),
        };
        let mut work = database.begin_in(&tenant("acme"), &life()).await?;
        work.totp().enrol(user, &enrolment, &[key.to_owned()]).await?;
        work.commit().await
    };
    assert!(
        !database.is_sealed_with_another_key(&["other".to_owned()]).await.unwrap(),
        "nothing is sealed yet"
    );
    enrol(ann.id, "ours").await.unwrap();
    let factor = "INSERT INTO totp_factors (tenant, user_id, id, secret, last_step, created_at) \
        SELECT tenant, user_id, id, secret, 0, now() FROM totp_enrolments";
    sqlx::raw_sql(factor).execute(&mut db.connection().await).await.unwrap();
    assert!(database.is_sealed_with_another_key(&["other".to_owned()]).await.unwrap());
    assert!(!database.is_sealed_with_another_key(&["ours".to_owned()]).await.unwrap());
    assert!(!database.is_sealed_with_another_key(&["other", "ours"].map(str::to_owned)).await.unwrap());
    assert_eq!(enrol(ben.id, "other").await.unwrap_err().reason(), Some(Outage::OtherMasterKey));
    enrol(ben.id, "ours").await.unwrap();
}
