//! Takes away the roles that a removed provider, directory or SCIM source has mapped.
//!
//! No token has them from the removal on, because only the roles of present sources count. This removes their rows.

use std::collections::BTreeSet;

use hellojohn_control::documents::{SourceKind, Tenant};
use hellojohn_control::{OrganizationId, Slug, View};
use hellojohn_store::Database;
use hellojohn_store::pg::upkeep::bulk_tasks::BulkTask;

use super::UpkeepService;
use crate::Result;
use crate::access::BoundSource;

/// The tenant of a stored role, if it has removed the role's source. `only` is the tenant whose own database has the role.
fn find_tenant_without<'a>(
    view: &'a View,
    slug: &str,
    source: &str,
    only: Option<&Slug>,
) -> Option<&'a Tenant> {
    let tenant: &Tenant = &view.tenant(&Slug::parse(slug).ok()?)?.tenant;
    let is_stored_here = tenant.settings.user_store.as_ref().map(|_| &tenant.slug) == only;
    let is_present = SourceKind::split(source).is_some_and(|(kind, id)| tenant.has_source(kind, id));
    (is_stored_here && !is_present).then_some(tenant)
}

/// The tasks for the sources that a write has removed.
pub(super) fn removed_sources(before: &Tenant, after: &Tenant) -> Vec<BulkTask> {
    let mut tasks = Vec::new();
    for name in before.settings.changed_sources(&after.settings) {
        for kind in SourceKind::ALL {
            let id = before.source_id(kind, &name);
            if before.has_source(kind, &id) && !after.has_source(kind, &id) {
                let owner =
                    BoundSource::find(before, kind, &name).and_then(|source| source.organization_id());
                tasks.push(BulkTask::RemoveSource {
                    source: kind.qualify(&id),
                    organization: owner.map(|(id, _)| id),
                });
            }
        }
    }
    tasks
}

impl UpkeepService {
    /// For removals whose clean-up has failed, and those by version 0.1. `only` is the tenant whose own database it is.
    pub(super) async fn drop_orphaned_roles(&self, database: &Database, only: Option<&Slug>) -> Result<()> {
        let mut after = <(String, String)>::default();
        loop {
            let pairs = database.mapped_sources(&after).await?;
            let Some(last) = pairs.last() else { return Ok(()) };
            after.clone_from(last);
            let view = self.leading_view().await?;
            for (slug, source) in &pairs {
                if let Some(tenant) = find_tenant_without(&view, slug, source, only) {
                    Box::pin(self.drop_mapped_roles(tenant, source, None)).await?;
                }
            }
        }
    }

    /// Takes away the roles in organizations that the removal of their source has left over. The leader's job.
    ///
    /// # Errors
    /// The first error, after every database was tried. The next run continues.
    pub async fn drop_orphaned_member_roles(&self) -> Result<()> {
        self.run_on_all_databases(|database, only| async move {
            self.drop_orphaned_member_roles_in(&database, only.as_ref()).await
        })
        .await
    }

    async fn drop_orphaned_member_roles_in(&self, database: &Database, only: Option<&Slug>) -> Result<()> {
        let mut members = database.member_role_sources(None).await?;
        while !members.is_empty() {
            let view = self.leading_view().await?;
            let mut seen = BTreeSet::new();
            for member in &members {
                for source in &member.sources {
                    if seen.insert((member.tenant.clone(), member.organization.0, source.clone()))
                        && let Some(tenant) = find_tenant_without(&view, &member.tenant, source, only)
                    {
                        Box::pin(self.drop_mapped_roles(tenant, source, Some(member.organization))).await?;
                    }
                }
            }
            members = database.member_role_sources(members.last()).await?;
        }
        Ok(())
    }

    async fn drop_mapped_roles(
        &self,
        tenant: &Tenant,
        source: &str,
        organization: Option<OrganizationId>,
    ) -> Result<()> {
        let place = self.bulk.place_of(tenant)?;
        self.bulk.catch_up(&place, BulkTask::RemoveSource { source: source.to_owned(), organization }).await
    }
}
