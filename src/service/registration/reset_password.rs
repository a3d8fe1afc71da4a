//! Set a new password with the token of a mailed link.

use hellojohn_control::ClientId;
use hellojohn_control::documents::Tenant;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::accounts::user::{PasswordHash, User};
use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_store::UnitOfWork;
use hellojohn_store::pg::accounts::mail_tokens::ResetToken;

use super::RegistrationService;
use super::mailed_token::{MailedToken, event};
use crate::access::{PresentedClient, check_password_api};
use crate::accounts::PasswordUpdate;
use crate::accounts::fields::{FieldErrors, password_policy_of};
use crate::audit::{AccountAction, AccountEvent, Requester};
use crate::login::parse_password;
use crate::login::sequence::{LoginOutcome, SecondFactorInput, VerifiedLogin, unless_hook_failed};
use crate::organizations::lock_organizations_first;
use crate::request::limits::LimitedAction;
use crate::request::login_target::{LoginTarget, RequestedTokens, TenantClient};
use crate::sessions::start::needs_no_consent_page;
use crate::{Code, Error, Result};

/// The request field with the new password.
const NEW: &str = "new_password";

/// The request to reset a password. Token and password come in one request, so that there is no state in between to misuse.
#[derive(Debug, Clone)]
pub struct PasswordReset {
    /// The token of the link.
    pub token: SecretString,
    /// The new password as typed.
    pub new_password: SecretString,
    /// The client to log in to with `AUTH_RESET_AUTO_LOGIN`; by default the one that asked for the link.
    pub client_id: Option<ClientId>,
    /// Whether the caller can use tokens; a page cannot.
    pub log_in: bool,
    /// The client in the `Authorization` header.
    pub caller: Option<PresentedClient>,
}

/// A password that was reset.
#[derive(Debug)]
pub struct CompletedReset {
    /// Whose it is.
    pub account: ResetToken,
    /// The login that `AUTH_RESET_AUTO_LOGIN` asks for.
    pub login: Option<LoginOutcome>,
}

impl RegistrationService {
    /// Checks the token of a reset before the user chooses a password. The token stays valid.
    ///
    /// # Errors
    /// `invalid_mail_token`, `tenant_suspended`, `too_many_requests`, `storage_unavailable`.
    pub async fn check_reset_token(&self, requester: &Requester, token: &SecretString) -> Result<ResetToken> {
        let work = async {
            let presented = self.parse_mailed_token(token)?;
            self.find_reset_token(&presented).await
        };
        self.0.limits.count_guess(LimitedAction::Forgot, requester.ip, None, work).await
    }

    /// Sets a new password and verifies the address. Every session ends, and so does a lockout after failed logins. All other mailed
    /// links become invalid. If somebody else registered the address, nothing of theirs remains. A refused password leaves the
    /// token valid.
    ///
    /// # Errors
    /// `invalid_mail_token`; `validation_failed` with every rule that the password breaks; `invalid_parameter` for a password
    /// over 1,024 bytes; `tenant_suspended`; the errors of a login to the named client; `too_many_requests`;
    /// `busy`;
    /// `storage_unavailable`.
    pub async fn reset_password(
        &self,
        requester: &Requester,
        reset: &PasswordReset,
    ) -> Result<CompletedReset> {
        let work = Box::pin(self.reset_with_audit(requester, reset));
        self.0.limits.count_guess(LimitedAction::Forgot, requester.ip, None, work).await
    }

    async fn reset_with_audit(&self, requester: &Requester, reset: &PasswordReset) -> Result<CompletedReset> {
        let presented = self.parse_mailed_token(&reset.token)?;
        let done = self.check_and_reset(requester, &presented, reset).await;
        let refused = event(requester, &presented, AccountAction::ResetPassword, None);
        self.0.stores.audit_refusal(&refused, done).await
    }

    async fn check_and_reset(
        &self,
        requester: &Requester,
        presented: &MailedToken,
        reset: &PasswordReset,
    ) -> Result<CompletedReset> {
        let tenant = &presented.entry.tenant;
        let typed = parse_password(&reset.new_password)?;
        let found = self.find_reset_token(presented).await?;
        let client =
            self.client_after_reset(presented, reset.client_id.as_ref(), found.client_id.as_ref())?;
        let logs_in = reset.log_in && self.0.settings.reset_auto_login;
        let client = client.filter(|found| {
            logs_in
                && needs_no_consent_page(found)
                && check_password_api(&found.client, reset.caller.as_ref(), self.0.clock.now()).is_ok()
        });

        let policy =
            password_policy_of(&self.0.settings.password_policy, tenant.settings.password_policy.as_ref());
        let mut findings = FieldErrors::default();
        findings.new_password(NEW, &typed, found.email.as_str(), tenant, &policy, &self.0.settings);
        findings.into_result()?;
        self.0.accounts.breaches.check(tenant, NEW, &typed).await?;
        let hash = self.0.hashes.hash(tenant.slug.as_str(), typed).await?;
        let event = event(requester, presented, AccountAction::ResetPassword, Some(found.user));
        let (client, hash) = (client.as_ref(), PasswordHash::new(hash));
        let login = self.store_reset_password(&event, presented, client, &found, &hash).await?;
        Ok(CompletedReset { account: found, login })
    }

    /// The account of a reset token. The token stays valid.
    pub(super) async fn find_reset_token(&self, presented: &MailedToken) -> Result<ResetToken> {
        let mut work = self.0.stores.read(&presented.entry.tenant).await?;
        let found = work.mail_tokens().find_reset(&presented.hash, self.0.clock.now()).await?;
        if let Some(token) = &found
            && token.shown_roles.is_some()
        {
            let user = work.users().find_by_id(token.user).await?.ok_or(Code::InvalidMailToken)?;
            self.check_shown_link(&mut work, token, &user).await?;
        }
        work.commit().await?;
        found.ok_or_else(|| Code::InvalidMailToken.into())
    }

    /// A link that an administrator has seen does not prove the mailbox. So it opens only an unused account, with no more
    /// privileges than that administrator was checked for.
    async fn check_shown_link(&self, work: &mut UnitOfWork, token: &ResetToken, user: &User) -> Result<()> {
        let Some(shown) = &token.shown_roles else { return Ok(()) };
        let held = self.0.access.reserved_roles(work, user).await?;
        if user.last_login_at.is_some() || held.iter().any(|role| !shown.contains(role)) {
            let why = "the user has logged in or got a sys: role since the link was shown";
            return Err(Error::new(Code::InvalidMailToken).context(why));
        }
        Ok(())
    }

    /// Locks the account of a reset token, if this login method opens it. Account, token and sessions are locked in this order,
    /// like in all other code, to prevent deadlocks.
    pub(super) async fn lock_reset_account(
        &self,
        work: &mut UnitOfWork,
        tenant: &Tenant,
        token: &ResetToken,
        first: &FirstFactor,
    ) -> Result<User> {
        let account = work.users().find_for_update(token.user).await?.ok_or(Code::InvalidMailToken)?;
        self.check_shown_link(work, token, &account).await?;
        let opens = self.0.access.check_account_method(work, tenant, &account, first).await?;
        opens.map_err(|refusal| Error::new(Code::InvalidMailToken).context(refusal.explanation()))?;
        Ok(account)
    }

    /// Uses the token up, replaces the password of the locked account, and shuts out strangers. Returns the account as it is then.
    pub(super) async fn use_reset_token(
        &self,
        work: &mut UnitOfWork,
        (presented, ResetToken { provenance, .. }): (&MailedToken, &ResetToken),
        mut account: User,
        new: Option<&PasswordHash>,
        requester: &Requester,
    ) -> Result<User> {
        let (tenant, now, mut user) = (&presented.entry.tenant, self.0.clock.now(), account.clone());
        lock_organizations_first(work, tenant, user.id, None).await?;
        let update =
            PasswordUpdate::ByLink { token: &presented.hash, new, provenance: *provenance, requester };
        self.0.accounts.set_password(work, tenant, &mut user, update).await?;
        self.0.linker.shut_out_strangers(work, tenant, &mut account).await?;
        if user.custom != account.custom {
            user.custom = account.custom;
            user.updated_at = work.users().update(&user, now).await?;
        }
        Ok(user)
    }

    async fn store_reset_password(
        &self,
        event: &AccountEvent<'_>,
        presented: &MailedToken,
        tenant_client: Option<&TenantClient>,
        token: &ResetToken,
        hash: &PasswordHash,
    ) -> Result<Option<LoginOutcome>> {
        let tenant = &presented.entry.tenant;
        let mut work = self.0.stores.begin(tenant).await?;
        let account = self.lock_reset_account(&mut work, tenant, token, &FirstFactor::Password).await?;
        let user = Box::pin(self.use_reset_token(
            &mut work,
            (presented, token),
            account,
            Some(hash),
            event.requester,
        ))
        .await?;
        let target = tenant_client
            .map(|client| LoginTarget::Tokens(client.clone(), RequestedTokens::OwnApi(None, None)));
        let target = self.0.login.optional_login(&mut work, target, &user, event.requester.ip, false).await?;
        let Some(target) = target else {
            self.0.stores.commit_with_audit(work, &[*event]).await?;
            return Ok(None);
        };

        let login = VerifiedLogin {
            target: &target,
            user: &user,
            // A mailed link is one factor, like a password.
            first: &FirstFactor::Password,
            provenance: user.password_provenance,
            first_factor_at: None,
            second: SecondFactorInput::SameRequest { proof: None, device: None },
            preceding: Some(*event),
            event: AccountEvent {
                action: AccountAction::Login,
                target: None,
                client_id: target.client_id(),
                ..*event
            },
        };
        // No second factor was presented, so no failure was counted or audited.
        unless_hook_failed(self.0.login.complete_login(work, login).await)
    }

    /// The client that a reset logs in to: the named one, else the one that asked for the link, if it still allows the login.
    fn client_after_reset(
        &self,
        presented: &MailedToken,
        named: Option<&ClientId>,
        asked: Option<&ClientId>,
    ) -> Result<Option<TenantClient>> {
        let slug = &presented.entry.tenant.slug;
        Ok(match (named, asked) {
            (Some(client_id), _) => Some(self.0.login.client_for_password_login(slug, client_id)?),
            (None, Some(client_id)) => self.0.login.client_for_password_login(slug, client_id).ok(),
            (None, None) => None,
        })
    }
}
