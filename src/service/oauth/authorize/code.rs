//! The end of an authorization request whose user is logged in: a code, or the page that the user must see first.

use hellojohn_control::Timestamp;
use hellojohn_crypto::opaque_token::{OpaqueToken, TokenKind};
use hellojohn_domain::oauth::authorization_code::{AuthorizationCode, CODE_TTL};
use hellojohn_domain::sessions::refresh_token::TokenHash;
use hellojohn_store::UnitOfWork;

use super::current_login::CurrentLogin;
use super::organization_wish::OrganizationWish;
use super::request::AuthorizationRequest;
use super::{AuthorizeInput, CheckedClient, ConsentButton};
use crate::access::{AccessPoint, AccessRefusal, AccessRequest, AccessVerdict, AccountFacts, FactSource};
use crate::audit::{AccountAction, AccountEvent, AuditOutcome};
use crate::oauth::grants::device::{allow_device, deny_device, device_user_code};
use crate::oauth::{AuthorizeOutcome, LoginPrompt, OAuthService};
use crate::organizations::prompt::OrganizationPrompt;
use crate::request::login_target::{TenantClient, client_ref};
use crate::{Code, Result};

/// A checked authorization request, with a login that meets it.
pub(super) struct CodeRequest<'a> {
    pub(super) input: &'a AuthorizeInput<'a>,
    pub(super) checked: &'a CheckedClient,
    pub(super) request: &'a AuthorizationRequest,
    pub(super) login: &'a CurrentLogin,
    /// When the request began, if it comes back from one of our pages.
    pub(super) begun: Option<Timestamp>,
    pub(super) now: Timestamp,
}

impl CodeRequest<'_> {
    /// Whether the user has logged in for this request.
    pub(super) fn has_new_login(&self) -> bool {
        self.login.began_after(self.begun)
    }

    /// The code that a device shows, if this request is to authorize a device.
    pub(super) fn device_user_code(&self) -> Option<&str> {
        device_user_code(self.input.params)
    }

    pub(super) fn audit_event(&self) -> AccountEvent<'_> {
        let TenantClient { entry, client, .. } = &self.checked.tenant_client;
        AccountEvent {
            requester: self.input.requester,
            action: AccountAction::Authorize,
            outcome: AuditOutcome::Ok,
            tenant: &entry.tenant.slug,
            actor: Some(self.login.user),
            target: Some(self.login.user.0),
            client_id: Some(client.client_id.as_str()),
        }
    }

    pub(super) fn access_request(&self, wish: &OrganizationWish) -> AccessRequest<'_> {
        let TenantClient { entry, client, .. } = &self.checked.tenant_client;
        let grant = wish.apply_to(self.login.grant.clone());
        AccessRequest {
            point: AccessPoint::Authorize,
            entry,
            client: Some(client),
            user: &self.login.account,
            grant: grant.granting(&self.request.scope, &self.request.resources).delegated(),
            ip: Some(self.input.requester.ip),
        }
    }

    /// The row of the code. The access decision adds the organization.
    pub(super) fn code_row(&self) -> AuthorizationCode {
        let Self { checked, request, login, now, .. } = *self;
        AuthorizationCode {
            user_id: login.user,
            authorizer: login.authorizer,
            client: client_ref(&checked.tenant_client.client),
            redirect_uri: checked.redirect_uri.clone(),
            redirect_uri_sent: checked.redirect_uri_sent,
            scope: request.scope.clone(),
            resources: request.resources.clone(),
            nonce: request.nonce.clone(),
            challenge: request.challenge,
            dpop_jkt: request.dpop_jkt.clone(),
            ip: Some(self.input.requester.ip),
            organization: None,
            created_at: now,
            expires_at: now.plus(CODE_TTL),
        }
    }

    /// Whether the request shows a page, answers one, or writes more than the code.
    fn needs_transaction(&self, wish: &OrganizationWish) -> bool {
        self.input.consent_answer.is_some()
            || self.request.prompt.consent
            || wish.awaits_choice
            || self.checked.tenant_client.client.is_agent()
            || self.login.lacks_mfa
            || self.device_user_code().is_some()
            || self.checked.pushed.is_some()
    }
}

impl OAuthService {
    /// Issues a code if the user has access and has consented to the scopes. Otherwise names the page that comes first.
    pub(super) async fn issue_code(&self, case: &CodeRequest<'_>) -> Result<AuthorizeOutcome> {
        let tenant_client = &case.checked.tenant_client;
        let code =
            OpaqueToken::generate_of(TokenKind::Code, self.0.rng.as_ref(), &tenant_client.entry.tenant.slug);
        let (hash, mut row) = (TokenHash(code.hash()), case.code_row());
        let wish = OrganizationWish::new(case.input.params, case.request, tenant_client, case.login);
        let (access, roles) = (case.access_request(&wish), case.login.roles.as_ref());
        let is_stored = !case.needs_transaction(&wish)
            && self.store_consented_code(&access, roles, &hash, &mut row, &case.audit_event()).await?;
        if !is_stored
            && let Some(outcome) = self.store_code_under_lock(case, &wish, access, &hash, &mut row).await?
        {
            return Ok(outcome);
        }
        self.remember_organization(tenant_client, &wish, row.organization).await?;
        Ok(AuthorizeOutcome::Granted(case.checked.respond(vec![("code", code.expose().to_owned())])))
    }

    /// Decides under the lock of the account, and stores the code. Returns the outcome if the browser gets no code.
    async fn store_code_under_lock(
        &self,
        case: &CodeRequest<'_>,
        wish: &OrganizationWish,
        access: AccessRequest<'_>,
        hash: &TokenHash,
        row: &mut AuthorizationCode,
    ) -> Result<Option<AuthorizeOutcome>> {
        Box::pin(async move {
            let TenantClient { entry, client, .. } = &case.checked.tenant_client;
            let mut work = self.0.stores.begin(&entry.tenant).await?;
            work.read_roles_with_lock(client.access.is_some());
            let user = work.users().find_for_update(case.login.user).await?.ok_or(Code::LoginRequired)?;
            if case.input.consent_answer == Some(ConsentButton::Deny) {
                self.record_denial(work, case).await?;
                return Err(Code::AccessDenied.into());
            }

            let access = AccessRequest { user: &user, ..access };
            let facts = AccountFacts::read_for(&mut work, &access).await?;
            if wish.awaits_choice
                && let Some(page) = self.selection_page(case, &access, &facts)?
            {
                work.rollback();
                return Ok(Some(page));
            }
            let verdict = self.check_access(&access, &facts).await?;
            row.organization = verdict.as_ref().ok().and_then(|allowed| allowed.grant.organization());
            // A login that lacks MFA was not compared with the request's `acr`, and the user may have lost the role since.
            if let Some(refusal) =
                verdict.err().or(case.login.lacks_mfa.then_some(AccessRefusal::MfaRequired))
            {
                work.rollback();
                return self.answer_refusal(case, refusal, &access, &facts).await.map(Some);
            }

            let consent = self.read_consent(&mut work, case, row.organization).await?;
            if consent.must_ask {
                work.rollback();
                return self.ask_for_consent(case, &user, &facts, row.organization).map(Some);
            }
            consent.record(&mut work, case, row.organization).await?;
            self.commit_code(work, case, (hash, row), case.audit_event()).await
        })
        .await
    }

    async fn record_denial(&self, mut work: UnitOfWork, case: &CodeRequest<'_>) -> Result<()> {
        if let Some(user_code) = case.device_user_code() {
            deny_device(&mut work, user_code).await?;
        }
        let event = AccountEvent { outcome: AuditOutcome::Refused("denied"), ..case.audit_event() };
        self.0.stores.commit_with_audit(work, &[event]).await
    }

    /// The page for `prompt=select_account`. `None` if nothing is left to select.
    fn selection_page(
        &self,
        case: &CodeRequest<'_>,
        access: &AccessRequest<'_>,
        facts: &AccountFacts,
    ) -> Result<Option<AuthorizeOutcome>> {
        let organizations =
            OrganizationPrompt::new(access, &case.checked.tenant_client.client.client_id, facts);
        let prompt = self.prompt_leading_back(case)?;
        Ok(if organizations.choices.is_empty() {
            // Without an organization, only the account is left to select.
            (!case.has_new_login()).then_some(AuthorizeOutcome::LogIn(prompt))
        } else {
            Some(AuthorizeOutcome::ChooseOrganization(prompt, Box::new(organizations)))
        })
    }

    async fn check_access(&self, access: &AccessRequest<'_>, facts: &AccountFacts) -> Result<AccessVerdict> {
        let verdict = self.0.access.check(FactSource::Known(facts), access.clone()).await?;
        if !matches!(verdict, Err(AccessRefusal::OutsideNetworks)) {
            return Ok(verdict);
        }
        // No page cures this refusal, so an earlier choice would keep the user out of their other organizations.
        let unchosen = AccessRequest { grant: access.grant.clone().preferring(None), ..access.clone() };
        Ok(self.0.access.check_without_log(unchosen, facts))
    }

    /// A device gets the grant in place of the browser, so its outcome is returned.
    pub(super) async fn commit_code(
        &self,
        mut work: UnitOfWork,
        case: &CodeRequest<'_>,
        (hash, row): (&TokenHash, &AuthorizationCode),
        event: AccountEvent<'_>,
    ) -> Result<Option<AuthorizeOutcome>> {
        let outcome = if let Some(user_code) = case.device_user_code() {
            allow_device(&mut work, user_code, row.clone()).await?;
            Some(AuthorizeOutcome::Granted(case.checked.respond(Vec::new())))
        } else {
            if let Some(pushed) = case.checked.pushed {
                pushed.spend(&mut work, case.login.authorizer, case.now).await?;
            }
            work.authorization_codes().insert(hash, row).await?;
            None
        };
        self.0.stores.commit_with_audit(work, &[event]).await?;
        Ok(outcome)
    }

    /// The parameters of a page that leads back to this request.
    pub(super) fn prompt_leading_back(&self, case: &CodeRequest<'_>) -> Result<LoginPrompt> {
        self.login_prompt(case.input, case.checked, case.request, case.begun.unwrap_or(case.now))
    }
}
