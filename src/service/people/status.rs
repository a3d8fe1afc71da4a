//! Disable, enable and unlock accounts.

use hellojohn_control::Slug;
use hellojohn_domain::refresh_token::RevocationReason;
use hellojohn_domain::user::{User, UserId, UserStatus};
use hellojohn_store::UnitOfWork;

use super::{PeopleService, find_user, lock_user};
use crate::audit::{AdminAction, AdminEvent, Administrator};
use crate::sessions::drop_pending_logins_and_trust;
use crate::{Code, Result};

impl PeopleService {
    /// Disables an account: nobody can log in to it, and its sessions and tokens end at once on every node.
    ///
    /// # Errors
    /// `tenant_not_found`, `user_not_found`, `storage_unavailable`.
    pub async fn disable_user(&self, by: &Administrator, tenant: &Slug, id: UserId) -> Result<User> {
        let object = id.to_string();
        let event = AdminEvent::of_tenant(by, AdminAction::DisableUser, tenant).to(&object);
        self.0.stores.audit_refusal(&event, self.try_disable_user(&event, tenant, id).await).await
    }

    async fn try_disable_user(&self, event: &AdminEvent<'_>, tenant: &Slug, id: UserId) -> Result<User> {
        let entry = self.entry(event.by, tenant)?;
        let mut work = self.0.stores.begin(&entry.tenant).await?;
        lock_user(&mut work, event.by, id).await?;
        self.disable_locked(&mut work, id).await?;
        let user = find_user(&mut work, id).await?;
        self.0.stores.commit_with_audit(work, &[*event]).await?;
        Ok(user)
    }

    /// Disables an account whose row is locked.
    pub(super) async fn disable_locked(&self, work: &mut UnitOfWork, id: UserId) -> Result<()> {
        let (from, now) = ([UserStatus::Active, UserStatus::Locked], self.0.clock.now());
        work.users().set_status(id, &from, UserStatus::Disabled, now).await?;
        work.mail_tokens().drop_all_of_user(id).await?;
        work.refresh_tokens().revoke_all_of_user(id, now, RevocationReason::UserDisabled).await?;
        // They must not work again after the account is enabled.
        drop_pending_logins_and_trust(work, id).await
    }

    /// Enables an account. Its old sessions stay ended, and a locked account stays locked.
    pub async fn enable_user(&self, by: &Administrator, tenant: &Slug, id: UserId) -> Result<User> {
        let object = id.to_string();
        let event = AdminEvent::of_tenant(by, AdminAction::EnableUser, tenant).to(&object);
        self.0.stores.audit_refusal(&event, self.try_enable_user(&event, tenant, id).await).await
    }

    async fn try_enable_user(&self, event: &AdminEvent<'_>, tenant: &Slug, id: UserId) -> Result<User> {
        let entry = self.entry(event.by, tenant)?;
        let mut work = self.0.stores.begin(&entry.tenant).await?;
        lock_user(&mut work, event.by, id).await?;
        let (from, now) = ([UserStatus::Disabled], self.0.clock.now());
        work.users().set_status(id, &from, UserStatus::Active, now).await?;
        work.scim().spare_user(id).await?;
        let user = find_user(&mut work, id).await?;
        self.0.stores.commit_with_audit(work, &[*event]).await?;
        Ok(user)
    }

    /// Ends every lock of an account, by an administrator or after failed logins. A disabled account stays disabled.
    pub async fn unlock_user(&self, by: &Administrator, tenant: &Slug, id: UserId) -> Result<User> {
        let object = id.to_string();
        let event = AdminEvent::of_tenant(by, AdminAction::UnlockUser, tenant).to(&object);
        self.0.stores.audit_refusal(&event, self.try_unlock_user(&event, tenant, id).await).await
    }

    async fn try_unlock_user(&self, event: &AdminEvent<'_>, tenant: &Slug, id: UserId) -> Result<User> {
        let entry = self.entry(event.by, tenant)?;
        let mut work = self.0.stores.begin(&entry.tenant).await?;
        lock_user(&mut work, event.by, id).await?;
        if !work.users().unlock(id, self.0.clock.now()).await? {
            return Err(Code::UserNotFound.into());
        }
        work.wrong_proofs().release(id).await?;
        let user = find_user(&mut work, id).await?;
        self.0.stores.commit_with_audit(work, &[*event]).await?;
        Ok(user)
    }
}
