//! Search accounts.

use std::collections::BTreeMap;

use hellojohn_api::operations::users::UserSummary;
use hellojohn_control::Slug;
use hellojohn_control::documents::source_name;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_store::pg::scan::ScanResult;
use hellojohn_store::pg::users::search::{FoundUser, UserCursor, UserQuery};
use hellojohn_store::pg::users::summaries::UserSummaryRow;

use super::UserService;
use crate::audit::Administrator;
use crate::{AdminRights, Result};

impl UserService {
    /// The addresses of those of these accounts that exist.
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
        let users = work.user_search().page(&entry.tenant, query, after, limit).await?;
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

    /// # Errors
    /// `tenant_not_found`, `storage_unavailable`.
    pub async fn summarize_users(
        &self,
        by: &Administrator,
        tenant: &Slug,
        ids: &[UserId],
    ) -> Result<BTreeMap<UserId, UserSummary>> {
        let entry = self.entry(by, tenant)?;
        let rows = self.0.stores.read(&entry.tenant).await?.user_search().summarize(ids).await?;
        let mut summaries = BTreeMap::new();
        for UserSummaryRow { id, roles, sources, mfa, invited } in rows {
            let roles = entry.tenant.present_names(&roles);
            let sources = sources.iter().map(|source| source_name(source).to_owned()).collect();
            summaries.insert(UserId(id), UserSummary { roles, sources, mfa, invited });
        }
        Ok(summaries)
    }
}
