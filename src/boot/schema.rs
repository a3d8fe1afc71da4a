//! Checks the schema of the global database at start. `FLAGS_MIGRATE` migrates it; an unknown version stops the
//! process. While the database does not answer or migrations are missing, the node serves the control plane only.

use std::sync::Arc;
use std::time::Duration;

use hellojohn_service::health::Schema;
use hellojohn_store::{Database, MigrationError, MigrationState, Outage, StoreError, jittered};
use tokio_util::sync::CancellationToken;

/// Pause after a failed check; doubled up to [`LONGEST_PAUSE`].
const PAUSE: Duration = Duration::from_secs(1);
/// Longest pause.
const LONGEST_PAUSE: Duration = Duration::from_secs(30);
/// Pause while the node's cluster does not own the database. That can end at any moment.
const OWNER_PAUSE: Duration = Duration::from_millis(300);

/// What is wrong with the database now.
struct SchemaProblem {
    /// Public.
    text: String,
    reason: Option<Outage>,
}

impl From<StoreError> for SchemaProblem {
    fn from(error: StoreError) -> Self {
        Self { text: error.to_string(), reason: error.reason() }
    }
}

fn awaits_owner(reason: Option<Outage>) -> bool {
    reason.is_some_and(|reason| {
        matches!(reason, Outage::NoCluster | Outage::ChangingOwner) || reason.is_of_other_cluster()
    })
}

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
        let found = tokio::select! {
            () = stop.cancelled() => return Ok(()),
            looked = look(&database, migrate) => looked?,
        };
        let reason = found.as_ref().and_then(|found| found.reason);
        let problem = found.map(|found| found.text);
        schema.set(problem.clone());
        // Every start passes through the time without a cluster.
        if problem != told && reason != Some(Outage::NoCluster) {
            match &problem {
                Some(problem) if database.is_of_other_cluster() => {
                    tracing::warn!(
                        problem,
                        "the global database has refused this cluster; the node serves no accounts, keys or \
                         discovery"
                    );
                }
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
        let wait = if awaits_owner(reason) { OWNER_PAUSE } else { pause };
        tokio::select! {
            () = stop.cancelled() => return Ok(()),
            () = tokio::time::sleep(jittered(wait)) => {}
        }
        pause = (wait * 2).clamp(PAUSE, LONGEST_PAUSE);
    }
}

/// `None` when the schema is the one of this version.
async fn look(database: &Database, migrate: bool) -> Result<Option<SchemaProblem>, MigrationError> {
    if migrate {
        return match database.migrate().await {
            Ok(count) => {
                tracing::info!(count, "migrations of the global database");
                Ok(None)
            }
            Err(MigrationError::Failed(error)) => {
                if !awaits_owner(error.reason()) {
                    tracing::warn!(error = error.with_detail(), "the global database was not migrated");
                }
                Ok(Some(error.into()))
            }
            Err(error) => Err(error),
        };
    }
    match database.migration_state().await {
        Ok(MigrationState::Current) => Ok(None),
        Ok(MigrationState::Pending(count)) => Ok(Some(SchemaProblem {
            text: format!(
                "its schema lacks {count} migrations; run `hellojohn migrate` or start with FLAGS_MIGRATE=1"
            ),
            reason: Some(Outage::NotMigrated),
        })),
        Ok(MigrationState::Unknown(version)) => Err(MigrationError::Unknown(version)),
        Ok(MigrationState::Altered(version)) => Err(MigrationError::Altered(version)),
        Err(error) => Ok(Some(error.into())),
    }
}
