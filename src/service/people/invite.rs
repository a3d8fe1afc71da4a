//! Mail a person the link with which they choose a password.

use hellojohn_control::Slug;
use hellojohn_domain::first_factor::FirstFactor;
use hellojohn_domain::mail::MailKind;
use hellojohn_domain::user::{UserId, UserStatus};

use super::{PeopleService, lock_user};
use crate::audit::{AdminAction, AdminEvent, Administrator};
use crate::delivery::mail::{COOL_DOWN, Recipient};
use crate::{Code, Error, Result};

/// Invitations to one email address within the pause. An account's pause ends when its address changes or its link is used.
const INVITATIONS_AT_ONCE: i64 = 3;

impl PeopleService {
    /// Mails an invitation; to somebody who has a password, the link for a new one.
    ///
    /// # Errors
    /// `tenant_not_found`, `user_not_found`; `validation_failed` without a mail server, or for an account that is not active;
    /// `too_many_requests` within a minute of the last link; `storage_unavailable`.
    pub async fn invite_user(&self, by: &Administrator, tenant: &Slug, id: UserId) -> Result<()> {
        let object = id.to_string();
        let event = AdminEvent::of_tenant(by, AdminAction::InviteUser, tenant).to(&object);
        self.0.stores.audit_refusal(&event, self.try_invite_user(&event, tenant, id).await).await
    }

    async fn try_invite_user(&self, event: &AdminEvent<'_>, tenant: &Slug, id: UserId) -> Result<()> {
        let entry = self.entry(event.by, tenant)?;
        let mut work = self.0.stores.begin(&entry.tenant).await?;
        let user = lock_user(&mut work, event.by, id).await?;
        if !self.0.mails.reaches_people(&entry.tenant) {
            let why = "there is no mail server: set settings.smtp of the tenant, or SMTP_HOST";
            return Err(Error::invalid_field("tenant_id", "no_mail_server", why));
        }
        if user.status != UserStatus::Active {
            return Err(Error::invalid_field("user_id", "not_active", "enable or unlock the account first"));
        }
        if let Err(refusal) = self
            .0
            .access
            .check_account_method(&mut work, &entry.tenant, &user, &FirstFactor::Password)
            .await?
        {
            return Err(Error::invalid_field("user_id", "no_password_login", refusal.explanation()));
        }
        let kind = if user.password_hash.is_some() { MailKind::Reset } else { MailKind::Invite };
        let (now, to) =
            (self.0.clock.now(), Recipient::of(Some(&user), &user.email, event.by.requester.language));
        let link = self.0.mails.link(&entry.tenant, kind, &to, None, now)?;
        let counter = self.0.keyed.hash(&[b"invitations", user.email.key().as_bytes()]);
        if !work.mail_tokens().issue(&link.token, now).await?
            || work.count_message(&counter, COOL_DOWN, now).await?.0 > INVITATIONS_AT_ONCE
        {
            let detail = format!("a link was mailed less than {} seconds ago", COOL_DOWN.as_secs());
            return Err(Error::new(Code::TooManyRequests).detail(detail));
        }
        self.0.stores.commit_with_audit(work, &[*event]).await?;
        self.0.mails.issued(&entry.tenant, &link);
        Ok(())
    }
}
