//! Tell a user's second factors, and remove them from a user who lost them.

use hellojohn_control::Slug;
use hellojohn_domain::accounts::user::UserId;

use super::UserService;
use crate::Result;
use crate::accounts::lookup::{find_user, lock_user};
use crate::accounts::{FactorChange, FactorChanger};
use crate::audit::{AdminAction, AdminEvent, Administrator};

impl UserService {
    /// The kinds of second factors that an account has.
    ///
    /// # Errors
    /// `tenant_not_found`, `user_not_found`, `storage_unavailable`.
    pub async fn factors_of_user(
        &self,
        by: &Administrator,
        tenant: &Slug,
        id: UserId,
    ) -> Result<Vec<&'static str>> {
        let entry = self.entry(by, tenant)?;
        let mut work = self.0.stores.read(&entry.tenant).await?;
        let user = find_user(&mut work, id).await?;
        self.0.factors.methods_of(&mut work, &entry.tenant, &user).await
    }

    /// Removes the second factor of an account, with its recovery codes and a secret that waits for its first code. Every session
    /// and every pending login ends, and all devices lose their trust, even if there was no second factor. Idempotent.
    ///
    /// # Errors
    /// `tenant_not_found`, `user_not_found`, `storage_unavailable`.
    pub async fn reset_mfa_of_user(&self, by: &Administrator, tenant: &Slug, id: UserId) -> Result<()> {
        let object = id.to_string();
        let event = AdminEvent::of_tenant(by, AdminAction::ResetMfa, tenant).to(&object);
        self.0.stores.audit_refusal(&event, self.try_reset_mfa(&event, tenant, id).await).await
    }

    async fn try_reset_mfa(&self, event: &AdminEvent<'_>, tenant: &Slug, id: UserId) -> Result<()> {
        let entry = self.entry(event.by, tenant)?;
        let mut work = self.0.stores.begin(&entry.tenant).await?;
        // Locks the account first. A session that starts meanwhile is either ended here, or starts after this.
        let user = lock_user(&mut work, event.by, id).await?;
        let (change, by) = (FactorChange::RemoveAll, FactorChanger::Administrator);
        self.0.accounts.change_factor(&mut work, &entry.tenant, &user, change, by).await?;
        self.0.stores.commit_with_audit(work, &[*event]).await?;
        Ok(())
    }
}
