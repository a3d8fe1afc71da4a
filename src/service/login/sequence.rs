//! The sequence of every login: first factor, account state, second factor, a demanded new password, terms, the set-up of a
//! required factor, session.
//!
//! The login methods differ in the first factor. They are `password`, `passkey`, `mail_code` and `directory` here, and those of
//! the folders `federation` and `registration`. Each verifies its factor, locks the account, and calls
//! [`LoginService::complete_login`]. If the second factor is missing, the login is stored as a pending login, and
//! `pending_login` calls the same function when the second factor arrives. `password::demanded` does so with the new password,
//! `terms` with the acceptance, and `factor_setup` with the new factor.

use std::net::IpAddr;

use hellojohn_control::Timestamp;
use hellojohn_control::documents::TenantTerms;
use hellojohn_crypto::opaque_token::OpaqueToken;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::accounts::user::User;
use hellojohn_domain::delivery::mail::MailKind;
use hellojohn_domain::factors::mfa::{AMR_MFA, RECENT_LOGIN};
use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_domain::login::provenance::Provenance;
use hellojohn_domain::oauth::consent::is_privileged_scope;
use hellojohn_domain::sessions::refresh_token::TokenHash;
use hellojohn_store::UnitOfWork;

use super::LoginService;
use super::factor_setup::{MfaSetupRequired, find_setup_methods, offered_setup_methods};
use super::terms::find_open_terms;
use crate::access::{
    AccessPoint, AccessRefusal, AccountFacts, AllowedGrant, BoundSource, FactSource, organization_choices,
};
use crate::audit::{AccountAction, AccountEvent, AuditedError, AuditedResult, report_login};
use crate::factors::{SecondFactorProof, VerifiedFactor, trusted_device};
use crate::login::pending_login::MfaRequired;
use crate::request::login_target::LoginTarget;
use crate::sessions::NewSession;
use crate::sessions::start::StartedSession;
use crate::{Code, Error};

/// The result of a login whose first factor was right.
#[derive(Debug)]
pub enum LoginOutcome {
    /// A session.
    Session(NewSession),
    /// The account has a second factor, which must be shown next.
    MfaRequired(MfaRequired),
    /// All factors were right. The login with this token waits for the user to accept these terms.
    TermsRequired(OpaqueToken, TenantTerms),
    /// The user must set up a second factor first. Only a login for tokens at a client with `factor_api` ends so.
    MfaSetupRequired(MfaSetupRequired),
}

impl LoginOutcome {
    /// The session of a login that has no second factor left to show. A further step is an error that has its token.
    pub(crate) fn into_session(self) -> AuditedResult<NewSession> {
        match self {
            Self::Session(session) => Ok(session),
            Self::TermsRequired(token, terms) => Err(AuditedError::after_audit(
                Error::terms_required(token, terms),
                Code::TermsRequired.as_str(),
            )),
            Self::MfaSetupRequired(setup) => {
                Err(AuditedError::after_audit(setup.into(), Code::MfaSetupRequired.as_str()))
            }
            Self::MfaRequired(_) => Err(Error::internal("a login asked for a second factor too late").into()),
        }
    }
}

/// The result of the login that follows a registration or a password reset. These have taken effect even if the hook for claims
/// fails, so the caller then responds without tokens.
pub(crate) fn unless_hook_failed(login: AuditedResult<LoginOutcome>) -> crate::Result<Option<LoginOutcome>> {
    match login {
        Err(refusal) if refusal.error.code() == Code::ClaimsUnavailable => Ok(None),
        other => other.map(Some).map_err(|refusal| refusal.error),
    }
}

/// A login whose first factor was verified.
#[derive(Clone, Copy)]
pub(crate) struct VerifiedLogin<'a> {
    pub(crate) target: &'a LoginTarget,
    /// The account. Its row must be locked.
    pub(crate) user: &'a User,
    pub(crate) first: &'a FirstFactor,
    /// That of the password, the passkey, the link or the code. The session gets it.
    pub(crate) provenance: Provenance,
    /// When the first factor was shown, if that was earlier: the user may have logged in at the provider long ago.
    pub(crate) first_factor_at: Option<Timestamp>,
    pub(crate) second: SecondFactorInput<'a>,
    /// An action that takes effect together with the login, such as the registration.
    pub(crate) preceding: Option<AccountEvent<'a>>,
    /// The audit event of the login.
    pub(crate) event: AccountEvent<'a>,
}

/// How the second factor of a login is shown.
#[derive(Clone, Copy)]
pub(crate) enum SecondFactorInput<'a> {
    /// Together with the first factor, or not yet.
    SameRequest {
        proof: Option<&'a SecondFactorProof>,
        /// The cookie of trusted devices.
        device: Option<&'a SecretString>,
    },
    /// For a pending login, which ends with it.
    Pending {
        token: &'a TokenHash,
        proof: &'a SecondFactorProof,
        /// The token of the device, if it is to be trusted from now on.
        trust: Option<&'a OpaqueToken>,
    },
    /// Before the login waited for a new password or the terms, or at a trusted identity provider. `None` if it needed none.
    Earlier(Option<VerifiedFactor>),
}

impl LoginService {
    /// The target of the login that follows a registration or a password reset. `None` if the user lacks a group, an
    /// organization, a second factor, a confirmation or accepted terms for its tokens, because that must not undo the
    /// new account or password. With `may_set_up`, a login that leads to the set-up of that factor takes place.
    pub(crate) async fn optional_login(
        &self,
        work: &mut UnitOfWork,
        target: Option<LoginTarget>,
        user: &User,
        ip: IpAddr,
        may_set_up: bool,
    ) -> crate::Result<Option<LoginTarget>> {
        let Some(wanted @ LoginTarget::Tokens(..)) = &target else { return Ok(target) };
        let request = self.0.sessions.login_request(
            wanted,
            user,
            (FirstFactor::Password.amr(&[]), user.password_provenance),
            None,
            ip,
        );
        let verdict = self.0.access.check(FactSource::Work(work), request).await?;
        let sets_up = may_set_up
            && verdict.as_ref().is_err_and(|refusal| !offered_setup_methods(wanted, *refusal).is_empty());
        let must_wait = matches!(
            verdict,
            Err(AccessRefusal::MfaRequired
                | AccessRefusal::PasskeyRequired
                | AccessRefusal::OutsideNetworks
                | AccessRefusal::OrganizationAccount
                | AccessRefusal::NotAllowed
                | AccessRefusal::NotMember
                | AccessRefusal::OrganizationNotChosen
                | AccessRefusal::OrganizationLoginOnly
                | AccessRefusal::RegistrationUnconfirmed)
        );
        let has_open_terms = find_open_terms(work, &wanted.entry().tenant, user.id).await?.is_some();
        Ok(target.filter(|_| (sets_up || !must_wait) && !has_open_terms))
    }

    /// Decides again, with all factors that the login has shown.
    async fn grant_of(
        &self,
        login: &VerifiedLogin<'_>,
        second: Option<VerifiedFactor>,
        facts: &AccountFacts,
        now: Timestamp,
    ) -> crate::Result<Result<AllowedGrant, AccessRefusal>> {
        let shown_at = login.first_factor_at.map_or(now, |earlier| earlier.min(now));
        let amr = login.first.amr(second.map_or_default(|factor| factor.amr));
        let ip = login.event.requester.ip;
        let mut request = self.0.sessions.login_request(
            login.target,
            login.user,
            (amr, login.provenance),
            Some(shown_at),
            ip,
        );
        // A browser session that lacks a required factor opens only the pages that set it up.
        if request.point == AccessPoint::BrowserLogin {
            request.point = AccessPoint::AccountPages;
        }
        let choices = organization_choices(&request, facts);
        let mut grant = match self.0.access.check(FactSource::Known(facts), request).await? {
            Err(AccessRefusal::OrganizationNotChosen) => return Err(Error::organization_required(choices)),
            Err(refusal) => return Ok(Err(refusal)),
            Ok(allowed) => allowed.grant,
        };
        // As at the authorization endpoint, an application gets these only from a recent login with all factors.
        let is_by_device =
            second.is_some_and(|factor| factor.action == Some(AccountAction::UseTrustedDevice));
        if grant.is_delegated() && (is_by_device || now.since(shown_at) > RECENT_LOGIN) {
            grant.keep_scopes(|scope| !is_privileged_scope(scope.as_str()));
        }
        Ok(Ok(grant))
    }

    /// Checks account state and second factor, then starts the session or stores a pending login. Commits `work`.
    ///
    /// A login that must replace its password ends with `password_change_required`, which has the token for that step.
    pub(crate) async fn complete_login(
        &self,
        work: UnitOfWork,
        login: VerifiedLogin<'_>,
    ) -> AuditedResult<LoginOutcome> {
        Box::pin(self.take_login_steps(work, login)).await
    }

    async fn take_login_steps(
        &self,
        mut work: UnitOfWork,
        mut login: VerifiedLogin<'_>,
    ) -> AuditedResult<LoginOutcome> {
        let VerifiedLogin { target, user, first, second, preceding, event, .. } = login;
        let tenant = &target.entry().tenant;
        let event_of = |action| AccountEvent { action, ..event };

        // The organization may have been disabled while the login waited for its second factor.
        if let Some(source) = BoundSource::of_login(tenant, first) {
            Box::pin(source.keep_open(&mut work)).await?;
        }

        // Account state.
        let shown: &[&str] =
            if let SecondFactorInput::Earlier(Some(factor)) = second { factor.amr } else { &[] };
        let request = self.0.sessions.login_request(
            target,
            user,
            (first.amr(shown), login.provenance),
            None,
            event.requester.ip,
        );
        let facts = AccountFacts::read_for(&mut work, &request).await?;
        let demanded = match self.0.access.check(FactSource::Known(&facts), request).await? {
            // Only a user who has shown every factor learns the names of the organizations.
            Ok(_) | Err(AccessRefusal::OrganizationNotChosen) => None,
            Err(refusal) if refusal.needs_factor() => Some(refusal),
            Err(
                refusal @ (AccessRefusal::OrganizationAccount
                | AccessRefusal::NotAllowed
                | AccessRefusal::ApiNotAllowed
                | AccessRefusal::NotMember),
            ) => {
                // What a directory has said stays: a lost group ends older tokens, and a new account can be given a group.
                self.0.stores.commit_with_audit(work, preceding.as_slice()).await?;
                return Err(refusal.into());
            }
            Err(refusal) => return Err(refusal.into()),
        };

        // Second factor.
        let (mut account, has_factor, devices) = self.0.factors.at_login(&mut work, tenant, user).await?;
        let methods =
            if first.is_two_factors() || !has_factor { Vec::new() } else { account.methods().await? };
        // A browser gets its session, in which the user can set one up. No application accepts it before.
        if let Some(refusal) =
            demanded.filter(|_| methods.is_empty() && matches!(target, LoginTarget::Tokens(..)))
            && offered_setup_methods(target, refusal).is_empty()
        {
            return Err(refusal.into());
        }
        if let SecondFactorInput::Pending { token, .. } = second {
            account.pending = Some(token);
        }
        account.awaits_mailed_code = login.needs_mailed_code(&methods);
        // The token endpoint has no second step, so nothing is mailed or stored for one.
        if target.is_password_grant() && (account.awaits_mailed_code || !methods.is_empty()) {
            return Err(Code::MfaRequired.into());
        }
        let needs_new_password = user.must_change_password && *first == FirstFactor::Password;
        if needs_new_password && target.is_password_grant() {
            let detail = "the user must first choose a new password on the login page";
            return Err(Error::new(Code::PasswordChangeRequired).detail(detail).into());
        }
        let verified_factor = match second {
            SecondFactorInput::Earlier(factor) => factor,
            SecondFactorInput::SameRequest { .. } if account.awaits_mailed_code => {
                return Ok(Box::pin(self.ask_for_mailed_code(work, &login)).await?);
            }
            SecondFactorInput::SameRequest { .. } if methods.is_empty() => None,
            SecondFactorInput::Pending { .. } if methods.is_empty() && !account.awaits_mailed_code => {
                return Err(AuditedError::new(Code::InvalidMfaToken, "factor_gone"));
            }
            SecondFactorInput::SameRequest { proof: None, device } => {
                // As on the account pages, a trusted device is not enough to change the password.
                let device = device.filter(|_| demanded.is_none() && !needs_new_password);
                let trusted = trusted_device::find(&mut account, device).await?;
                if trusted.is_none() {
                    let events: Vec<_> =
                        preceding.into_iter().chain([event_of(AccountAction::MfaRequired)]).collect();
                    let pending = self.store_pending_login(work, &login, methods, &events).await?;
                    return Ok(LoginOutcome::MfaRequired(pending));
                }
                trusted
            }
            SecondFactorInput::SameRequest { proof: Some(proof), .. }
            | SecondFactorInput::Pending { proof, .. } => match account.verify(proof).await? {
                Ok(verified) => Some(verified),
                Err(why) => {
                    let mut refused = event;
                    if let SecondFactorInput::Pending { token, .. } = second {
                        work.pending_logins().count_wrong(token).await?;
                        refused = event_of(AccountAction::MfaChallenge);
                    }
                    return Err(self.0.factors.count_wrong_factor(work, user.id, &refused, why).await);
                }
            },
        };
        let notice = match verified_factor.and_then(|factor| factor.action) {
            Some(AccountAction::UseRecoveryCode) => Some(MailKind::RecoveryCodeUsed),
            Some(AccountAction::UseRecoveryLink) => Some(MailKind::RecoveryLinkUsed),
            _ => None,
        };
        if let Some(kind) = notice {
            self.0.accounts.notify(&mut work, tenant, user, kind, Some(event.requester)).await?;
        }

        // A confined second factor.
        if let Some(factor) = verified_factor
            && has_factor
            && tenant.settings.organizations.is_some()
            && !login.provenance.is_confined()
        {
            let factors = work.users().factor_provenances(user.id).await?;
            login.provenance = factors.confinement_of(factor.amr).unwrap_or(login.provenance);
        }

        // New password.
        if needs_new_password {
            let token = Box::pin(self.ask_for_new_password(work, &login, verified_factor)).await?;
            let error = Error::password_change_required(token);
            return Err(AuditedError::after_audit(error, Code::PasswordChangeRequired.as_str()));
        }

        // Terms. A user whom the decision refuses is not asked, unless a new factor will cure that.
        let now = self.0.clock.now();
        let decided = match self.grant_of(&login, verified_factor, &facts, now).await? {
            Ok(grant) => Ok(grant),
            Err(refusal) => {
                let amr = first.amr(verified_factor.map_or_default(|factor| factor.amr));
                Err(Box::pin(find_setup_methods(&mut work, target, (user, &amr), refusal)).await?)
            }
        };
        if let Some(terms) = find_open_terms(&mut work, tenant, user.id).await? {
            let token = Box::pin(self.ask_for_terms(work, &login, verified_factor)).await?;
            return Ok(LoginOutcome::TermsRequired(token, terms.clone()));
        }

        // A required factor. It comes last, so that its recovery codes arrive with the tokens.
        let grant = match decided {
            Ok(grant) => grant,
            Err(methods) => {
                return Box::pin(self.ask_for_setup(work, &login, verified_factor, methods)).await;
            }
        };

        // Session.
        work.users().record_login_of_locked(user, first, now)?;
        work.sources().note_login(tenant, user.id, first, now).await?;
        let is_new_device =
            self.remember_device(&mut work, tenant, (user, &devices), event.requester, now).await?;
        let used_factor = matches!(first, FirstFactor::Passkey)
            || verified_factor.is_some_and(|factor| {
                factor.amr.contains(&AMR_MFA) && factor.action != Some(AccountAction::UseTrustedDevice)
            });
        report_login(&mut work, &event, used_factor.then_some(grant.amr()), is_new_device);
        let mut session =
            self.0.sessions.start_session(&mut work, target, user, event.requester, grant, now).await?;
        if let StartedSession::Ready(NewSession::Browser(start)) = &mut session {
            start.keep_facts(facts);
        }
        let factor_event = verified_factor.and_then(|verified_factor| verified_factor.action).map(event_of);
        let events: Vec<_> = match second {
            SecondFactorInput::SameRequest { .. } | SecondFactorInput::Earlier(_) => {
                preceding.into_iter().chain([event]).chain(factor_event).collect()
            }
            SecondFactorInput::Pending { token, trust, .. } => {
                if !work.pending_logins().use_up(token).await? {
                    return Err(AuditedError::new(Code::InvalidMfaToken, "used_meanwhile"));
                }
                if let Some(device) = trust {
                    trusted_device::trust(&mut work, device, user.id, now).await?;
                }
                let trust_event = trust.map(|_| event_of(AccountAction::TrustDevice));
                let challenge = event_of(AccountAction::MfaChallenge);
                [challenge].into_iter().chain(factor_event).chain(trust_event).chain([event]).collect()
            }
        };
        self.0.stores.commit_with_audit(work, &events).await?;
        Ok(LoginOutcome::Session(self.0.sessions.finish_session(event.requester, session).await?))
    }
}
