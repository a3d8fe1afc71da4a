//! The schema of a user database.
//!
//! Migrations are embedded in the program, in two lists. The first is closed: a database with a migration there that
//! is unknown or has another text is refused. The second list only adds to the schema, so that two releases can share
//! a database. An unknown migration there belongs to a newer release and is ignored.

mod connection_test;
mod embedded;
mod progress;
mod runner;
mod steps;

use std::time::Duration;

use sqlx::migrate::{Migration, Migrator};
use sqlx::postgres::PgConnection;
use sqlx::{AssertSqlSafe, Executor as _, Row as _};
use tokio::time::timeout;

pub use self::connection_test::{TestedConnection, test_connection};
pub use self::progress::MigrationProgress;
use crate::database::Database;
use crate::error::{Outage, StoreError};
use crate::requirements::{TEST, UnsuitableDatabase, unsuitable};

/// Limit for a question that should be answered at once.
const ANSWER: Duration = Duration::from_secs(30);

/// How a database's schema compares to that of this release.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MigrationState {
    /// Equal.
    Current,
    /// This many migrations are missing.
    Pending(usize),
    /// Its first list has a migration that this version does not know.
    Unknown(i64),
    /// It has a migration whose text was another one.
    Altered(i64),
}

/// Why a database was not migrated.
#[derive(Debug, thiserror::Error)]
pub enum MigrationError {
    /// See [`MigrationState::Unknown`].
    #[error(
        "the user database has migration {0} in _sqlx_migrations, which no release of hellojohn made; \
         another program uses this database: give hellojohn one of its own"
    )]
    Unknown(i64),
    /// See [`MigrationState::Altered`].
    #[error(
        "migration {0} of the user database is not the one of this version; \
         restore the database from a backup"
    )]
    Altered(i64),
    /// The server is too old, or a new database has the wrong encoding.
    #[error("{0}")]
    Unsuitable(UnsuitableDatabase),
    /// The database could not be asked, or refused a migration.
    #[error("the user database could not be migrated: {0}")]
    Failed(StoreError),
}

impl From<sqlx::Error> for MigrationError {
    fn from(error: sqlx::Error) -> Self {
        Self::Failed(StoreError::from_sqlx("migrate", &error))
    }
}

/// A migration that a database lacks.
#[derive(Debug, Clone, Copy)]
struct MissingMigration<'a> {
    /// The table that records its list.
    table: &'a str,
    migration: &'a Migration,
}

/// The migrations of one release.
#[derive(Debug)]
pub struct Migrations {
    first: Migrator,
    additive: Migrator,
}

impl Migrations {
    /// Those of this release.
    pub fn embedded() -> Self {
        Self::with_additive(embedded::ADDITIVE.clone())
    }

    /// Those of a release with these additive ones.
    pub fn with_additive(additive: Vec<Migration>) -> Self {
        let mut additive = Migrator::with_migrations(additive);
        additive.dangerous_set_table_name("additive_migrations");
        additive.set_ignore_missing(true);
        Self { first: Migrator::with_migrations(embedded::FIRST.clone()), additive }
    }

    /// Compares the schema without changing it.
    pub async fn state(&self, connection: &mut PgConnection) -> sqlx::Result<MigrationState> {
        Ok(match self.missing(connection).await? {
            Ok(missing) if missing.is_empty() => MigrationState::Current,
            Ok(missing) => MigrationState::Pending(missing.len()),
            Err(misfit) => misfit,
        })
    }

    /// The migrations that the database lacks, or the one that does not fit.
    async fn missing(
        &self,
        connection: &mut PgConnection,
    ) -> sqlx::Result<Result<Vec<MissingMigration<'_>>, MigrationState>> {
        let mut missing = Vec::new();
        for migrator in [&self.first, &self.additive] {
            let applied = applied(migrator, connection).await?;
            for (version, checksum) in &applied {
                match migrator.iter().find(|migration| migration.version == *version) {
                    None if migrator.ignore_missing => {}
                    None => return Ok(Err(MigrationState::Unknown(*version))),
                    Some(ours) if ours.checksum.as_ref() != checksum.as_slice() => {
                        return Ok(Err(MigrationState::Altered(*version)));
                    }
                    Some(_) => {}
                }
            }
            for migration in migrator.iter() {
                if !applied.iter().any(|(version, _)| *version == migration.version) {
                    missing.push(MissingMigration { table: &migrator.table_name, migration });
                }
            }
        }
        Ok(Ok(missing))
    }

    /// The migrations that a run would apply.
    async fn pending(
        &self,
        connection: &mut PgConnection,
    ) -> Result<Vec<MissingMigration<'_>>, MigrationError> {
        match self.missing(connection).await? {
            Ok(missing) => Ok(missing),
            Err(MigrationState::Unknown(version)) => Err(MigrationError::Unknown(version)),
            Err(MigrationState::Altered(version)) => Err(MigrationError::Altered(version)),
            Err(MigrationState::Current | MigrationState::Pending(_)) => Ok(Vec::new()),
        }
    }

    /// As [`Self::pending`], and refuses a new database that is unsuitable.
    async fn plan(&self, connection: &mut PgConnection) -> Result<Vec<MissingMigration<'_>>, MigrationError> {
        within(ANSWER, async {
            // The restore would take the new tables for those of its dump.
            if connection
                .fetch_one("SELECT to_regclass('unfinished_restore') IS NOT NULL")
                .await?
                .try_get(0)?
            {
                let error = StoreError::unavailable(
                    Outage::UnfinishedRestore,
                    "migrate",
                    "it has the table unfinished_restore",
                );
                return Err(MigrationError::Failed(error));
            }
            if let Some(unsuitable) = unsuitable(connection).await? {
                // One that the first release accepted goes on.
                if self.is_new(connection).await? {
                    return Err(MigrationError::Unsuitable(unsuitable));
                }
                tracing::warn!(reason = %unsuitable, "the user database should be replaced");
            }
            self.pending(connection).await
        })
        .await
    }

    /// Whether a newer release has migrated the database, so that it may have tables which this one does not know.
    pub(crate) async fn is_behind(&self, connection: &mut PgConnection) -> sqlx::Result<bool> {
        let applied = applied(&self.additive, connection).await?;
        Ok(applied.iter().any(|(version, _)| !self.additive.version_exists(*version)))
    }

    /// Whether no migration has run.
    async fn is_new(&self, connection: &mut PgConnection) -> sqlx::Result<bool> {
        Ok(applied(&self.first, connection).await?.is_empty())
    }
}

/// Versions and checksums of one list in the database.
async fn applied(migrator: &Migrator, connection: &mut PgConnection) -> sqlx::Result<Vec<(i64, Vec<u8>)>> {
    // Both names are constants of this file.
    let table = &migrator.table_name;
    // Reading a missing table would be an error, and this check must not create it.
    let exists =
        connection.fetch_one(AssertSqlSafe(format!("SELECT to_regclass('{table}') IS NOT NULL"))).await?;
    if !exists.try_get::<bool, _>(0)? {
        return Ok(Vec::new());
    }
    let rows = format!("SELECT version, checksum FROM {table} ORDER BY version");
    let rows = connection.fetch_all(AssertSqlSafe(rows)).await?;
    rows.iter().map(|row| Ok((row.try_get(0)?, row.try_get(1)?))).collect()
}

/// The name of a migration's file, without `.sql`.
fn name(migration: &Migration) -> String {
    format!("{}_{}", migration.version, migration.description.replace(' ', "_"))
}

async fn within<T>(
    limit: Duration,
    work: impl Future<Output = Result<T, MigrationError>>,
) -> Result<T, MigrationError> {
    let late = || StoreError::unavailable(Outage::TimedOut, "migrate", format!("not done after {limit:?}"));
    timeout(limit, work).await.unwrap_or_else(|_| Err(MigrationError::Failed(late())))
}

impl Database {
    /// Runs the missing migrations of this release, logs the progress, and returns their number.
    pub async fn migrate(&self) -> Result<usize, MigrationError> {
        self.migrate_to(&Migrations::embedded(), |progress| tracing::info!(%progress, "migrating")).await
    }

    /// Runs the missing migrations in order and returns their number. Runs at the same time wait for each other.
    pub async fn migrate_to(
        &self,
        migrations: &Migrations,
        report: impl FnMut(MigrationProgress),
    ) -> Result<usize, MigrationError> {
        Box::pin(runner::run(self, migrations, report)).await
    }

    /// The names of the migrations that [`Self::migrate`] would run.
    pub async fn pending_migrations(&self) -> Result<Vec<String>, MigrationError> {
        let mut connection = self.dial_checked("migrate").await.map_err(MigrationError::Failed)?;
        let migrations = Migrations::embedded();
        let pending = migrations.plan(&mut connection).await;
        runner::close(connection).await;
        Ok(pending?.iter().map(|missing| name(missing.migration)).collect())
    }

    /// Compares the schema without changing it.
    pub async fn migration_state(&self) -> Result<MigrationState, StoreError> {
        const NAME: &str = "migration_state";
        let ask = self.run(NAME, async |connection| Migrations::embedded().state(connection).await);
        let state = timeout(2 * TEST, ask).await;
        state.unwrap_or_else(|_| Err(StoreError::unavailable(Outage::TimedOut, NAME, "no answer in time")))
    }
}

#[cfg(test)]
mod tests;
