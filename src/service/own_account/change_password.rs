//! Change one's own password.

use std::net::IpAddr;

use hellojohn_control::{ClientId, ScopeName};
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::accounts::user::{PasswordHash, User};
use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_domain::sessions::browser_session::BrowserSession;
use hellojohn_domain::sessions::refresh_token::{Authentication, FamilyGrant};
use hellojohn_store::UnitOfWork;

use super::OwnAccountService;
use crate::access::{
    AccessPoint, AccessRequest, AccountFacts, AllowedGrant, FactSource, Grant, GrantWidening,
    check_password_api,
};
use crate::accounts::PasswordUpdate;
use crate::audit::{AccountAction, AccountEvent, AuditOutcome, AuditedResult, Requester};
use crate::factors::both_factors::ShownBothFactors;
use crate::factors::{SecondFactorProof, events_with_factor};
use crate::login::{VerifiedPassword, parse_password};
use crate::request::limits::{LimitedAccount, LimitedAction};
use crate::request::login_target::{LoginTarget, RequestedTokens};
use crate::sessions::hook_values::uses_hook;
use crate::sessions::start::{NewTokenFamily, StartedSession, attach_provider_login};
use crate::sessions::{BrowserUser, NewBrowserSession, NewSession};
use crate::tokens::TokenSet;
use crate::tokens::authenticator::{TokenUser, token_user_of};
use crate::{Code, Error, Principal, Result};

/// Who changes the password, and in which session.
struct PasswordOwner<'a> {
    token_user: &'a TokenUser,
    goal: &'a LoginTarget,
    browser: Option<&'a BrowserSession>,
    /// The scope of their access token, which may be narrower than that of the session; empty at a browser.
    scope: Vec<ScopeName>,
}

/// The request to change a password.
#[derive(Debug, Clone)]
pub struct PasswordChange {
    /// The current password as typed.
    pub current: SecretString,
    /// The new password as typed.
    pub new: SecretString,
    /// The second factor, if the account has one and the session began without it.
    pub proof: Option<SecondFactorProof>,
}

impl OwnAccountService {
    /// Changes the password. Every session ends, including this one, and all devices lose their trust. The answer has a new session
    /// with the same scope and authentication, so that only the user who changed the password stays logged in.
    ///
    /// # Errors
    /// `mfa_required` when the account has a second factor and neither the session nor a proof shows it;
    /// `invalid_mfa_code`, and `invalid_credentials` when the current password is wrong, each counted as a failed login;
    /// `account_locked`;
    /// `validation_failed` with every rule that the new one breaks; `invalid_parameter` for a password over 1,024 bytes;
    /// what a login at the token's client would be refused with; `too_many_requests`; `invalid_token`; `busy`;
    /// `storage_unavailable`.
    pub async fn change_password(
        &self,
        requester: &Requester,
        principal: &Principal,
        change: &PasswordChange,
    ) -> Result<TokenSet> {
        let token_user = token_user_of(principal)?;
        let client_id = principal.client_id.as_deref().and_then(|id| ClientId::parse(id).ok());
        let goal = LoginTarget::Tokens(
            self.0.login.client_for_users(&token_user.tenant, &client_id.ok_or(Code::InvalidToken)?)?,
            RequestedTokens::OwnApi(None, None),
        );
        let scope = principal.scopes.iter().filter_map(|scope| ScopeName::parse(scope).ok()).collect();
        let owner = PasswordOwner { token_user: &token_user, goal: &goal, browser: None, scope };
        match self.change_password_with_audit(requester, &owner, change).await? {
            NewSession::Tokens(tokens) => Ok(tokens),
            NewSession::Browser(_) => Err(Error::internal("a login for tokens started a browser session")),
        }
    }

    /// Changes the password from a browser, which gets a new session.
    pub async fn change_password_in_browser(
        &self,
        requester: &Requester,
        browser_user: &BrowserUser,
        change: &PasswordChange,
    ) -> Result<NewBrowserSession> {
        let goal = LoginTarget::Browser(self.0.sessions.target_of_session(&browser_user.session)?);
        let owner = PasswordOwner {
            token_user: &token_user_of(&browser_user.principal())?,
            goal: &goal,
            browser: Some(&browser_user.session),
            scope: Vec::new(),
        };
        match self.change_password_with_audit(requester, &owner, change).await? {
            NewSession::Browser(start) => Ok(start),
            NewSession::Tokens(_) => Err(Error::internal("a browser login started a session with tokens")),
        }
    }

    async fn change_password_with_audit(
        &self,
        requester: &Requester,
        owner: &PasswordOwner<'_>,
        change: &PasswordChange,
    ) -> Result<NewSession> {
        let PasswordOwner { token_user, goal, .. } = owner;
        let event = AccountEvent {
            requester,
            action: AccountAction::ChangePassword,
            outcome: AuditOutcome::Ok,
            tenant: &token_user.tenant,
            actor: Some(token_user.user),
            target: Some(token_user.user.0),
            client_id: goal.client_id(),
        };
        let changed = self.check_and_change_password(&event, owner, change).await;
        self.0.login.audit_result(&event, changed).await
    }

    async fn check_and_change_password(
        &self,
        event: &AccountEvent<'_>,
        owner: &PasswordOwner<'_>,
        change: &PasswordChange,
    ) -> AuditedResult<NewSession> {
        let PasswordOwner { token_user, goal, .. } = owner;
        let tenant = &goal.entry().tenant;
        let (current, new) = (parse_password(&change.current)?, parse_password(&change.new)?);
        let same = current.expose() == new.expose();
        let verified = self.0.login.confirm_password(event, tenant, token_user.user, current).await?;
        let hash = self.0.login.hash_new_password(tenant, &verified.user, new, same).await?;
        let proof = change.proof.as_ref();
        let kept = Box::pin(self.store_changed_password(event, owner, &verified, proof, hash));
        match proof {
            Some(_) => {
                let account = LimitedAccount::User(&token_user.tenant, token_user.user);
                self.0
                    .login
                    .guess_within_limits(LimitedAction::MfaChallenge, event.requester, account, kept)
                    .await
            }
            None => kept.await,
        }
    }

    /// The grant and the kind of the session that replaces the owner's.
    async fn grant_after_change(
        &self,
        work: &mut UnitOfWork,
        PasswordOwner { token_user, goal, browser, scope }: &PasswordOwner<'_>,
        user: &User,
        shown: Authentication,
        ip: IpAddr,
    ) -> Result<(AllowedGrant, FamilyGrant)> {
        let (entry, client) = (goal.entry(), goal.client());
        // The password must open the account. The client need not allow password logins.
        self.0.access.check_account_method(work, &entry.tenant, user, &FirstFactor::Password).await??;
        let (point, parent, kind) = match browser {
            None => {
                let family =
                    work.refresh_tokens().find_family(token_user.session).await?.ok_or(Code::InvalidToken)?;
                (AccessPoint::AccountApi, Grant::of_family(&family, scope), family.grant)
            }
            Some(session) => (AccessPoint::AccountPages, Grant::of_browser(session), FamilyGrant::Login),
        };
        // New tokens are renewed only where the password alone would get them.
        let is_closed = browser.is_none()
            && client.is_some_and(|client| check_password_api(client, None, self.0.clock.now()).is_err());
        let end = if is_closed { parent.expires_at() } else { self.0.sessions.end_of_new_session(goal) };
        let (ip, former) = (Some(ip), Authentication { auth_time: parent.auth_time(), ..shown.clone() });
        let unrenewed = GrantWidening::PasswordShown(former, parent.expires_at(), parent.ip());
        let grant = parent.clone().widened(GrantWidening::PasswordShown(shown, end, ip));
        let request = AccessRequest { point, entry, client, user, grant, ip };
        let facts = AccountFacts::read_for(work, &request).await?;
        if let Ok(renewed) = self.0.access.check_without_log(request.clone(), &facts) {
            return Ok((renewed.grant, kind));
        }
        // Where a login from here would be refused, the session keeps its age and its IP address.
        let request = AccessRequest { grant: parent.widened(unrenewed), ..request };
        Ok((self.0.access.check(FactSource::Known(&facts), request).await??.grant, kind))
    }

    /// Locks the account before its sessions, so that a login at the same time is either ended here or sees the new password.
    async fn store_changed_password(
        &self,
        event: &AccountEvent<'_>,
        owner: &PasswordOwner<'_>,
        verified: &VerifiedPassword,
        proof: Option<&SecondFactorProof>,
        new: PasswordHash,
    ) -> AuditedResult<NewSession> {
        let PasswordOwner { token_user, goal, .. } = owner;
        let (work, mut user) =
            self.0.login.lock_verified_account(&goal.entry().tenant, verified, false).await?;
        let shown = self
            .0
            .factors
            .check_both_factors(work, &goal.entry().tenant, token_user, &user, proof, event)
            .await?;
        let ShownBothFactors { mut work, authentication: was, used } = shown;
        let (grant, kind) = self.grant_after_change(&mut work, owner, &user, was, event.requester.ip).await?;
        let (now, old) = (self.0.clock.now(), user.password_hash.as_ref());
        if !work.users().record_login(user.id, old, &FirstFactor::Password, now).await? {
            return Err(Error::internal("an account changed while it was locked").into());
        }
        // The provider's logout must reach the new session too.
        let (amr, end) = (grant.amr().to_vec(), grant.expires_at());
        if let Some(FirstFactor::Provider(name)) = FirstFactor::from_amr(&amr) {
            work.saml().detach(user.id, &name, token_user.session, now).await?;
        }
        let update = PasswordUpdate::ByUser(new, grant.provenance(), event.requester);
        self.0.accounts.set_password(&mut work, &goal.entry().tenant, &mut user, update).await?;
        let started = match goal {
            LoginTarget::Browser(_) => {
                self.0.sessions.start_session(&mut work, goal, &user, event.requester, grant, now).await?
            }
            LoginTarget::Tokens(place, _) => {
                // The new session takes them over, so that a dead hook cannot keep a user from changing the password.
                let hook_values = if uses_hook(&place.entry, &place.client, &grant) {
                    work.refresh_tokens().find_hook_values(token_user.session, grant.organization()).await?
                } else {
                    None
                };
                let user_agent = event.requester.user_agent.clone().filter(|_| kind == FamilyGrant::Login);
                let opening = NewTokenFamily {
                    grant,
                    user_agent,
                    kind,
                    browser_session: None,
                    target: Vec::new(),
                    nonce: None,
                    is_for_client: true,
                    hook_values,
                };
                let dpop = &event.requester.dpop;
                let (family, tokens) =
                    self.0.sessions.start_token_family(&mut work, place, &user, opening, dpop, now).await?;
                attach_provider_login(&mut work, &place.entry.tenant, (user.id, &amr), (family, end)).await?;
                StartedSession::Ready(NewSession::Tokens(tokens))
            }
        };
        self.0.stores.commit_with_audit(work, &events_with_factor(event, used)).await?;
        Ok(self.0.sessions.finish_session(event.requester, started).await?)
    }
}
