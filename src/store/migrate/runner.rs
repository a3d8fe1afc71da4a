//! Runs migrations while users log in.
//!
//! One connection holds the advisory lock in an open transaction, and a second one does the work. An index cannot be
//! built concurrently inside a transaction, and a pooler keeps a lock only inside one. No statement has a name, for the
//! pooler's sake too.

use std::time::{Duration, Instant};

use hellojohn_domain::runtime::rng::{self, OsRng};
use sqlx::migrate::{Migrate as _, MigrateError};
use sqlx::postgres::PgConnection;
use sqlx::{AssertSqlSafe, Connection as _, Executor as _, Row as _};
use tokio::time::{sleep, timeout};

use super::steps::{MigrationStep, divide, names_after};
use super::{ANSWER, MigrationError, MigrationProgress, Migrations, MissingMigration, name, within};
use crate::connect::SESSION_LIMITS;
use crate::database::Database;
use crate::error::{Outage, StoreError};
use crate::requirements::TEST;

/// Limit for one run, including the wait for another one. An index of a very large table takes hours.
const RUN: Duration = Duration::from_secs(6 * 60 * 60);
/// How long one transaction is tried again while its locks are taken.
const LOCK_PATIENCE: Duration = Duration::from_secs(10 * 60);
/// The shortest time between two reports of work that goes on.
const REPORT_PAUSE: Duration = Duration::from_secs(1);

/// Requests queue behind a migration that waits for a lock. It gives up soon, so that even the waits for several locks
/// add up to less than a second.
const SHORT_LOCK_WAITS: &str = "SET LOCAL lock_timeout = '200ms'";

/// A concurrent build holds up no request, so it may wait and work as long as the run lasts.
const NO_SESSION_LIMITS: &str = "SET statement_timeout = '6h'; SET lock_timeout = 0";

/// The key of the advisory lock is this times the CRC-32 of the database's name. That is the lock of sqlx, which the
/// first release takes.
const LOCK_FACTOR: i64 = 0x3d32_ad9e;

/// Runs the missing migrations and returns their number.
pub(super) async fn run(
    database: &Database,
    migrations: &Migrations,
    report: impl FnMut(MigrationProgress),
) -> Result<usize, MigrationError> {
    // Not from the pool, so that an interrupted run leaves no lock or setting there.
    let connection = database.dial_checked("migrate").await.map_err(MigrationError::Failed)?;
    let reporter = ProgressReporter { report, last: Instant::now() };
    let mut runner = MigrationRunner { database, connection, reporter };
    let ran = within(RUN, runner.run_under_lock(migrations)).await;
    close(runner.connection).await;
    ran
}

/// Ends a transaction that is still open, and with it its locks. Dropping the connection does the same.
pub(super) async fn close(connection: PgConnection) {
    drop(timeout(TEST, connection.close()).await);
}

struct ProgressReporter<R> {
    report: R,
    last: Instant,
}

impl<R: FnMut(MigrationProgress)> ProgressReporter<R> {
    fn now(&mut self, progress: MigrationProgress) {
        self.last = Instant::now();
        (self.report)(progress);
    }

    fn now_and_then(&mut self, progress: MigrationProgress) {
        if self.last.elapsed() >= REPORT_PAUSE {
            self.now(progress);
        }
    }
}

struct MigrationRunner<'a, R> {
    database: &'a Database,
    connection: PgConnection,
    reporter: ProgressReporter<R>,
}

impl<R: FnMut(MigrationProgress)> MigrationRunner<'_, R> {
    async fn run_under_lock(&mut self, migrations: &Migrations) -> Result<usize, MigrationError> {
        if migrations.plan(&mut self.connection).await?.is_empty() {
            return Ok(0);
        }
        let mut holder = self.database.dial("migrate").await.map_err(MigrationError::Failed)?;
        while !within(ANSWER, take_lock(&mut holder)).await? {
            self.reporter.now_and_then(MigrationProgress::WaitingForOtherRun);
            let [jitter] = rng::bytes(&OsRng);
            sleep(Duration::from_millis(100 + u64::from(jitter))).await;
        }
        let ran = tokio::select! {
            ran = self.run_pending(migrations) => ran,
            lost = keep_lock(&mut holder) => Err(lost),
        };
        close(holder).await;
        ran
    }

    async fn run_pending(&mut self, migrations: &Migrations) -> Result<usize, MigrationError> {
        // Another run may have done some meanwhile.
        let pending = migrations.pending(&mut self.connection).await?;
        // A new database takes a moment, and the list of all migrations would tell nothing.
        let is_new = migrations.is_new(&mut self.connection).await?;
        for (number, missing) in (1..).zip(&pending) {
            if !is_new {
                let name = name(missing.migration);
                self.reporter.now(MigrationProgress::Started { name, number, total: pending.len() });
            }
            self.apply(*missing).await?;
        }
        Ok(pending.len())
    }

    async fn apply(&mut self, missing: MissingMigration<'_>) -> Result<(), MigrationError> {
        let began = Instant::now();
        let (steps, last) = divide(missing.migration);
        for step in steps {
            match step {
                MigrationStep::Transaction(sql) => drop(self.transact(Transacted::Schema(sql, None)).await?),
                MigrationStep::Index { name, sql } => self.build_index(name, sql).await?,
                MigrationStep::Batches(sql) => self.fill(sql).await?,
            }
        }
        self.transact(Transacted::Schema(last, Some((missing, began)))).await.map(drop)
    }

    /// Commits the work in one transaction, and tries again while it cannot get its locks.
    async fn transact(&mut self, work: Transacted<'_>) -> Result<Vec<String>, MigrationError> {
        let began = Instant::now();
        loop {
            let error = match work.commit(&mut self.connection).await {
                Ok(keys) => return Ok(keys),
                Err(error) => error,
            };
            if !is_lock_conflict(&error) || began.elapsed() > LOCK_PATIENCE {
                return Err(error.into());
            }
            self.connection.execute("ROLLBACK").await?;
            self.reporter.now_and_then(MigrationProgress::WaitingForLock);
            // Long enough for the requests that queued to pass.
            let [jitter] = rng::bytes(&OsRng);
            sleep(Duration::from_millis(500 + 2 * u64::from(jitter))).await;
        }
    }

    async fn fill(&mut self, sql: &str) -> Result<(), MigrationError> {
        let (mut after, mut rows) = (None, 0);
        loop {
            let mut keys = self.transact(Transacted::Batch { sql, after: after.as_deref() }).await?;
            rows += keys.len();
            after = keys.pop();
            if after.is_none() {
                return Ok(());
            }
            self.reporter.now_and_then(MigrationProgress::Filling { rows });
        }
    }

    async fn build_index(&mut self, name: &str, sql: &str) -> Result<(), MigrationError> {
        // Behind a pooler the session is somebody else's afterwards, and it has none of our limits.
        let owns_session = !self.database.is_behind_pooler();
        if owns_session {
            self.connection.execute(NO_SESSION_LIMITS).await?;
        }
        let watch = async {
            loop {
                sleep(REPORT_PAUSE).await;
                // The build does not depend on its reports.
                let asked =
                    self.database.run("migrate.progress", async |other| index_build(other, name).await);
                if let Ok(Some(progress)) = asked.await {
                    self.reporter.now(progress);
                }
            }
        };
        tokio::select! {
            built = ensure_index(&mut self.connection, name, sql) => built?,
            () = watch => {}
        }
        if owns_session {
            self.connection.execute(SESSION_LIMITS).await?;
        }
        Ok(())
    }
}

/// What one transaction does.
#[derive(Clone, Copy)]
enum Transacted<'a> {
    /// Statements, and the record of the migration that they complete, with the time at which it began.
    Schema(&'a str, Option<(MissingMigration<'a>, Instant)>),
    /// The batch that follows a key. It returns its own keys in order.
    Batch { sql: &'a str, after: Option<&'a str> },
}

impl Transacted<'_> {
    async fn commit(self, connection: &mut PgConnection) -> sqlx::Result<Vec<String>> {
        let begin = format!("BEGIN; SET LOCAL statement_timeout = '5min'; {SHORT_LOCK_WAITS}");
        connection.execute(AssertSqlSafe(begin)).await?;
        let keys = match self {
            Self::Schema(sql, completes) => {
                displace_autovacuum(connection, sql).await?;
                connection.execute(AssertSqlSafe(sql.to_owned())).await?;
                if let Some((missing, began)) = completes {
                    record(connection, missing, began).await?;
                }
                Vec::new()
            }
            Self::Batch { sql, after } => {
                let batch = sqlx::query_scalar(AssertSqlSafe(sql.to_owned())).persistent(false).bind(after);
                batch.fetch_all(&mut *connection).await?
            }
        };
        connection.execute("COMMIT").await?;
        Ok(keys)
    }
}

/// Autovacuum gives up a table only when somebody has waited for it for `deadlock_timeout`, a second by default. This
/// waits longer, for a kind of lock behind which no request queues.
async fn displace_autovacuum(connection: &mut PgConnection, sql: &str) -> sqlx::Result<()> {
    let named = sqlx::query_scalar(
        "SELECT string_agg(oid::regclass::text, ', ') FROM pg_class \
         WHERE relname = ANY($1) AND relkind = 'r' AND pg_table_is_visible(oid)",
    );
    let named = named.persistent(false).bind(names_after(sql, &["TABLE", "REFERENCES"]));
    let tables: Option<String> = named.fetch_one(&mut *connection).await?;
    let Some(tables) = tables else { return Ok(()) };
    let lock = format!(
        "SET LOCAL lock_timeout = '5s'; LOCK TABLE {tables} IN SHARE UPDATE EXCLUSIVE MODE; \
         {SHORT_LOCK_WAITS}"
    );
    connection.execute(AssertSqlSafe(lock)).await.map(drop)
}

async fn record(
    connection: &mut PgConnection,
    MissingMigration { table, migration }: MissingMigration<'_>,
    began: Instant,
) -> sqlx::Result<()> {
    connection.ensure_migrations_table(table).await.map_err(|error| match error {
        MigrateError::Execute(error) => error,
        other => other.into(),
    })?;
    // Both names of tables are our constants.
    let insert = format!(
        "INSERT INTO {table} (version, description, success, checksum, execution_time) VALUES ($1, $2, true, $3, $4)"
    );
    let insert = sqlx::query(AssertSqlSafe(insert))
        .persistent(false)
        .bind(migration.version)
        .bind(&*migration.description)
        .bind(&*migration.checksum)
        .bind(i64::try_from(began.elapsed().as_nanos()).unwrap_or(i64::MAX));
    connection.execute(insert).await.map(drop)
}

/// Builds the index unless it is there. `name` is one word of our own files.
async fn ensure_index(connection: &mut PgConnection, name: &str, sql: &str) -> sqlx::Result<()> {
    // PostgreSQL goes on with the build of a client that has gone. That work is not thrown away. Such a
    // build may still wait for its table, so only its statement shows it.
    let abandoned = format!(
        "SELECT 1 FROM pg_stat_activity WHERE datname = current_database() AND state = 'active' \
         AND query ~* 'CONCURRENTLY[[:space:]]+{name}[[:>:]]'"
    );
    while connection.fetch_optional(AssertSqlSafe(abandoned.as_str())).await?.is_some() {
        sleep(REPORT_PAUSE).await;
    }
    let validity = format!("SELECT indisvalid FROM pg_index WHERE indexrelid = to_regclass('{name}')");
    if let Some(index) = connection.fetch_optional(AssertSqlSafe(validity)).await? {
        if index.try_get(0)? {
            return Ok(());
        }
        // What a failed build leaves behind.
        connection.execute(AssertSqlSafe(format!("DROP INDEX CONCURRENTLY {name}"))).await?;
    }
    connection.execute(AssertSqlSafe(sql.to_owned())).await.map(drop)
}

/// How far the index is, if it is being built.
async fn index_build(connection: &mut PgConnection, name: &str) -> sqlx::Result<Option<MigrationProgress>> {
    let ask = format!(
        "SELECT phase, coalesce(100 * tuples_done / nullif(tuples_total, 0), 100 * blocks_done / nullif(blocks_total, 0)) \
         FROM pg_stat_progress_create_index WHERE datname = current_database() AND index_relid = to_regclass('{name}')"
    );
    let Some(build) = connection.fetch_optional(AssertSqlSafe(ask)).await? else { return Ok(None) };
    let (phase, percent) = (build.try_get(0)?, build.try_get(1)?);
    Ok(Some(MigrationProgress::BuildingIndex { name: name.to_owned(), phase, percent }))
}

/// Takes the advisory lock if it is free. It does not wait for it, because each concurrent build in the run that has
/// the lock waits for every statement that began before it, also for this one.
async fn take_lock(holder: &mut PgConnection) -> Result<bool, MigrationError> {
    let name: String = holder.fetch_one("SELECT current_database()::text").await?.try_get(0)?;
    let key = LOCK_FACTOR * i64::from(crc32fast::hash(name.as_bytes()));
    let lock = format!(
        "BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL idle_in_transaction_session_timeout = '1min'; \
         SELECT pg_try_advisory_xact_lock({key})"
    );
    let is_ours: bool = holder.fetch_one(AssertSqlSafe(lock)).await?.try_get(0)?;
    if !is_ours {
        holder.execute("ROLLBACK").await?;
    }
    Ok(is_ours)
}

/// Shows the server that the lock's holder lives, and returns only when the lock is lost. It sends no statement: our
/// own concurrent build could then wait for the end of this transaction.
async fn keep_lock(holder: &mut PgConnection) -> MigrationError {
    loop {
        sleep(Duration::from_secs(5)).await;
        if let Err(lost) = within(ANSWER, async { Ok(holder.ping().await?) }).await {
            return lost;
        }
    }
}

fn is_lock_conflict(error: &sqlx::Error) -> bool {
    StoreError::from_sqlx("migrate", error).reason() == Some(Outage::Locked)
}
