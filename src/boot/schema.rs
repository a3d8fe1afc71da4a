//! Checks the schema of the global database at start. `FLAGS_MIGRATE` migrates it; an unknown version stops the
//! process. While the database does not answer or migrations are missing, the node serves the control plane only.

use std::sync::Arc;
use std::time::Duration;

use hellojohn_service::health::Schema;
use hellojohn_store::{Database, MigrationError, MigrationState};
use tokio_util::sync::CancellationToken;

/// Pause after a failed check; doubled up to [`LONGEST_PAUSE`].
const PAUSE: Duration = Duration::from_secs(1);
/// Longest pause.
const LONGEST_PAUSE: Duration = Duration::from_secs(30);

/// Checks the schema until it is the one of this version.
///
/// # Errors
/// The database has an unknown migration, or one with another text. The process must end.
pub async fn tend(
    database: Database,
    migrate: bool,
    schema: Arc<Schema>,
    stop: CancellationToken,
) -> Result<(), MigrationError> {
    let mut pause = PAUSE;
    let mut told = None;
    loop {
        let problem = tokio::select! {
            () = stop.cancelled() => return Ok(()),
            looked = look(&database, migrate) => looked?,
        };
        schema.set(problem.clone());
        if problem != told {
            match &problem {
                Some(problem) => {
                    tracing::warn!(
                        problem,
                        "the database of STORAGE_DSN cannot be used yet; accounts wait for it, tenants, keys and \
                         discovery are served meanwhile"
                    );
                }
                None => tracing::info!("the schema of the global database is up to date"),
            }
            told.clone_from(&problem);
        }
        if problem.is_none() {
            return Ok(());
        }
        tokio::select! {
            () = stop.cancelled() => return Ok(()),
            () = tokio::time::sleep(pause) => {}
        }
        pause = (pause * 2).min(LONGEST_PAUSE);
    }
}

/// What is wrong with the schema now, as public text; `None` when it is the one of this version.
async fn look(database: &Database, migrate: bool) -> Result<Option<String>, MigrationError> {
    if migrate {
        return match database.migrate().await {
            Ok(count) => {
                tracing::info!(count, "migrations of the global database");
                Ok(None)
            }
            Err(MigrationError::Failed(error)) => {
                tracing::warn!(error = error.with_detail(), "the global database was not migrated");
                Ok(Some(error.to_string()))
            }
            Err(error) => Err(error),
        };
    }
    match database.migration_state().await {
        Ok(MigrationState::Current) => Ok(None),
        Ok(MigrationState::Pending(count)) => Ok(Some(format!(
            "its schema lacks {count} migrations; run `hellojohn migrate` or start with FLAGS_MIGRATE=1"
        ))),
        Ok(MigrationState::Unknown(version)) => Err(MigrationError::Unknown(version)),
        Ok(MigrationState::Altered(version)) => Err(MigrationError::Altered(version)),
        Err(error) => Ok(Some(error.to_string())),
    }
}
