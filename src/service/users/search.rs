//! Search accounts.

use std::collections::BTreeMap;

use hellojohn_api::operations::users::{ListedGroupMembership, ListedOrganizationMembership, UserSummary};
use hellojohn_control::Slug;
use hellojohn_control::documents::source_name;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::roles::held_roles::stored_names;
use hellojohn_store::pg::scan::ScanResult;
use hellojohn_store::pg::users::criteria::UserCriterion;
use hellojohn_store::pg::users::search::{FoundUser, UserCursor, UserQuery};

use super::UserService;
use crate::audit::Administrator;
use crate::{AdminRights, Result};

impl UserService {
    /// The email addresses of those of these accounts that exist. A user without one is named by the username.
    ///
    /// # Errors
    /// `forbidden`, `tenant_not_found`, `storage_unavailable`.
    pub async fn addresses(
        &self,
        rights: &AdminRights,
        tenant: &Slug,
        ids: &[UserId],
    ) -> Result<Vec<(UserId, String)>> {
        let entry = rights.tenant(&self.0.plane.view(), tenant)?.clone();
        Ok(self.0.stores.read(&entry.tenant).await?.users().addresses(ids).await?)
    }

    /// Lists at most `limit` accounts of the tenant that match the query, after `after`.
    ///
    /// # Errors
    /// `tenant_not_found`, `storage_unavailable`.
    pub async fn search_users(
        &self,
        by: &Administrator,
        tenant: &Slug,
        query: &UserQuery,
        after: Option<&UserCursor>,
        limit: usize,
    ) -> Result<ScanResult<FoundUser, UserCursor>> {
        let entry = self.entry(by, tenant)?;
        let mut work = self.0.stores.begin(&entry.tenant).await?;
        let users = Box::pin(work.user_search().page(&entry.tenant, query, after, limit)).await?;
        work.rollback();
        Ok(users)
    }

    /// Counts the accounts that match the query. A quick query may give no result.
    ///
    /// # Errors
    /// `tenant_not_found`, `storage_unavailable`.
    pub async fn count_found_users(
        &self,
        by: &Administrator,
        tenant: &Slug,
        query: &UserQuery,
    ) -> Result<Option<u64>> {
        let entry = self.entry(by, tenant)?;
        let mut work = self.0.stores.begin(&entry.tenant).await?;
        let total = work.user_search().count(&entry.tenant, query).await?;
        work.rollback();
        Ok(total)
    }

    /// Summaries of accounts that the query has found, with the memberships by which it filters.
    ///
    /// # Errors
    /// `tenant_not_found`, `storage_unavailable`.
    pub async fn summarize_users(
        &self,
        by: &Administrator,
        tenant: &Slug,
        query: &UserQuery,
        ids: &[UserId],
    ) -> Result<BTreeMap<UserId, UserSummary>> {
        let entry = self.entry(by, tenant)?;
        let (mut names, mut organization) = (None, None);
        for criterion in &query.criteria {
            match criterion {
                UserCriterion::MemberOf(role) => names = Some(stored_names(&entry.tenant, role.as_str())),
                UserCriterion::Organization(id) => organization = Some(*id),
                _ => {}
            }
        }
        let mut work = self.0.stores.read(&entry.tenant).await?;
        let rows = work.user_search().summarize(ids, names.as_deref(), organization).await?;
        let shown = |sources: &[String]| -> Vec<String> {
            sources.iter().map(|source| source_name(source).to_owned()).collect()
        };
        let settings = entry.tenant.settings.organizations.as_ref();
        let mut summaries = BTreeMap::new();
        for row in rows {
            let summary = UserSummary {
                roles: entry.tenant.present_names(&row.roles),
                sources: shown(&row.sources),
                mfa: row.mfa,
                invited: row.invited,
                group: names.is_some().then(|| ListedGroupMembership {
                    expires_at: row.group_expiry,
                    sources: shown(&row.group_sources),
                }),
                organization: settings.zip(row.organization_roles.as_deref()).map(|(settings, roles)| {
                    ListedOrganizationMembership {
                        roles: settings.roles_in_force(roles),
                        source: row.organization_source.as_deref().map(|id| source_name(id).to_owned()),
                    }
                }),
            };
            summaries.insert(UserId(row.id), summary);
        }
        Ok(summaries)
    }
}
