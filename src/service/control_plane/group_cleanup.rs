//! Removes the members of deleted groups, which writes their events. The request that deletes a group tries this first, but
//! its caller can hang up, and it waits only a few seconds.

use std::sync::Arc;

use hellojohn_control::documents::Tenant;

use super::ControlPlaneService;
use super::token_revocation::CATCH_UP;
use crate::Result;
use crate::database_visits::run_on_each;
use crate::delivery::outbox::lock;
use crate::user_store::UserStores;

impl ControlPlaneService {
    /// Empties the deleted groups of the tenants that have changed. Does nothing on a follower.
    ///
    /// # Errors
    /// The first error, after every tenant was tried. The next run repeats that tenant.
    pub async fn finish_group_deletions(&self, stores: &UserStores) -> Result<()> {
        if self.plane.node().check_writable().is_err() {
            return Ok(());
        }
        run_on_each(self.tenants_with_group_deletions(stores), |tenant| async move {
            let deleted: Vec<String> = tenant.deleted_groups.iter().cloned().collect();
            let left = stores.read(&tenant).await?.roles().with_holders(&deleted).await?;
            for name in left {
                self.empty_while_deleted(stores, &tenant, &name).await?;
            }
            lock(&self.groups_emptied_at).insert(tenant.slug.clone(), tenant.revision);
            Ok(())
        })
        .await
    }

    fn tenants_with_group_deletions(&self, stores: &UserStores) -> Vec<Arc<Tenant>> {
        let view = self.plane.view();
        let mut emptied_at = lock(&self.groups_emptied_at);
        emptied_at.retain(|slug, _| view.tenant(slug).is_some());
        view.tenants()
            .values()
            .map(|entry| &entry.tenant)
            .filter(|tenant| !tenant.deleted_groups.is_empty() && !stores.has_no_database(tenant))
            .filter(|tenant| emptied_at.get(&tenant.slug) != Some(&tenant.revision))
            .cloned()
            .collect()
    }

    async fn empty_while_deleted(&self, stores: &UserStores, tenant: &Tenant, name: &str) -> Result<()> {
        let mut has_more = true;
        while has_more {
            let mut work = stores.begin(tenant).await?;
            has_more = work.roles().erase_some(name).await?;
            // Checked after the rows were found, because they may belong to a new or restored group of this name.
            self.linearize(CATCH_UP).await?;
            if !self.tenant(&tenant.slug)?.tenant.deleted_groups.contains(name) {
                return Ok(());
            }
            stores.commit(work).await?;
        }
        Ok(())
    }
}
