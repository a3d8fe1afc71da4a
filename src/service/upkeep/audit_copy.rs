//! Copies the records of control-plane writes from the replicated outbox to the global database.
//!
//! A record is removed from the state only after its row is committed, and existing rows are left as they are. So each
//! record is copied once, even if the job is interrupted or runs on two nodes.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use hellojohn_cluster::ControlPlane;
use hellojohn_control::audit::AuditRecord;
use hellojohn_control::limits;
use tokio::time::Instant;

use crate::Result;
use crate::error::refusals;
use crate::user_store::UserStores;

/// Records that one statement copies.
const PORTION: usize = 500;
/// With this many copied records, they are removed at once, not after [`TRIM_EVERY`].
const HALF_FULL: usize = limits::AUDIT_RECORDS / 2;
/// Time between two commands that remove records, each of which is a log entry.
const TRIM_EVERY: Duration = Duration::from_secs(4);

/// Copies the records. Cheap to clone.
#[derive(Debug, Clone)]
pub struct AuditCopy {
    plane: ControlPlane,
    stores: UserStores,
    progress: Arc<CopyProgress>,
}

#[derive(Debug, Default)]
struct CopyProgress {
    /// Number of the last record that is known to be in the database.
    copied: AtomicU64,
    trimmed_at: Mutex<Option<Instant>>,
}

impl AuditCopy {
    /// Copies from `plane` to the global database of `stores`.
    pub fn new(plane: ControlPlane, stores: UserStores) -> Self {
        Self { plane, stores, progress: Arc::default() }
    }

    /// Copies waiting records, and removes copied ones from the state. The leader's job. Does nothing without a global
    /// database. Idempotent.
    ///
    /// # Errors
    /// `storage_unavailable`, and the cluster's refusals; the next run goes on.
    pub async fn run(&self) -> Result<()> {
        let Some(global) = self.stores.pools().global() else { return Ok(()) };
        loop {
            let portion = self.portion();
            let Some(last) = portion.last() else { break };
            global.insert_control_audit(&portion, |record| self.stores.events_of_write(record)).await?;
            self.progress.copied.fetch_max(last.seq, Ordering::Relaxed);
            // Newer records wait for the next run. Under constant writes each log entry would get its own transaction.
            if portion.len() < PORTION {
                break;
            }
        }
        self.trim().await
    }

    fn portion(&self) -> Vec<Arc<AuditRecord>> {
        let copied = self.progress.copied.load(Ordering::Relaxed);
        self.plane.view().audit().after(copied).take(PORTION).cloned().collect()
    }

    async fn trim(&self) -> Result<()> {
        let copied = self.progress.copied.load(Ordering::Relaxed);
        let view = self.plane.view();
        let outbox = view.audit();
        if outbox.first().is_none_or(|first| first > copied) {
            return Ok(());
        }
        let now = Instant::now();
        let early = |last: Instant| now.duration_since(last) < TRIM_EVERY && outbox.len() < HALF_FULL;
        if self.lock().is_some_and(early) {
            return Ok(());
        }
        self.plane
            .trim_audit(copied)
            .await
            .map_err(|error| refusals::from_propose_error(error, TRIM_EVERY))?;
        *self.lock() = Some(now);
        Ok(())
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, Option<Instant>> {
        self.progress.trimmed_at.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
