//! Search accounts.

use hellojohn_control::Slug;
use hellojohn_domain::user::UserId;
use hellojohn_store::pg::user_search::{FoundUser, UserCursor, UserQuery};

use super::PeopleService;
use crate::audit::Administrator;
use crate::{AdminRights, Result};

impl PeopleService {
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
    ) -> Result<Vec<FoundUser>> {
        let entry = self.entry(by, tenant)?;
        let mut work = self.0.stores.begin(&entry.tenant).await?;
        let users = work.user_search().page(&entry.tenant, query, after, limit).await?;
        work.commit().await?;
        Ok(users)
    }
}
