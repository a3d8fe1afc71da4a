//! Mails a code after the password (`logins.mailCodeAfterPassword`). `second_factors::mailed_code` checks it.

use hellojohn_domain::delivery::mail::MailKind;
use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_store::UnitOfWork;

use super::LoginService;
use super::sequence::{LoginOutcome, VerifiedLogin};
use crate::Result;
use crate::audit::{AccountAction, AccountEvent};
use crate::delivery::mail::Recipient;
use crate::factors::mailed_code;

/// Its name in the `methods` of a pending login.
const METHOD: &str = "mail_code";

impl VerifiedLogin<'_> {
    /// `methods` are the user's second factors. After a registration or a reset the user has just chosen the password,
    /// so it cannot be a stolen one.
    pub(super) fn needs_mailed_code(&self, methods: &[&str]) -> bool {
        mailed_code::is_offered(&self.target.entry().tenant, self.user, methods)
            && *self.first == FirstFactor::Password
            && self.preceding.is_none()
    }
}

impl LoginService {
    /// Stores a pending login, and mails a code unless the last one is recent. Commits `work`.
    pub(super) async fn ask_for_mailed_code(
        &self,
        mut work: UnitOfWork,
        login: &VerifiedLogin<'_>,
    ) -> Result<LoginOutcome> {
        let (tenant, user, kind) = (&login.target.entry().tenant, login.user, MailKind::PasswordCode);
        let to = Recipient::of(Some(user), &user.email, login.event.requester.language);
        let is_sent =
            self.0.codes.mail_code(&mut work, mailed_code::code_of(tenant, user), kind, &to).await?;
        let mut events = vec![AccountEvent { action: AccountAction::MfaRequired, ..login.event }];
        if is_sent {
            events.push(AccountEvent { action: AccountAction::SendCode, ..login.event });
        }
        let pending = self.store_pending_login(work, login, vec![METHOD], &events).await?;
        Ok(LoginOutcome::MfaRequired(pending))
    }
}
