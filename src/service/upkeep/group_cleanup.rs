//! Removes the members of deleted groups, which writes their events. The request that deletes a group tries this first, but
//! its caller can hang up, and it waits only a few seconds.
//!
//! Also moves the members of renamed groups. That waits a minute, because a node that knows only the former name would refuse them.

use std::sync::Arc;

use hellojohn_control::documents::Tenant;
use hellojohn_domain::runtime::mutex::lock;

use super::token_revocation::CATCH_UP;
use crate::Result;
use crate::control_plane::ControlPlaneService;
use crate::control_plane::groups::clear_some;
use crate::user_store::UserStores;
use crate::user_store::visits::run_on_each;

impl ControlPlaneService {
    /// Empties the deleted and the former names of groups in the tenants that have changed. The leader's job.
    ///
    /// # Errors
    /// The first error, after every tenant was tried. The next run repeats that tenant.
    pub async fn finish_group_deletions(&self, stores: &UserStores) -> Result<()> {
        run_on_each(self.tenants_with_group_deletions(stores), |tenant| async move {
            let deleted: Vec<String> = tenant.deleted_groups.iter().cloned().collect();
            let left = stores.read(&tenant).await?.roles().with_holders(&deleted).await?;
            let mut is_done = true;
            for name in left {
                if tenant.renamed_groups.get(&name).is_some_and(|renamed| renamed.is_recent(self.plane.now()))
                {
                    is_done = false;
                } else {
                    self.empty_while_deleted(stores, &tenant, &name).await?;
                }
            }
            if is_done {
                lock(&self.groups_emptied_at).insert(tenant.slug.clone(), tenant.revision);
            }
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
            has_more = clear_some(&mut work, tenant, name).await?;
            // Checked after the rows were found, because they may belong to a new or restored group of this name.
            self.linearize(CATCH_UP).await?;
            let newest = Arc::clone(&self.tenant(&tenant.slug)?.tenant);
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
