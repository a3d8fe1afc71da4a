//! Mail a user the link with which they choose a password.

use hellojohn_api::operations::users::Invitation;
use hellojohn_control::documents::Client;
use hellojohn_control::format::ACCESS_FORMAT;
use hellojohn_control::{ClientId, Reject, Slug, TenantEntry};
use hellojohn_domain::first_factor::FirstFactor;
use hellojohn_domain::mail::MailKind;
use hellojohn_domain::start_url::invitation_url;
use hellojohn_domain::user::{UserId, UserStatus};

use super::{UserService, lock_user};
use crate::audit::{AdminAction, AdminEvent, Administrator};
use crate::delivery::mail::{COOL_DOWN, Recipient};
use crate::{AdminTask, Code, Error, Result};

/// Invitations to one email address within the pause. An account's pause ends when its address changes or its link is used.
const INVITATIONS_AT_ONCE: i64 = 3;

impl UserService {
    /// Mails an invitation; to somebody who has a password, the link for a new one. With `show_link` it returns the link.
    ///
    /// # Errors
    /// `tenant_not_found`, `user_not_found`; `validation_failed` without a mail server, or for an account that is not active;
    /// `validation_failed` for an unusable group or client; `forbidden` for groups without the right to manage; `upgrade_pending`;
    /// `too_many_requests` within a minute of the last link; `storage_unavailable`.
    pub async fn invite_user(
        &self,
        by: &Administrator,
        tenant: &Slug,
        id: UserId,
        invitation: &Invitation,
    ) -> Result<Option<String>> {
        let object = id.to_string();
        let event = AdminEvent::of_tenant(by, AdminAction::InviteUser, tenant).to(&object);
        self.0.stores.audit_refusal(&event, self.try_invite_user(&event, tenant, id, invitation).await).await
    }

    async fn try_invite_user(
        &self,
        event: &AdminEvent<'_>,
        tenant: &Slug,
        id: UserId,
        invitation: &Invitation,
    ) -> Result<Option<String>> {
        let entry = self.entry(event.by, tenant)?;
        let has_groups = !invitation.groups.is_empty();
        // The link opens the account, as a password that an administrator sets does.
        if has_groups || invitation.show_link {
            event.by.rights.check_task(AdminTask::Manage)?;
        }
        let mut work = self.0.stores.begin(&entry.tenant).await?;
        let user = lock_user(&mut work, event.by, id).await?;
        if invitation.show_link && (user.password_hash.is_some() || user.last_login_at.is_some()) {
            let why = "the user has a password or has logged in: mail the link instead";
            return Err(Error::invalid_field("show_link", "in_use", why));
        }
        if !invitation.show_link && !self.0.mails.reaches_users(&entry.tenant) {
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
        self.check_invitation(&entry, invitation)?;
        let client = invitation.client_id.as_ref().map(|id| self.invited_client(&entry, id)).transpose()?;
        let kind = if user.password_hash.is_some() { MailKind::Reset } else { MailKind::Invite };
        let (now, to) =
            (self.0.clock.now(), Recipient::of(Some(&user), &user.email, event.by.requester.language));
        let mut link = self.0.mails.invitation(&entry.tenant, kind, &to, client, now)?;
        let shown = if invitation.show_link {
            Some(link.take_from_mail(self.0.access.reserved_roles(&mut work, &user).await?))
        } else {
            None
        };
        let counter = self.0.keyed.hash(&[b"invitations", user.email.key().as_bytes()]);
        if !work.mail_tokens().issue(&link.token, now).await?
            || work.count_message(&counter, COOL_DOWN, now).await?.0 > INVITATIONS_AT_ONCE
        {
            let detail = format!("a link was mailed less than {} seconds ago", COOL_DOWN.as_secs());
            return Err(Error::new(Code::TooManyRequests).detail(detail));
        }
        let object = id.to_string();
        let mut events = vec![*event];
        if has_groups {
            self.0.linker.check_owns_email(&mut work, &user, "groups").await?;
            work.roles().change_user(id, &invitation.groups, &[], now).await?;
            events.push(AdminEvent::of_tenant(event.by, AdminAction::ChangeRoles, tenant).to(&object));
        }
        self.0.stores.commit_with_audit(work, &events).await?;
        if shown.is_none() {
            self.0.mails.issued(&entry.tenant, &link);
        }
        Ok(shown)
    }

    fn check_invitation(&self, entry: &TenantEntry, invitation: &Invitation) -> Result<()> {
        let (needed, format) = (ACCESS_FORMAT, self.0.plane.view().format());
        if format < needed
            && (invitation.show_link || invitation.client_id.is_some() || !invitation.groups.is_empty())
        {
            return Err(Error::new(Code::UpgradePending)
                .detail(Reject::UpgradePending { needed, format }.to_string()));
        }
        match invitation
            .groups
            .iter()
            .position(|name| !entry.tenant.settings.groups.contains_key(name.as_str()))
        {
            Some(index) => Err(Error::invalid_field(
                format!("groups[{index}]"),
                "unknown_group",
                "is no group of the tenant",
            )),
            None => Ok(()),
        }
    }

    /// The client, if a new password can lead into it.
    fn invited_client<'a>(&self, entry: &'a TenantEntry, id: &ClientId) -> Result<&'a Client> {
        let Some(client) = entry.clients.get(id) else {
            return Err(Error::invalid_field("client_id", "unknown_client", "is no client of the tenant"));
        };
        let client: &Client = client;
        if let Err(refusal) = self.0.access.check_method(entry, Some(client), &FirstFactor::Password) {
            return Err(Error::invalid_field("client_id", "no_password_login", refusal.explanation()));
        }
        if invitation_url(&entry.tenant.slug, client).is_none() {
            let why = "the client has no URL that users can open; set its client_uri";
            return Err(Error::invalid_field("client_id", "no_url", why));
        }
        Ok(client)
    }
}
