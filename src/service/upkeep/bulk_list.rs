//! Shows administrators the progress of a tenant's bulk changes.

use std::sync::Arc;

use hellojohn_api::operations::bulk_changes::{BulkChange, BulkChanges};
use hellojohn_control::Slug;
use hellojohn_store::pg::upkeep::bulk_changes::StoredBulkChange;
use hellojohn_store::pg::upkeep::bulk_tasks::BulkTask;

use super::UpkeepService;
use crate::{AdminRights, Result};

impl UpkeepService {
    /// The running changes, and then the recent ones.
    ///
    /// # Errors
    /// `forbidden`, `tenant_not_found`, `storage_unavailable`.
    pub async fn list_bulk_changes(&self, rights: &AdminRights, slug: &Slug) -> Result<BulkChanges> {
        let entry = Arc::clone(rights.tenant(&self.plane.view(), slug)?);
        let mut work = self.stores.read(&entry.tenant).await?;
        let stored = work.bulk_changes().list(self.plane.now()).await?;
        Ok(BulkChanges { items: stored.iter().map(shown_change).collect() })
    }
}

fn shown_change(change: &StoredBulkChange) -> BulkChange {
    let total = if change.is_running { change.total } else { Some(change.done) };
    BulkChange {
        kind: change.task.kind().to_owned(),
        subject: change.task.name().map(str::to_owned),
        action_id: if let BulkTask::ChangeUsers { id, .. } = &change.task { Some(*id) } else { None },
        is_running: change.is_running,
        done: change.done.unsigned_abs(),
        total: total.map(|total| total.max(change.done).unsigned_abs()),
        started_at: change.started_at,
        progressed_at: change.progressed_at,
    }
}
