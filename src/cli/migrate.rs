//! `hellojohn migrate`: brings the schema of the global database up to this version.

use std::time::Duration;

use clap::Args;
use hellojohn_config::Config;
use hellojohn_store::{Database, Dsn, MigrationError, PoolSettings, Pools, StoreError};
use serde_json::json;

use super::context::CommandContext;
use super::error::{CommandError, ExitKind};

/// How long the end of the connections may take.
const CLOSE: Duration = Duration::from_secs(5);

/// Migrate the global database to this version
///
/// Runs the migrations that the database at STORAGE_DSN lacks, under a lock, so several hosts may do it at once.
/// They only add to the schema, so nodes of the release before go on. FLAGS_MIGRATE=true does the same at each
/// start; the own database of a tenant is migrated by POST /v1/admin/tenants/{slug}/user-store/migrate.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  STORAGE_DSN=postgres://hj:…@db/hellojohn hellojohn --env migrate
  hellojohn --env-file .local/env migrate --output json")]
pub struct Migrate {}

impl Migrate {
    pub async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let config = context.config()?.config;
        let pools = global_pool(&config)?;
        let ran = run(&pools).await;
        pools.close(CLOSE).await;
        let ran = ran?;
        context.terminal.show(&json!({ "migrations_run": ran }), || match ran {
            0 => "the schema is up to date".to_owned(),
            1 => "ran 1 migration; the schema is up to date".to_owned(),
            ran => format!("ran {ran} migrations; the schema is up to date"),
        })?;
        Ok(ExitKind::Ok)
    }
}

/// Runs the missing migrations of the global database and returns their number.
pub async fn run(pools: &Pools) -> Result<usize, CommandError> {
    let database = global(pools)?;
    database.migrate().await.map_err(|error| match error {
        MigrationError::Failed(error) => {
            let remedy = match error {
                StoreError::Internal(_) => {
                    "let the user of STORAGE_DSN make tables: GRANT CREATE ON SCHEMA public TO …"
                }
                _ => "start PostgreSQL, and check STORAGE_DSN",
            };
            CommandError::new(ExitKind::Unavailable, "the user database could not be migrated")
                .because(error.with_detail())
                .remedy(remedy)
        }
        MigrationError::Unknown(_) | MigrationError::Altered(_) | MigrationError::Unsuitable(_) => {
            CommandError::new(ExitKind::Conflict, error.to_string())
        }
    })
}

/// A pool on the global database.
pub fn global_pool(config: &Config) -> Result<Pools, CommandError> {
    let Some(dsn) = &config.storage.dsn else { return Err(no_database()) };
    let dsn = Dsn::parse(dsn.expose())
        .map_err(|error| CommandError::usage("STORAGE_DSN cannot be used").because(error.to_string()))?;
    Ok(Pools::new(PoolSettings::default(), Some(&dsn)))
}

/// The global database of the pools.
pub fn global(pools: &Pools) -> Result<&Database, CommandError> {
    pools.global().ok_or_else(no_database)
}

fn no_database() -> CommandError {
    CommandError::usage("no global database is configured")
        .remedy("set STORAGE_DSN, for example postgres://user:password@localhost:5432/hellojohn")
}
