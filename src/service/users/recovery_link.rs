//! Make a recovery link for a user who has lost the second factor.

use hellojohn_api::operations::help_desk::NewRecoveryLink;
use hellojohn_control::Slug;
use hellojohn_control::format::CLAIMS_FORMAT;
use hellojohn_domain::accounts::user::{UserId, UserStatus};
use hellojohn_domain::delivery::mail::MailKind;
use hellojohn_domain::sessions::refresh_token::Authentication;

use super::UserService;
use crate::accounts::lookup::lock_user;
use crate::audit::{AdminAction, AdminEvent, Administrator};
use crate::tokens::authenticator::token_user_of;
use crate::{Code, Error, Principal, Result};

impl UserService {
    /// Makes the user's only recovery link, and mails the user a notice without it. `caller` is the token of `by`.
    ///
    /// # Errors
    /// `tenant_not_found`, `user_not_found`, `upgrade_pending`, `reauthentication_required`; `forbidden` for a user with a
    /// `sys:` role; `validation_failed` for one who is not active; `mfa_not_enabled`, `too_many_requests`, `storage_unavailable`.
    pub async fn make_recovery_link(
        &self,
        by: &Administrator,
        caller: &Principal,
        tenant: &Slug,
        id: UserId,
    ) -> Result<NewRecoveryLink> {
        let object = id.to_string();
        let event = AdminEvent::of_tenant(by, AdminAction::MakeRecoveryLink, tenant).to(&object);
        let made = Box::pin(self.try_make_recovery_link(&event, caller, tenant, id)).await;
        self.0.stores.audit_refusal(&event, made).await
    }

    async fn try_make_recovery_link(
        &self,
        event: &AdminEvent<'_>,
        caller: &Principal,
        tenant: &Slug,
        id: UserId,
    ) -> Result<NewRecoveryLink> {
        let entry = self.entry(event.by, tenant)?;
        if self.0.plane.view().format() < CLAIMS_FORMAT {
            let detail = "older nodes do not know recovery links; make one when the upgrade is complete";
            return Err(Error::new(Code::UpgradePending).detail(detail));
        }
        if self.find_recent_login(caller).await?.is_none() {
            let detail = "a recovery link needs your own login of the last ten minutes, with every factor: log in again";
            return Err(Error::new(Code::ReauthenticationRequired).detail(detail));
        }
        let mut work = self.0.stores.begin(&entry.tenant).await?;
        let user = lock_user(&mut work, event.by, id).await?;
        if user.status != UserStatus::Active {
            return Err(Error::invalid_field("user_id", "not_active", "enable or unlock the account first"));
        }
        let (token, expires_at) = self.0.factors.issue_recovery_link(&mut work, &entry.tenant, &user).await?;
        let kind = MailKind::RecoveryLinkMade;
        let notified = self.0.accounts.notify(&mut work, &entry.tenant, &user, kind, None).await?;
        self.0.stores.commit_with_audit(work, &[*event]).await?;
        let link = format!("{}&token={}", self.0.mails.page(&entry.tenant, "recover"), token.expose());
        Ok(NewRecoveryLink { link: link.into(), expires_at, notified })
    }

    /// The caller's login, if it is recent and has shown every factor. A service account and a break-glass token have none.
    pub(super) async fn find_recent_login(&self, caller: &Principal) -> Result<Option<Authentication>> {
        let Ok(token_user) = token_user_of(caller) else { return Ok(None) };
        let entry = self.0.plane.view().tenant(&token_user.tenant).cloned().ok_or(Code::InvalidToken)?;
        let mut work = self.0.stores.read(&entry.tenant).await?;
        let login = self.0.factors.session_authentication(&mut work, &token_user, self.0.clock.now()).await?;
        let user = work.users().find_by_id(token_user.user).await?.ok_or(Code::InvalidToken)?;
        // The check takes a connection of its own.
        work.commit().await?;
        let is_recent =
            self.0.factors.is_recent_full_login(&entry.tenant, &user, &login.amr, login.auth_time).await?;
        Ok(is_recent.then_some(login))
    }
}
