//! The code of an impersonation. It shows no page, because each of them would act for the user: what is missing is an error.

use hellojohn_crypto::opaque_token::{OpaqueToken, TokenKind};
use hellojohn_domain::oauth::authorization_code::AuthorizationCode;
use hellojohn_domain::sessions::impersonation::IMPERSONATION_LIFE;
use hellojohn_domain::sessions::refresh_token::TokenHash;

use super::code::CodeRequest;
use super::current_login::CurrentLogin;
use super::organization_wish::OrganizationWish;
use super::request::AuthorizationRequest;
use super::{AuthorizeInput, CheckedClient};
use crate::access::{AccessRefusal, AccessRequest, FactSource, longest_login_age};
use crate::audit::AccountAction;
use crate::oauth::grants::device::device_user_code;
use crate::oauth::{AuthorizeOutcome, OAuthService};
use crate::request::login_target::TenantClient;
use crate::sessions::impersonation::impersonation_event;
use crate::{Code, Error, Result};

impl OAuthService {
    /// `None` if the request is not for the impersonation of this cookie, or that is over. The browser's own session counts then.
    pub(super) async fn issue_impersonated_code(
        &self,
        input: &AuthorizeInput<'_>,
        checked: &CheckedClient,
        request: &AuthorizationRequest,
        cookie: &OpaqueToken,
    ) -> Result<Option<AuthorizeOutcome>> {
        let TenantClient { entry, client, .. } = &checked.tenant_client;
        // A device and a trial in the console have no registered redirect URI, and are not the application.
        if !client.allows_redirect_uri(&checked.redirect_uri) || device_user_code(input.params).is_some() {
            return Ok(None);
        }
        let found = self.0.sessions.find_impersonation((entry, client), cookie).await?;
        let found = found.filter(|(_, _, user)| request.expected_user.is_none_or(|meant| meant == user.id));
        let Some((record, session, user)) = found else { return Ok(None) };
        let (login, now) = (CurrentLogin::of_browser(&entry.tenant, &session, user), self.0.clock.now());
        let case = CodeRequest { input, checked, request, login: &login, begun: None, now };
        let event = impersonation_event(
            input.requester,
            AccountAction::UseImpersonation,
            &entry.tenant.slug,
            &record,
        );
        let wish = OrganizationWish::new(input.params, request, &checked.tenant_client, &login);
        self.0.stores.audit_refusal(&event, check_login_age(&case)).await?;

        let mut work = self.0.stores.begin(&entry.tenant).await?;
        let user = work.users().find_for_update(login.user).await?.ok_or(Code::LoginRequired)?;
        let access = AccessRequest { user: &user, ..case.access_request(&wish) };
        let mut grant = match self.0.access.check(FactSource::Work(&mut work), access).await? {
            Ok(allowed) => allowed.grant,
            Err(refusal) => {
                work.rollback();
                self.0.stores.record_access_refusal(&event, refusal).await;
                return Err(refuse(refusal));
            }
        };
        self.0.sessions.keep_consented_scopes(&mut work, client, &user, &mut grant).await?;
        let code = OpaqueToken::generate_of(TokenKind::Code, self.0.rng.as_ref(), &entry.tenant.slug);
        let row = AuthorizationCode {
            scope: grant.scope().to_vec(),
            organization: grant.organization(),
            ..case.code_row()
        };
        self.commit_code(work, &case, (&TokenHash(code.hash()), &row), event).await?;
        self.remember_organization(&checked.tenant_client, &wish, row.organization).await?;
        Ok(Some(AuthorizeOutcome::Granted(checked.respond(vec![("code", code.expose().to_owned())]))))
    }
}

/// An application asks for a new login before a step that only the user may take, so an impersonation cannot give one.
fn check_login_age(case: &CodeRequest<'_>) -> Result<()> {
    let CodeRequest { input, checked, request, login, now, .. } = *case;
    // The request's own limit includes that of privileged scopes, which an impersonation does not get.
    let requested = input.params.get("max_age").and_then(|text| text.parse().ok());
    let is_step_up = requested.is_some_and(|most| most < IMPERSONATION_LIFE.as_secs());
    let max_age = longest_login_age(Some(&checked.tenant_client.client), requested, false);
    let is_too_old = max_age.is_some_and(|most| now.since(login.grant.auth_time()).as_secs() > most);
    if request.prompt.login || request.prompt.create || is_step_up || is_too_old {
        return Err(Error::new(Code::LoginRequired)
            .detail("this browser impersonates a user, and the application asks for a new login: end the impersonation first"));
    }
    Ok(())
}

fn refuse(refusal: AccessRefusal) -> Error {
    Error::new(Code::ImpersonationRefused)
        .detail(format!("the impersonation is refused: {}", refusal.explanation()))
}
