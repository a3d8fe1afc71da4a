//! Removes the members of deleted groups, which writes their events. The request that deletes a group tries this first, but
//! its caller can hang up, and it waits only a few seconds.
//!
//! Also moves the members of renamed groups. That waits a minute, because a node that knows only the former name would refuse them.

use std::sync::Arc;

use hellojohn_control::documents::Tenant;
use hellojohn_domain::runtime::mutex::lock;
use hellojohn_store::UnitOfWork;

use super::{CATCH_UP, UpkeepService};
use crate::Result;
use crate::user_store::visits::run_on_each;

impl UpkeepService {
    /// After the write that has turned `before` into `after`. A job removes the members that a failure leaves.
    pub(crate) async fn empty_deleted_groups(&self, before: &Tenant, after: &Tenant) -> Result<()> {
        let is_gone = |tenant: &Tenant, name: &str| tenant.deleted_groups.contains(tenant.present_name(name));
        for name in &after.deleted_groups {
            if is_gone(after, name) && !is_gone(before, name) {
                self.empty_group(after, name).await?;
            }
        }
        Ok(())
    }

    /// Removes or moves all members of a deleted or renamed group.
    pub(crate) async fn empty_group(&self, tenant: &Tenant, name: &str) -> Result<()> {
        let mut has_more = !self.stores.has_no_database(tenant);
        while has_more {
            let mut work = self.stores.begin(tenant).await?;
            has_more = clear_some(&mut work, tenant, name).await?;
            work.commit().await?;
        }
        Ok(())
    }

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
                    self.empty_while_deleted(&tenant, &name).await?;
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

    async fn empty_while_deleted(&self, tenant: &Tenant, name: &str) -> Result<()> {
        let mut has_more = true;
        while has_more {
            let mut work = self.stores.begin(tenant).await?;
            has_more = clear_some(&mut work, tenant, name).await?;
            // Checked after the rows were found, because they may belong to a new or restored group of this name.
            self.waiting_reads.linearize(CATCH_UP).await?;
            let newest = Arc::clone(&self.stores.tenant(&tenant.slug)?.tenant);
            if !newest.deleted_groups.contains(name)
                || newest.renamed_groups.get(name) != tenant.renamed_groups.get(name)
            {
                return Ok(());
            }
            work.commit().await?;
        }
        Ok(())
    }
}

/// Moves some rows of a renamed group, or erases some of a deleted one. False if the name had no holder left.
async fn clear_some(work: &mut UnitOfWork, tenant: &Tenant, name: &str) -> Result<bool> {
    Ok(match tenant.renamed_groups.get(name) {
        Some(renamed) => Box::pin(work.roles().move_some(name, &renamed.to)).await?,
        None => work.roles().erase_some(name).await?,
    })
}
