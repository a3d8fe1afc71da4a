//! The mail that verifies an email address, when an application refuses a login without that. It has a link or a code.

use hellojohn_control::documents::Tenant;
use hellojohn_control::format::APPLICATIONS_FORMAT;
use hellojohn_control::{ClientId, Timestamp};
use hellojohn_domain::accounts::user::{User, UserId};
use hellojohn_domain::delivery::mail::MailKind;
use hellojohn_store::UnitOfWork;

use super::LoginService;
use crate::Result;
use crate::audit::{AccountAction, AccountEvent, Requester};
use crate::delivery::mail::Recipient;

impl LoginService {
    /// Sends a link that verifies the user's address, unless they have one that is still good.
    ///
    /// # Errors
    /// `storage_unavailable`.
    pub(crate) async fn send_first_verification(
        &self,
        requester: &Requester,
        tenant: &Tenant,
        client_id: &ClientId,
        user: &User,
    ) -> Result<()> {
        let (now, to) = (self.0.clock.now(), Recipient::of(Some(user), &user.email, requester.language));
        let mut work = self.0.stores.begin(tenant).await?;
        let kind = self.kind_for(&mut work, to.user, MailKind::Verify).await?;
        let mut link = self.0.mails.link(tenant, kind, &to, Some(client_id), now)?;
        let life = link.token.expires_at.millis().saturating_sub(now.millis());
        link.token.not_since = Timestamp::from_millis(now.millis().saturating_sub(life));
        if !work.mail_tokens().issue(&link.token, now).await? {
            work.rollback();
            return Ok(());
        }
        let account = (&tenant.slug, user.id);
        let action = AccountAction::StartVerification;
        let event = AccountEvent::on_own_account(requester, action, account, Some(client_id.as_str()));
        self.0.stores.commit_with_audit(work, &[event]).await?;
        self.0.mails.issued(tenant, &link);
        Ok(())
    }

    /// The mail that the user gets for this purpose.
    pub(crate) async fn kind_for(
        &self,
        work: &mut UnitOfWork,
        user: UserId,
        asked: MailKind,
    ) -> Result<MailKind> {
        let by_code = asked == MailKind::Verify && self.confirms_by_code(work, user).await?;
        Ok(if by_code { MailKind::VerifyCode } else { asked })
    }

    /// An address from a provider or a directory that nobody vouched for gets a code in place of a link. Else anybody could name a victim's
    /// address at a lax provider, and the victim's click would make it true. The same holds for `registrationDomains`.
    pub(crate) async fn confirms_by_code(&self, work: &mut UnitOfWork, user: UserId) -> Result<bool> {
        Ok(self.all_nodes_know_codes()
            && (work.identities().has_unproven(user).await? || work.users().confirms_by_code(user).await?))
    }

    /// A node of e250931 would mail a link in place of a code, and knows neither the notices nor ended links.
    pub(crate) fn all_nodes_know_codes(&self) -> bool {
        self.0.plane.view().format() >= APPLICATIONS_FORMAT
    }
}
