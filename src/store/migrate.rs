//! The schema of a user database.
//!
//! Migrations are embedded in the program, in two lists. The first is closed: a database with a migration there that
//! is unknown or has another text is refused. The second list only adds to the schema, so that two releases can share
//! a database. An unknown migration there belongs to a newer release and is ignored.
//!
//! Each migration is one transaction with its lock, and no statement has a name, so a pooler may stand in between.

use std::time::{Duration, Instant};

use sqlx::migrate::{Migrate as _, MigrateError, Migration, Migrator};
use sqlx::postgres::PgConnection;
use sqlx::{AssertSqlSafe, Connection as _, Executor as _, Row as _};
use tokio::time::timeout;

use super::database::{Database, dial};
use super::dsn::Dsn;
use super::error::{Outage, StoreError};
use super::requirements::{TEST, UnsuitableDatabase, unsuitable};

/// Limit for one run, including the wait for another node's run.
const RUN: Duration = Duration::from_secs(10 * 60);

/// Migrations may take longer than requests, and wait for other nodes that migrate at the same time.
const BEGIN: &str = "BEGIN; SET LOCAL statement_timeout = '5min'; SET LOCAL lock_timeout = '1min'";

/// The key of the advisory lock is this times the CRC-32 of the database's name. That is the lock of sqlx, which
/// e250931 takes.
const LOCK_FACTOR: i64 = 0x3d32_ad9e;

/// Shows whether tables can be made, and leaves none.
const TRY_A_TABLE: &str = "BEGIN; CREATE TABLE hellojohn_connection_test (); ROLLBACK";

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

/// The result of a connection test.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TestedConnection {
    /// PostgreSQL's version, such as `15.14`.
    pub server_version: String,
    /// How its schema stands.
    pub migrations: MigrationState,
    /// What speaks against the database.
    pub unsuitable: Option<UnsuitableDatabase>,
    /// Whether it has none of our tables yet. Only then an unsuitable database is refused.
    pub is_new: bool,
    /// PostgreSQL's reason, if migrations are missing and this user may not make tables.
    pub cannot_migrate: Option<String>,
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
        Self::new(sqlx::migrate!("./additive_migrations"))
    }

    /// Those of a release with these additive ones.
    pub fn with_additive(additive: Vec<Migration>) -> Self {
        Self::new(Migrator::with_migrations(additive))
    }

    fn new(mut additive: Migrator) -> Self {
        additive.dangerous_set_table_name("additive_migrations");
        additive.set_ignore_missing(true);
        Self { first: sqlx::migrate!("./migrations"), additive }
    }

    /// Runs the missing migrations in order and returns their number.
    ///
    /// # Errors
    /// When the database does not fit or refuses a migration.
    pub async fn run(&self, connection: &mut PgConnection) -> Result<usize, MigrateError> {
        let name: String = connection.fetch_one("SELECT current_database()::text").await?.try_get(0)?;
        let key = LOCK_FACTOR * i64::from(crc32fast::hash(name.as_bytes()));
        let mut count = 0;
        loop {
            let ran = self.run_next(key, connection).await;
            let ended = connection.execute(if ran.is_ok() { "COMMIT" } else { "ROLLBACK" }).await;
            if !ran? {
                return Ok(count);
            }
            ended?;
            count += 1;
        }
    }

    /// Begins a transaction and runs the first missing migration in it. False if none is missing.
    async fn run_next(&self, key: i64, connection: &mut PgConnection) -> Result<bool, MigrateError> {
        connection.execute(AssertSqlSafe(format!("{BEGIN}; SELECT pg_advisory_xact_lock({key})"))).await?;
        let missing = match self.missing(connection).await? {
            Ok(missing) => missing,
            Err(MigrationState::Unknown(version)) => return Err(MigrateError::VersionMissing(version)),
            Err(MigrationState::Altered(version)) => return Err(MigrateError::VersionMismatch(version)),
            Err(MigrationState::Current | MigrationState::Pending(_)) => Vec::new(),
        };
        let Some((table, migration)) = missing.first().copied() else { return Ok(false) };
        connection.ensure_migrations_table(table).await?;
        let began = Instant::now();
        let ran = connection.execute(migration.sql.clone()).await;
        ran.map_err(|error| MigrateError::ExecuteMigration(error, migration.version))?;
        // Both names of tables are constants of this file.
        let note = format!(
            "INSERT INTO {table} (version, description, success, checksum, execution_time) VALUES ($1, $2, true, $3, $4)"
        );
        let note = sqlx::query(AssertSqlSafe(note))
            .persistent(false)
            .bind(migration.version)
            .bind(&*migration.description)
            .bind(&*migration.checksum)
            .bind(i64::try_from(began.elapsed().as_nanos()).unwrap_or(i64::MAX));
        connection.execute(note).await?;
        Ok(true)
    }

    /// Compares the schema without changing it.
    pub async fn state(&self, connection: &mut PgConnection) -> sqlx::Result<MigrationState> {
        Ok(match self.missing(connection).await? {
            Ok(missing) if missing.is_empty() => MigrationState::Current,
            Ok(missing) => MigrationState::Pending(missing.len()),
            Err(misfit) => misfit,
        })
    }

    /// The migrations that the database lacks, each with the table of its list; or the one that does not fit.
    async fn missing(
        &self,
        connection: &mut PgConnection,
    ) -> sqlx::Result<Result<Vec<(&str, &Migration)>, MigrationState>> {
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
                    missing.push((&*migrator.table_name, migration));
                }
            }
        }
        Ok(Ok(missing))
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

impl Database {
    /// Runs the missing migrations in order under PostgreSQL's advisory lock and returns their number. Nodes that do
    /// so at the same time wait for each other.
    pub async fn migrate(&self) -> Result<usize, MigrationError> {
        // A separate connection, so that an interrupted run leaves no lock in the pool.
        let mut connection = self.dial("migrate").await.map_err(MigrationError::Failed)?;
        let run = async {
            let migrations = Migrations::embedded();
            if let Some(unsuitable) = unsuitable(&mut connection).await.map_err(|error| failed(&error))? {
                // One that e250931 accepted goes on.
                if migrations.is_new(&mut connection).await.map_err(|error| failed(&error))? {
                    return Err(MigrationError::Unsuitable(unsuitable));
                }
                tracing::warn!(reason = %unsuitable, "the user database should be replaced");
            }
            Ok(migrations.run(&mut connection).await?)
        };
        let result = timeout(RUN, run).await.unwrap_or_else(|_| {
            Err(MigrationError::Failed(StoreError::unavailable(
                Outage::TimedOut,
                "migrate",
                "the run took too long",
            )))
        });
        // Ends a transaction that is still open, and with it the lock. Dropping the connection does the same.
        drop(timeout(TEST, connection.close()).await);
        result
    }

    /// Compares the schema without changing it.
    pub async fn migration_state(&self) -> Result<MigrationState, StoreError> {
        const NAME: &str = "migration_state";
        let ask = self.run(NAME, async |connection| Migrations::embedded().state(connection).await);
        let state = timeout(2 * TEST, ask).await;
        state.unwrap_or_else(|_| Err(StoreError::unavailable(Outage::TimedOut, NAME, "no answer in time")))
    }
}

/// Connects, reads version and schema, and disconnects. Takes at most ten seconds.
pub async fn test_connection(dsn: &Dsn) -> Result<TestedConnection, StoreError> {
    const NAME: &str = "test_connection";
    let mut connection = dial(dsn, TEST, NAME).await?;
    match timeout(TEST, look_at(&mut connection)).await {
        Ok(tested) => tested.map_err(|error| StoreError::from_sqlx(NAME, &error)),
        Err(_) => Err(StoreError::unavailable(Outage::TimedOut, NAME, "no answer in time")),
    }
}

async fn look_at(connection: &mut PgConnection) -> sqlx::Result<TestedConnection> {
    let embedded = Migrations::embedded();
    let server_version = connection.fetch_one("SHOW server_version").await?.try_get(0)?;
    let migrations = embedded.state(connection).await?;
    let (unsuitable, is_new) = (unsuitable(connection).await?, embedded.is_new(connection).await?);
    let cannot_migrate = match migrations {
        MigrationState::Pending(_) => match connection.execute(TRY_A_TABLE).await {
            Err(sqlx::Error::Database(refusal)) => Some(refusal.message().to_owned()),
            tried => tried.map(|_| None)?,
        },
        _ => None,
    };
    Ok(TestedConnection { server_version, migrations, unsuitable, is_new, cannot_migrate })
}

fn failed(error: &sqlx::Error) -> MigrationError {
    MigrationError::Failed(StoreError::from_sqlx("migrate", error))
}

impl From<MigrateError> for MigrationError {
    fn from(error: MigrateError) -> Self {
        match error {
            MigrateError::VersionMissing(version) => Self::Unknown(version),
            MigrateError::VersionMismatch(version) => Self::Altered(version),
            MigrateError::Execute(error) | MigrateError::ExecuteMigration(error, _) => failed(&error),
            // The enum belongs to sqlx. Embedded migrations on PostgreSQL cause none of the other variants.
            other => Self::Failed(StoreError::internal("migrate", other.to_string())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The `.sql` files of a directory below `src/store`, and those that the program has of it.
    fn files_and_embedded(directory: &str, migrator: &Migrator) -> (Vec<String>, Vec<String>) {
        let path = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join(directory);
        let mut files: Vec<String> = std::fs::read_dir(path)
            .unwrap()
            .map(|entry| entry.unwrap().file_name().into_string().unwrap())
            .filter(|name| name.ends_with(".sql"))
            .collect();
        files.sort();
        (files, migrator.iter().map(name).collect())
    }

    fn name(migration: &Migration) -> String {
        format!("{}_{}.sql", migration.version, migration.description.replace(' ', "_"))
    }

    /// The compiler notices a changed migration but not a new file.
    #[test]
    fn every_file_is_embedded_and_named_by_the_rule() {
        let Migrations { first, additive } = Migrations::embedded();
        for (directory, migrator) in [("migrations", first), ("additive_migrations", additive)] {
            let (files, embedded) = files_and_embedded(directory, &migrator);
            assert_eq!(files, embedded, "touch src/store/migrate.rs");
            for name in files {
                let (version, rest) = name.split_once('_').unwrap();
                assert!(version.len() == 14 && version.bytes().all(|b| b.is_ascii_digit()), "{name}");
                assert!(rest.contains('_'), "{name}: verb and object");
            }
        }
    }

    /// One changed byte in a released migration stops every installation, and the first release refuses a database
    /// with an additional one.
    #[test]
    fn the_first_list_is_the_one_of_the_first_release() {
        let embedded: String = Migrations::embedded()
            .first
            .iter()
            .map(|migration| {
                let checksum: String = migration.checksum.iter().map(|byte| format!("{byte:02x}")).collect();
                format!("{checksum}  {}\n", name(migration))
            })
            .collect();
        assert_eq!(
            embedded,
            include_str!("migrations/SHA384SUMS"),
            "see src/store/additive_migrations/README.md"
        );
    }

    /// Whether a statement may break the previous release, which uses the same schema.
    fn takes_away(sql: &str) -> bool {
        let code = sql.lines().filter(|line| !line.trim_start().starts_with("--"));
        let words: Vec<String> = code
            .flat_map(|line| line.split(|c: char| !c.is_ascii_alphanumeric() && c != '_'))
            .filter(|word| !word.is_empty())
            .map(str::to_ascii_uppercase)
            .collect();
        let text = format!(" {} ", words.join(" "));
        [" DROP ", " RENAME ", " ALTER COLUMN ", " TRUNCATE ", " DELETE FROM "]
            .iter()
            .any(|s| text.contains(s))
    }

    #[test]
    fn additive_migrations_take_nothing_away() {
        assert!(takes_away("ALTER TABLE users\n  DROP COLUMN email;"));
        assert!(takes_away("ALTER TABLE users ALTER\n  COLUMN email TYPE citext;"));
        assert!(!takes_away("-- Nothing is dropped:\n-- DROP\nALTER TABLE users ADD COLUMN nickname text;"));
        for migration in Migrations::embedded().additive.iter() {
            assert!(!takes_away(migration.sql.as_str()), "{}", name(migration));
        }
    }
}
