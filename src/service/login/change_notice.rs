//! Tells the owner of an account by mail that its password or its second factor was changed, or a recovery code used.

use hellojohn_control::documents::Tenant;
use hellojohn_domain::mail::MailKind;
use hellojohn_domain::user::User;
use hellojohn_store::UnitOfWork;

use super::LoginService;
use crate::Result;
use crate::audit::Requester;

impl LoginService {
    /// Queues the notice in the transaction of the change, and returns whether it did. `by` is `None` for
    /// administrators. An unverified address gets none, because it may be somebody else's.
    pub(crate) async fn queue_change_notice(
        &self,
        work: &mut UnitOfWork,
        tenant: &Tenant,
        user: &User,
        kind: MailKind,
        by: Option<&Requester>,
    ) -> Result<bool> {
        // An older node would send it as the notice about a new device.
        if !user.email_verified || !self.all_nodes_know_codes() {
            return Ok(false);
        }
        let now = self.0.clock.now();
        let Some(mail) = self.0.mails.notice(tenant, kind, user, by, now)? else { return Ok(false) };
        work.mail_tokens().queue_notice(user.id, &mail, now).await?;
        Ok(true)
    }
}
