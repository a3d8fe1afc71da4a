//! Starts the bulk changes that remove the members of deleted groups, which writes their events. The request that deletes a
//! group does this first, but the database can be down.
//!
//! Also moves the members of renamed groups. That waits a minute, because a node that knows only the former name would refuse them.

use std::sync::Arc;

use hellojohn_control::documents::Tenant;
use hellojohn_domain::runtime::mutex::lock;
use hellojohn_store::pg::upkeep::bulk_tasks::BulkTask;

use super::UpkeepService;
use crate::Result;
use crate::user_store::visits::run_on_each;

/// The tasks for the groups that a write has deleted, with their former names.
pub(super) fn deleted_groups(before: &Tenant, after: &Tenant) -> Vec<BulkTask> {
    let is_gone = |tenant: &Tenant, name: &str| tenant.deleted_groups.contains(tenant.present_name(name));
    let names = after.deleted_groups.iter().filter(|name| is_gone(after, name) && !is_gone(before, name));
    names.map(|name| BulkTask::EmptyGroup { name: name.clone() }).collect()
}

impl UpkeepService {
    /// Empties the deleted and the former names of groups in the tenants that have changed. The leader's job.
    ///
    /// # Errors
    /// The first error, after every tenant was tried. The next run repeats that tenant.
    pub async fn finish_group_deletions(&self) -> Result<()> {
        run_on_each(self.tenants_with_group_deletions(), |tenant| async move {
            let deleted: Vec<String> = tenant.deleted_groups.iter().cloned().collect();
            let left = self.stores.read(&tenant).await?.roles().with_holders(&deleted).await?;
            let mut is_done = true;
            for name in left {
                if tenant.renamed_groups.get(&name).is_some_and(|renamed| renamed.is_recent(self.plane.now()))
                {
                    is_done = false;
                } else {
                    let place = self.bulk.place_of(&tenant)?;
                    Box::pin(self.bulk.catch_up(&place, BulkTask::EmptyGroup { name })).await?;
                }
            }
            if is_done {
                lock(&self.groups_emptied_at).insert(tenant.slug.clone(), tenant.revision);
            }
            Ok(())
        })
        .await
    }

    fn tenants_with_group_deletions(&self) -> Vec<Arc<Tenant>> {
        let view = self.plane.view();
        let mut emptied_at = lock(&self.groups_emptied_at);
        emptied_at.retain(|slug, _| view.tenant(slug).is_some());
        view.tenants()
            .values()
            .map(|entry| &entry.tenant)
            .filter(|tenant| !tenant.deleted_groups.is_empty() && !self.stores.has_no_database(tenant))
            .filter(|tenant| emptied_at.get(&tenant.slug) != Some(&tenant.revision))
            .cloned()
            .collect()
    }
}
