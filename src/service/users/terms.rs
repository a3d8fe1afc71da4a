//! Read which terms a user has accepted.

use hellojohn_control::Slug;
use hellojohn_domain::accounts::terms::UserTerms;
use hellojohn_domain::accounts::user::UserId;

use super::UserService;
use crate::Result;
use crate::accounts::lookup::find_user;
use crate::audit::Administrator;
use crate::login::terms::find_open_terms;

impl UserService {
    /// # Errors
    /// `tenant_not_found`, `user_not_found`, `storage_unavailable`.
    pub async fn list_terms_of_user(
        &self,
        by: &Administrator,
        tenant: &Slug,
        id: UserId,
    ) -> Result<UserTerms> {
        let entry = self.entry(by, tenant)?;
        let mut work = self.0.stores.read(&entry.tenant).await?;
        find_user(&mut work, id).await?;
        let open = find_open_terms(&mut work, &entry.tenant, id).await?;
        let pending_version = open.map(|terms| terms.version.clone());
        Ok(UserTerms { items: work.list_accepted_terms(id).await?, pending_version })
    }
}
