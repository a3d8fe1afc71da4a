//! Log in with a code by mail.
//!
//! It is one factor and never the second: whoever reads the mailbox can also reset the password. The answer and its time do
//! not show whether the address has an account.

use hellojohn_control::documents::Tenant;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::accounts::email::Email;
use hellojohn_domain::accounts::user::User;
use hellojohn_domain::delivery::mail::MailKind;
use hellojohn_domain::factors::sent_code::CodePurpose;
use hellojohn_domain::login::first_factor::FirstFactor;

use super::LoginService;
use super::constant_time::with_constant_time;
use super::sequence::{LoginOutcome, SecondFactorInput, VerifiedLogin};
use crate::access::{AccessRefusal, FactSource, check_status};
use crate::audit::{AccountAction, AccountEvent, AuditOutcome, AuditedError, AuditedResult, Requester};
use crate::delivery::mail::Recipient;
use crate::delivery::sent_codes::CodeUse;
use crate::login::BrowserEntry;
use crate::request::limits::{LimitedAccount, LimitedAction};
use crate::request::login_target::LoginTarget;
use crate::{Code, Error, Result};

impl LoginService {
    /// Mails a code, if the address has an account.
    ///
    /// # Errors
    /// `provider_not_allowed` and the other refusals of tenant and client; `validation_failed` for an invalid address;
    /// `too_many_requests`; `storage_unavailable`.
    pub async fn send_login_code(
        &self,
        requester: &Requester,
        entry: &BrowserEntry,
        email: &str,
    ) -> Result<()> {
        let target = self.target_of_entry(entry, &FirstFactor::MailCode)?;
        let email = Email::parse(email)
            .map_err(|why| Error::invalid_field("email", "invalid_email", why.to_string()))?;
        let account = LimitedAccount::Email(&entry.tenant, &email);
        self.0.limits.count_action(LimitedAction::Forgot, requester.ip, Some(account)).await?;
        let tenant = &target.entry().tenant;
        with_constant_time(async {
            let mut work = self.0.stores.begin(tenant).await?;
            let user = work.users().find_by_email(&email).await?;
            let mut why = "unknown_user";
            let open = match user.as_ref() {
                Some(user) => {
                    let amr = FirstFactor::MailCode.amr(&[]);
                    let request = self.0.sessions.login_request(&target, user, amr, None, requester.ip);
                    let verdict = self.0.access.check(FactSource::Work(&mut work), request).await?;
                    let refusal = verdict.err().filter(|refusal| !refusal.needs_factor());
                    why = refusal.map_or("not_now", AccessRefusal::audit_reason);
                    refusal.is_none().then_some(user)
                }
                None => None,
            };
            let sent = match open {
                Some(user) => {
                    let to = Recipient::of(Some(user), &email, requester.language);
                    self.0.codes.mail_code(&mut work, code_of(tenant, user), MailKind::LoginCode, &to).await?
                }
                None => false,
            };
            let refused = AuditOutcome::Refused(why);
            let event = AccountEvent {
                action: AccountAction::SendCode,
                outcome: if sent { AuditOutcome::Ok } else { refused },
                target: user.map(|user| user.id.0),
                ..AccountEvent::of_login(requester, &tenant.slug, None, target.client_id())
            };
            self.0.stores.commit_with_audit_without_waiting_for_disk(work, &[event]).await?;
            Ok(())
        })
        .await
    }

    /// Starts a browser session, or a pending login if the account has a second factor.
    ///
    /// # Errors
    /// `invalid_credentials` for a wrong code, and those of every login.
    pub async fn log_in_with_mail_code(
        &self,
        requester: &Requester,
        entry: &BrowserEntry,
        (email, code): (&str, &SecretString),
    ) -> Result<LoginOutcome> {
        let target = self.target_of_entry(entry, &FirstFactor::MailCode)?;
        let email = Email::parse(email).map_err(|_| Code::InvalidCredentials)?;
        let mut event = AccountEvent::of_login(requester, &entry.tenant, None, target.client_id());
        let checked =
            Box::pin(with_constant_time(self.check_mail_code(&mut event, &target, entry, (&email, code))));
        let account = LimitedAccount::Email(&entry.tenant, &email);
        let reached = self.guess_within_limits(LimitedAction::Login, requester, account, checked).await;
        self.finish_entry(&event, entry, reached).await
    }

    async fn check_mail_code(
        &self,
        event: &mut AccountEvent<'_>,
        target: &LoginTarget,
        entry: &BrowserEntry,
        (email, code): (&Email, &SecretString),
    ) -> AuditedResult<LoginOutcome> {
        let wrong = |why| AuditedError::new(Code::InvalidCredentials, why);
        let tenant = &target.entry().tenant;
        let mut work = self.0.stores.begin(tenant).await?;
        let found = work.users().find_by_email(email).await?.ok_or_else(|| wrong("unknown_user"))?;
        let mut user = work.users().find_for_update(found.id).await?.ok_or_else(|| wrong("unknown_user"))?;
        event.actor = Some(user.id);
        let sent_to = self.0.codes.use_code(&mut work, code_of(tenant, &user), code.expose()).await?;
        if sent_to.as_deref() != Some(user.email.as_str()) {
            return Err(wrong("wrong_mail_code"));
        }
        let mut preceding = None;
        if !user.email_verified {
            // As a reset does, but without a new password.
            check_status(&user)?;
            self.0.linker.reclaim(&mut work, tenant, &mut user, Some(event.requester)).await?;
            preceding =
                Some(AccountEvent { action: AccountAction::Reclaim, target: Some(user.id.0), ..*event });
        }
        let login = VerifiedLogin {
            target,
            user: &user,
            first: &FirstFactor::MailCode,
            first_factor_at: None,
            second: SecondFactorInput::SameRequest { proof: None, device: entry.device.as_ref() },
            preceding,
            event: *event,
        };
        self.complete_login(work, login).await
    }
}

fn code_of<'a>(tenant: &'a Tenant, user: &User) -> CodeUse<'a> {
    CodeUse { tenant, user: user.id, purpose: CodePurpose::MailLogin, within: &[] }
}
