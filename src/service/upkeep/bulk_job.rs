//! The job that continues the bulk changes which requests have left. Every node runs it, and tenants take turns.

use std::collections::BTreeSet;
use std::time::Duration;

use hellojohn_control::Slug;
use hellojohn_domain::runtime::mutex::lock;
use hellojohn_store::pg::upkeep::bulk_changes::StoredBulkChange;
use hellojohn_store::pg::upkeep::bulk_tasks::BulkTask;
use hellojohn_store::{Database, jittered};
use tokio::time::Instant;

use super::UpkeepService;
use super::bulk_changes::BulkPlace;
use crate::Result;

/// How long one run works in a database.
const RUN: Duration = Duration::from_secs(30);
/// The pause of a change whose portion has failed.
const PAUSE: Duration = Duration::from_secs(10);

impl UpkeepService {
    /// Continues the bulk changes in the global database. [`Self::revoke_orphans`] continues those in the databases of tenants.
    ///
    /// # Errors
    /// The first error, after every tenant had its turn.
    pub async fn continue_bulk_changes(&self) -> Result<()> {
        // Only the leader visits the databases of tenants.
        let leads = self.plane.node().check_writable().is_ok();
        let view = self.plane.view();
        lock(&self.stalled_seconds).retain(|only, _| {
            only.as_ref().is_none_or(|slug| {
                leads && view.tenant(slug).is_some_and(|entry| entry.tenant.settings.user_store.is_some())
            })
        });
        match self.stores.pools().global() {
            Some(global) => Box::pin(self.continue_changes_in(global, None)).await,
            None => Ok(()),
        }
    }

    /// `only` is the tenant whose own database it is.
    pub(super) async fn continue_changes_in(&self, database: &Database, only: Option<&Slug>) -> Result<()> {
        let (began, mut first) = (Instant::now(), Ok(()));
        loop {
            let mut running = database.running_bulk_changes().await?;
            running.retain(|change| self.is_worked_in(database, only, change));
            self.note_stall(only, &running);
            let (mut served, mut has_worked) = (BTreeSet::new(), false);
            for change in running {
                if began.elapsed() >= RUN {
                    return first;
                }
                if !change.is_due || !served.insert(change.tenant.clone()) {
                    continue;
                }
                let (place, task) =
                    (BulkPlace { database: database.clone(), slug: change.tenant }, change.task);
                let worked = match task {
                    BulkTask::ChangeUsers { .. } => self.work_user_portion(&place, &task).await,
                    _ => Box::pin(self.bulk.work_portion(&place, &task, false)).await,
                };
                match worked {
                    Ok(worked) => has_worked |= worked.is_some(),
                    Err(error) => {
                        metrics::counter!("hellojohn_bulk_change_failures_total", "kind" => task.kind())
                            .increment(1);
                        // If this fails too, the next run repeats the portion as it was.
                        Box::pin(postpone(&place, &task)).await.ok();
                        first = first.and(Err(error.context(format!("{} of {}", task.kind(), place.slug))));
                    }
                }
            }
            if !has_worked {
                return first;
            }
        }
    }

    /// The owner of a database could forge the rows of other tenants, and a move brings the progress of its copy along.
    fn is_worked_in(&self, database: &Database, only: Option<&Slug>, change: &StoredBulkChange) -> bool {
        if only.is_some_and(|slug| *slug != change.tenant) {
            return false;
        }
        let Ok(entry) = self.stores.tenant(&change.tenant) else { return change.task.only_revokes() };
        self.stores.is_home(database, &entry.tenant)
            || change.task.only_revokes() && !self.stores.is_copy_of_move(database, &entry.tenant)
    }

    fn note_stall(&self, only: Option<&Slug>, running: &[StoredBulkChange]) {
        let now = self.plane.now();
        let longest = running.iter().map(|change| now.since(change.progressed_at).as_secs()).max();
        let mut stalled = lock(&self.stalled_seconds);
        match longest {
            Some(seconds) => stalled.insert(only.cloned(), u32::try_from(seconds).unwrap_or(u32::MAX)),
            None => stalled.remove(&only.cloned()),
        };
        metrics::gauge!("hellojohn_bulk_change_stalled_seconds")
            .set(stalled.values().copied().max().unwrap_or(0));
    }
}

async fn postpone(place: &BulkPlace, task: &BulkTask) -> Result<()> {
    let mut work = place.database.begin(&place.slug).await?;
    work.bulk_changes().postpone(task, jittered(PAUSE)).await?;
    Ok(work.commit().await?)
}
