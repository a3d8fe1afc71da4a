//! Register: a new account in a tenant.

use hellojohn_api::operations::challenges::ChallengeAction;
use hellojohn_control::{ClientId, Slug};
use hellojohn_crypto::cookie_tokens::CookieTokens;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::accounts::user::{PasswordHash, User, UserId};
use hellojohn_domain::delivery::mail::MailKind;
use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_domain::login::provenance::VerifiedBy;
use hellojohn_domain::login::return_to::ReturnTo;
use hellojohn_domain::runtime::rng;
use hellojohn_store::RequestScope;
use serde_json::{Map, Value};

use super::RegistrationService;
use crate::access::{PresentedClient, check_password_api, is_in_sso_only_domain};
use crate::accounts::attributes::check_registered_attributes;
use crate::accounts::creation::{AccountOrigin, create_account};
use crate::accounts::default_groups::is_in_registration_domains;
use crate::accounts::fields::{FieldErrors, password_policy_of};
use crate::audit::{AccountAction, AccountEvent, AuditOutcome, Requester};
use crate::delivery::mail::Recipient;
use crate::hooks::{RegistrationAttempt, RegistrationVerdict};
use crate::login::constant_time::with_constant_time;
use crate::login::directory::is_of_directory;
use crate::login::sequence::{LoginOutcome, SecondFactorInput, VerifiedLogin, unless_hook_failed};
use crate::login::{MfaSetupRequired, parse_password};
use crate::protection::HumanProof;
use crate::request::limits::{LimitedAccount, LimitedAction};
use crate::request::login_target::{BrowserTarget, LoginTarget, RequestedTokens, TenantClient};
use crate::sessions::NewSession;
use crate::sessions::start::needs_no_consent_page;
use crate::{Code, Error, Result};

/// The request to register. It has no fields that only an administrator may set.
#[derive(Debug, Clone)]
pub struct Registration {
    /// The tenant.
    pub tenant: Slug,
    /// The client.
    pub client_id: ClientId,
    /// The address.
    pub email: String,
    /// The password as typed.
    pub password: SecretString,
    /// OpenID Connect Core §5.1.
    pub given_name: Option<String>,
    /// OpenID Connect Core §5.1.
    pub family_name: Option<String>,
    /// The declared attributes that the user has filled in.
    pub custom: Map<String, Value>,
    /// The session that starts with the account.
    pub first_session: FirstSession,
    /// What the bot protection checks.
    pub human: HumanProof,
}

/// The session that starts with a new account.
#[derive(Debug, Clone)]
pub enum FirstSession {
    /// Tokens, if `REGISTER_AUTO_LOGIN` is set. Holds the client in the `Authorization` header.
    Tokens(Option<PresentedClient>),
    /// A browser session.
    Browser {
        /// The page to show afterwards.
        return_to: Option<ReturnTo>,
        /// The browser's present sessions. The one in this tenant ends.
        sessions: CookieTokens,
    },
}

/// The result of a registration.
#[derive(Debug)]
pub enum RegistrationOutcome {
    /// An account was created.
    Made(Box<NewAccount>),
    /// The user learns the result by mail (`REGISTER_ENUMERATION_SAFE`).
    ReportedByMail,
}

/// A new account.
#[derive(Debug)]
pub struct NewAccount {
    /// The account.
    pub user: User,
    /// Its first session, if one was started.
    pub started: Option<NewSession>,
    /// The login that waits for a required second factor, in place of that session.
    pub mfa_setup: Option<MfaSetupRequired>,
}

impl RegistrationService {
    /// Registers an account.
    ///
    /// # Errors
    /// `tenant_not_found`, `client_not_found`, `tenant_suspended`, `client_disabled`, `provider_not_allowed`, `registration_closed`;
    /// `invalid_parameter` for a password over 1,024 bytes; `validation_failed` with all errors; `email_taken`, unless
    /// `REGISTER_ENUMERATION_SAFE` is set; `too_many_requests`; `busy`; `storage_unavailable`; `registration_refused`,
    /// `hook_failed`; `challenge_required`, `challenge_unavailable`.
    /// With `terms_required` the account is created, and its browser session waits.
    pub async fn register(&self, requester: &Requester, input: &Registration) -> Result<RegistrationOutcome> {
        let tenant_client = self.0.login.client_for_password_login(&input.tenant, &input.client_id)?;
        let tenant = &tenant_client.entry.tenant;
        if !tenant.settings.self_registration {
            return Err(Code::RegistrationClosed.into());
        }
        let password = parse_password(&input.password)?;
        let settings = &self.0.settings;
        let policy = password_policy_of(&settings.password_policy, tenant.settings.password_policy.as_ref());
        let mut findings = FieldErrors::default();
        let email = findings.email(&input.email);
        if email.as_ref().is_some_and(|email| !is_in_registration_domains(tenant, email)) {
            findings.add("email", "domain_not_allowed", "is not in a domain that can register".to_owned());
        }
        findings.new_password("password", &password, &input.email, tenant, &policy, settings);
        let given_name = findings.name("given_name", input.given_name.as_deref());
        let family_name = findings.name("family_name", input.family_name.as_deref());
        let custom = check_registered_attributes(tenant, &input.custom, &mut findings);
        findings.into_result()?;
        let email = email.ok_or_else(|| Error::internal("an invalid address was accepted"))?;
        // The account would stand in the way of the directory's user.
        if is_of_directory(tenant, &email) {
            return Err(Error::new(Code::RegistrationClosed)
                .detail("users with such an address log in with their company's password"));
        }

        if is_in_sso_only_domain(tenant, &email) {
            return Err(Error::new(Code::RegistrationClosed)
                .detail("users with such an email address log in at their company's identity provider"));
        }
        let client = Some(&*tenant_client.client);
        self.0.login.bots().check(tenant, client, ChallengeAction::Register, &input.human).await?;
        // Each registration costs a hash and reveals whether an address is taken.
        self.0.limits.count_action(LimitedAction::Register, requester.ip, None).await?;
        self.0.accounts.breaches.check(tenant, "password", &password).await?;
        if settings.enumeration_safe {
            // Each registration sends a mail to the owner of the address, like `forgot`. It counts for the address before the
            // account is looked up, so that the limit does not show whether it exists.
            let account = LimitedAccount::Email(&input.tenant, &email);
            self.0.limits.count_action(LimitedAction::Forgot, requester.ip, Some(account)).await?;
        }
        // After a failover, the logins that waited need the hashing threads.
        let hash = match RequestScope::earlier_password_hash(&input.password) {
            Some(hash) => hash,
            None => PasswordHash::new(self.0.hashes.hash(tenant.slug.as_str(), password).await?),
        };
        RequestScope::keep_password_hash(&input.password, &hash);
        let now = self.0.clock.now();
        let id = UserId(rng::uuid(self.0.rng.as_ref()));
        let new = User::new(id, email, Some(hash), now);
        let must_confirm_email = !tenant.settings.registration_domains.is_empty();
        let mut user = User { given_name, family_name, custom, must_confirm_email, ..new };
        // Also for a taken email address, so that neither the response nor its time reveals the account.
        let attempt = RegistrationAttempt::new(requester, "password", Some(&input.client_id), &user);
        let verdict = Box::pin(self.0.hooks.check_registration(tenant, attempt)).await?;

        if settings.enumeration_safe {
            let registered =
                self.register_without_revealing(requester, input, &tenant_client, verdict, &mut user);
            return with_constant_time(Box::pin(registered)).await;
        }
        let first = self.first_login_target(&tenant_client, &input.first_session);
        user.last_login_at = (first.is_some() && tenant.settings.terms.is_none()).then_some(now);
        let mut work = self.0.stores.begin(tenant).await?;
        let event = AccountEvent {
            requester,
            action: AccountAction::Register,
            outcome: AuditOutcome::Ok,
            tenant: &input.tenant,
            actor: Some(user.id),
            target: Some(user.id.0),
            client_id: Some(input.client_id.as_str()),
        };
        let (origin, groups) =
            ((AccountOrigin::Registration(verdict), VerifiedBy::User.at(now)), tenant.default_groups());
        if let Err(error) = create_account(&mut work, self.0.rng.as_ref(), origin, &groups, &mut user).await {
            work.rollback();
            let event = AccountEvent { actor: None, target: None, ..event };
            return self.0.stores.audit_refusal(&event, Err(error.into())).await;
        }
        let to = Recipient::of(Some(&user), &user.email, requester.language);
        let link = self.0.mails.link(tenant, confirmation_mail(&user), &to, Some(&input.client_id), now)?;
        let issued = work.mail_tokens().issue(&link.token, now).await?;
        let started = match self.0.login.optional_login(&mut work, first, &user, requester.ip, true).await? {
            Some(target) => {
                let login = VerifiedLogin {
                    target: &target,
                    user: &user,
                    first: &FirstFactor::Password,
                    provenance: user.password_provenance,
                    first_factor_at: None,
                    second: SecondFactorInput::SameRequest { proof: None, device: None },
                    preceding: Some(event),
                    event: AccountEvent { action: AccountAction::Login, target: None, ..event },
                };
                unless_hook_failed(self.0.login.complete_login(work, login).await)?
            }
            None => {
                self.0.stores.commit_with_audit(work, &[event]).await?;
                None
            }
        };
        if issued {
            self.0.mails.issued(tenant, &link);
        }
        let (started, mfa_setup) = match started {
            Some(LoginOutcome::MfaSetupRequired(setup)) => (None, Some(setup)),
            Some(outcome) => (Some(outcome.into_session().map_err(|refusal| refusal.error)?), None),
            None => (None, None),
        };
        if let (FirstSession::Browser { sessions, .. }, Some(NewSession::Browser(start))) =
            (&input.first_session, &started)
        {
            self.0.sessions.end_former_session(requester, sessions, start).await;
        }
        Ok(RegistrationOutcome::Made(Box::new(NewAccount { user, started, mfa_setup })))
    }

    /// The target of the first session, if one starts with the account.
    fn first_login_target(&self, tenant_client: &TenantClient, begins: &FirstSession) -> Option<LoginTarget> {
        match begins {
            FirstSession::Tokens(caller) => {
                let starts = self.0.settings.auto_login
                    && check_password_api(&tenant_client.client, caller.as_ref(), self.0.clock.now()).is_ok()
                    && needs_no_consent_page(tenant_client)
                    && !tenant_client.client.require_verified_email;
                starts
                    .then(|| LoginTarget::Tokens(tenant_client.clone(), RequestedTokens::OwnApi(None, None)))
            }
            FirstSession::Browser { return_to, .. } => Some(LoginTarget::Browser(BrowserTarget {
                entry: tenant_client.entry.clone(),
                client: Some(tenant_client.client.clone()),
                return_to: return_to.clone(),
            })),
        }
    }

    /// Registers without revealing whether the address was taken; the owner of the address learns it by mail. The same statements
    /// run in both cases, and both commits wait for the disk.
    async fn register_without_revealing(
        &self,
        requester: &Requester,
        input: &Registration,
        tenant_client: &TenantClient,
        verdict: RegistrationVerdict,
        new: &mut User,
    ) -> Result<RegistrationOutcome> {
        let (tenant, now) = (&tenant_client.entry.tenant, new.created_at);
        let mut work = self.0.stores.begin(tenant).await?;
        let (origin, groups) = (
            (AccountOrigin::EnumerationSafeRegistration(verdict), VerifiedBy::User.at(now)),
            tenant.default_groups(),
        );
        let made = create_account(&mut work, self.0.rng.as_ref(), origin, &groups, new).await?;
        let user = work.users().find_by_email(&new.email).await?;
        let kind = if made { confirmation_mail(new) } else { MailKind::Registered };
        let to = Recipient::of(user.as_ref(), &new.email, requester.language);
        let link = self.0.mails.link(tenant, kind, &to, Some(&input.client_id), now)?;
        let issued = work.mail_tokens().issue(&link.token, now).await?;
        let event = AccountEvent {
            requester,
            action: AccountAction::Register,
            outcome: if made { AuditOutcome::Ok } else { AuditOutcome::Refused(Code::EmailTaken.as_str()) },
            tenant: &input.tenant,
            actor: made.then_some(new.id),
            target: made.then_some(new.id.0),
            client_id: Some(input.client_id.as_str()),
        };
        self.0.stores.commit_with_audit(work, &[event]).await?;
        if issued {
            self.0.mails.issued(tenant, &link);
        }
        Ok(RegistrationOutcome::ReportedByMail)
    }
}

/// With a link, one click of the mailbox's owner would let in a stranger who chose the password.
fn confirmation_mail(user: &User) -> MailKind {
    if user.must_confirm_email { MailKind::VerifyCode } else { MailKind::Verify }
}
