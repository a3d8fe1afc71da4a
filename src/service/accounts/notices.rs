//! Tells a user by email about a change of the account, or about the use of a recovery code.

use hellojohn_control::documents::Tenant;
use hellojohn_control::format::APPLICATIONS_FORMAT;
use hellojohn_domain::accounts::user::User;
use hellojohn_domain::delivery::mail::MailKind;
use hellojohn_store::UnitOfWork;

use super::AccountChanges;
use crate::Result;
use crate::audit::Requester;

impl AccountChanges {
    /// Queues the notice in the transaction of the change, and returns whether it did. `by` is `None` for
    /// administrators. An unverified address gets none, because it may be somebody else's.
    pub(crate) async fn notify(
        &self,
        work: &mut UnitOfWork,
        tenant: &Tenant,
        user: &User,
        kind: MailKind,
        by: Option<&Requester>,
    ) -> Result<bool> {
        // An older node would send it as the notice about a new device.
        if !user.email_verified || self.stores.view().format() < APPLICATIONS_FORMAT {
            return Ok(false);
        }
        let now = self.stores.now();
        let Some(mail) = self.mails.notice(tenant, kind, user, by, now)? else { return Ok(false) };
        work.mail_tokens().queue_notice(user.id, &mail, now).await?;
        Ok(true)
    }
}
