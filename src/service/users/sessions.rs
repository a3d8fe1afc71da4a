//! List the sessions of an account, and end one or all of them.

use hellojohn_control::Slug;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::sessions::refresh_token::{FamilyId, RevocationReason, Session};

use super::UserService;
use crate::Result;
use crate::accounts::lookup::{find_user, lock_user};
use crate::accounts::{LogoutCause, end_logins};
use crate::audit::{AdminAction, AdminEvent, Administrator};

impl UserService {
    /// Lists at most `limit` live sessions of an account, ordered by id, after `after`.
    ///
    /// # Errors
    /// `tenant_not_found`, `user_not_found`, `storage_unavailable`.
    pub async fn list_sessions_of_user(
        &self,
        by: &Administrator,
        tenant: &Slug,
        id: UserId,
        after: Option<FamilyId>,
        limit: usize,
    ) -> Result<Vec<Session>> {
        let entry = self.entry(by, tenant)?;
        let mut work = self.0.stores.read(&entry.tenant).await?;
        find_user(&mut work, id).await?;
        let sessions = work.sessions().of_user(id, self.0.clock.now(), after, limit).await?;
        work.commit().await?;
        Ok(sessions)
    }

    /// Ends every session of an account and removes the trust of all devices. Returns the number of ended sessions.
    pub async fn end_sessions_of_user(&self, by: &Administrator, tenant: &Slug, id: UserId) -> Result<u64> {
        let object = id.to_string();
        let event = AdminEvent::of_tenant(by, AdminAction::EndSessions, tenant).to(&object);
        self.0.stores.audit_refusal(&event, self.try_end_sessions(&event, tenant, id).await).await
    }

    async fn try_end_sessions(&self, event: &AdminEvent<'_>, tenant: &Slug, id: UserId) -> Result<u64> {
        let entry = self.entry(event.by, tenant)?;
        let mut work = self.0.stores.begin(&entry.tenant).await?;
        // Locks the account first. A session that starts meanwhile is either ended here, or starts after this.
        lock_user(&mut work, event.by, id).await?;
        let ended = end_logins(&mut work, id, LogoutCause::Administrator, self.0.clock.now()).await?;
        self.0.stores.commit_with_audit(work, &[*event]).await?;
        Ok(ended)
    }

    /// Ends one session of an account. Idempotent.
    ///
    /// # Errors
    /// `tenant_not_found`, `user_not_found`, `forbidden`, `storage_unavailable`.
    pub async fn end_session_of_user(
        &self,
        by: &Administrator,
        tenant: &Slug,
        id: UserId,
        session: FamilyId,
    ) -> Result<()> {
        let object = id.to_string();
        let event = AdminEvent::of_tenant(by, AdminAction::RevokeSession, tenant).to(&object);
        self.0.stores.audit_refusal(&event, self.try_end_session(&event, tenant, id, session).await).await
    }

    async fn try_end_session(
        &self,
        event: &AdminEvent<'_>,
        tenant: &Slug,
        id: UserId,
        session: FamilyId,
    ) -> Result<()> {
        let entry = self.entry(event.by, tenant)?;
        let mut work = self.0.stores.begin(&entry.tenant).await?;
        lock_user(&mut work, event.by, id).await?;
        if !work.sessions().end(id, session, self.0.clock.now(), RevocationReason::Revoked).await? {
            return Ok(());
        }
        self.0.stores.commit_with_audit(work, &[*event]).await
    }
}
