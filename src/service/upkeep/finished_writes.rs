//! Starts the bulk changes that follow from a write to the control plane.
//!
//! The write counts already, so it succeeds without the database. The jobs of the leader start the changes that a failure here
//! has left out.

use std::time::Duration;

use hellojohn_control::TenantEntry;
use hellojohn_control::documents::Tenant;
use hellojohn_store::pg::upkeep::bulk_tasks::BulkTask;

use super::bulk_changes::{BulkOrder, BulkPlace, tasks_of};
use super::deciding_fields::DecidingFields;
use super::group_cleanup::deleted_groups;
use super::removed_sources::removed_sources;
use super::token_revocation::cleanup_after;
use super::{TokenCleanup, UpkeepService};
use crate::{Error, Result};

/// How long a write waits for a database that does not answer.
const START: Duration = Duration::from_secs(5);

async fn start_in_time(start: impl Future<Output = Result<BulkPlace>>) -> Result<BulkPlace> {
    let Ok(place) = tokio::time::timeout(START, start).await else {
        return Err(Error::storage_unavailable("starting a bulk change timed out"));
    };
    place
}

impl UpkeepService {
    /// After a write of the tenant or of its clients. `before` is what they were.
    pub(crate) async fn finish_write(&self, before: &TenantEntry) -> TokenCleanup {
        // The outcome of a write lacks the sources of organizations.
        let Ok(after) = self.stores.tenant(&before.tenant.slug) else { return TokenCleanup::Done };
        let tenant: &Tenant = &after.tenant;
        if tenant.created_at != before.tenant.created_at || self.stores.has_no_database(tenant) {
            return TokenCleanup::Done;
        }
        let (old, new) = (DecidingFields::of(before), DecidingFields::of(&after));
        let (opened, mut orders) = (old.openings_to(&new), new.closings_since(&old));
        orders.extend(removed_sources(&before.tenant, tenant).into_iter().map(BulkOrder::from));
        orders.extend(deleted_groups(&before.tenant, tenant).into_iter().map(BulkOrder::from));
        if opened.is_empty() && orders.is_empty() {
            return TokenCleanup::Done;
        }
        let tasks = tasks_of(&orders);
        let only_revokes = orders.iter().chain(&opened).all(|order| order.task.only_revokes());
        let start = async {
            let place = if tasks.contains(&BulkTask::CloseTenant) {
                Box::pin(self.note_closed_tenant(tenant, false)).await?
            } else {
                self.bulk.place_of(tenant)?
            };
            let mut work = self.bulk.begin_bulk(&place, only_revokes).await?;
            // What was checked before the opening needs no check after it.
            for BulkOrder { task, rules } in &opened {
                work.bulk_changes().label(task, [*rules, new.rules_of(task)], false).await?;
            }
            for BulkOrder { task, rules } in &orders {
                work.bulk_changes().start(task, *rules, self.plane.now()).await?;
            }
            work.commit().await?;
            Result::Ok(place)
        };
        cleanup_after(self.start_and_work(Box::pin(start), &tasks).await)
    }

    /// After the deletion of a tenant.
    pub(crate) async fn finish_deletion(&self, tenant: &Tenant) -> TokenCleanup {
        if self.stores.has_no_database(tenant) {
            return TokenCleanup::Done;
        }
        cleanup_after(Box::pin(self.close_deleted_tenant(tenant)).await)
    }

    /// Returns whether all sessions are ended.
    async fn close_deleted_tenant(&self, tenant: &Tenant) -> Result<bool> {
        let start = async {
            let place = self.note_closed_tenant(tenant, true).await?;
            let mut work = self.bulk.begin_bulk(&place, true).await?;
            // Most changes need the tenant's document, and this one covers the others.
            work.bulk_changes().abandon().await?;
            work.bulk_changes().start(&BulkTask::CloseTenant, 0, self.plane.now()).await?;
            work.commit().await?;
            Result::Ok(place)
        };
        let place = start_in_time(Box::pin(start)).await?;
        let left =
            self.bulk.work_off(&place, &[BulkTask::CloseTenant], self.bulk.patience_after_write()).await?;
        if left.is_some() && tenant.settings.user_store.is_some() {
            // No job can continue it, because the DSN went with the tenant.
            let mut work = self.bulk.begin_bulk(&place, true).await?;
            work.bulk_changes().abandon().await?;
            work.commit().await?;
        }
        Ok(left.is_none())
    }

    /// Returns whether the changes are finished.
    async fn start_and_work(
        &self,
        start: impl Future<Output = Result<BulkPlace>>,
        tasks: &[BulkTask],
    ) -> Result<bool> {
        let place = start_in_time(start).await?;
        Ok(self.bulk.work_off(&place, tasks, self.bulk.patience_after_write()).await?.is_none())
    }

    /// If the tenant is `deleted`, its database records that.
    async fn note_closed_tenant(&self, tenant: &Tenant, deleted: bool) -> Result<BulkPlace> {
        let place = self.bulk.place_of(tenant)?;
        // The pool of a deleted tenant is closed; this handle keeps it for the last statement.
        self.stores.pools().forget(&tenant.slug);
        // Noted even if nobody used the tenant yet, so that a later tenant of this name knows whose rows these are.
        let life = self.stores.generation(tenant);
        if deleted {
            let mut work = place.database.begin(&tenant.slug).await?;
            work.tenant_generation().end(&life).await?;
            work.commit().await?;
        } else {
            place.database.note_generation(&tenant.slug, &life).await?;
        }
        Ok(place)
    }
}
