//! Who is logged in at the browser of an authorization request, and whether that login meets the request (OpenID
//! Connect Core §3.1.2.3).

use std::time::Duration;

use hellojohn_control::Timestamp;
use hellojohn_domain::authorization_code::AuthorizingSession;
use hellojohn_domain::user::UserId;

use super::OAuthService;
use super::authorization_request::{AuthorizationRequest, TwoFactors};
use super::authorize::AuthorizeInput;
use crate::authenticator::person_of;
use crate::login::{TenantClient, has_both_factors};
use crate::principal::Authorizer as _;
use crate::{Code, Result};

/// How far a provider's clock may be behind. The provider tells when the person was authenticated.
const SKEW: Duration = Duration::from_secs(60);

/// The login of a person at this browser.
pub(super) struct CurrentLogin {
    pub(super) user: UserId,
    pub(super) authorizer: AuthorizingSession,
    /// When the session began.
    began: Timestamp,
    /// When the person was authenticated. A provider may have done so before the session began.
    auth_time: Timestamp,
    pub(super) amr: Vec<String>,
}

impl OAuthService {
    /// The login in this tenant, if the client allows its way of logging in.
    pub(super) async fn current_login(
        &self,
        asked: &AuthorizeInput<'_>,
        tenant_client: &TenantClient,
    ) -> Result<Option<CurrentLogin>> {
        let tenant = &tenant_client.entry.tenant.slug;
        if let Some(bearer) = asked.bearer.as_ref().filter(|_| self.0.settings.allow_bearer_session) {
            let principal = match self.0.authenticator.authenticate(bearer.expose()).await {
                Ok(principal) => principal,
                Err(error) if error.code() == Code::InvalidToken => return Ok(None),
                Err(error) => return Err(error),
            };
            let person = person_of(&principal)?;
            // A token that an application got by a code must not get further codes.
            if person.tenant != *tenant || principal.delegated {
                return Ok(None);
            }
            let mut work = self.0.stores.begin(&tenant_client.entry.tenant).await?;
            let family = work.refresh_tokens().find_family(person.session).await?;
            work.commit().await?;
            let family = family.filter(|family| self.allows(tenant_client, &family.amr));
            return Ok(family.map(|family| CurrentLogin {
                user: person.user,
                authorizer: AuthorizingSession::Family(family.id),
                began: family.created_at,
                auth_time: family.auth_time,
                amr: family.amr,
            }));
        }
        let Some(token) = asked.sessions.of(tenant) else { return Ok(None) };
        let session = self.0.login_service.live_browser_session(token).await?;
        let session = session.filter(|session| self.allows(tenant_client, &session.amr));
        Ok(session.map(|session| CurrentLogin {
            user: session.user_id,
            authorizer: AuthorizingSession::Browser(session.id),
            began: session.created_at,
            auth_time: session.auth_time,
            amr: session.amr,
        }))
    }

    /// Whether the client allows a login by these methods.
    fn allows(&self, tenant_client: &TenantClient, amr: &[String]) -> bool {
        self.0
            .login_service
            .check_session_policy(&tenant_client.entry, Some(&tenant_client.client), amr, None)
            .is_ok()
    }
}

impl CurrentLogin {
    /// Whether the login is recent and strong enough for the request.
    pub(super) fn satisfies(
        &self,
        request: &AuthorizationRequest,
        begun: Option<Timestamp>,
        now: Timestamp,
    ) -> bool {
        let answered = self.began_after(begun);
        let shown = answered && begun.is_some_and(|begun| self.auth_time.plus(SKEW) >= begun);
        // After a login for this request, time spent on our pages does not count.
        let at = if answered { self.began } else { now };
        let age = at.secs().saturating_sub(self.auth_time.secs());
        let young = request.max_age.is_none_or(|most| age <= most || shown);
        let again = !request.prompt.login || shown;
        let new = !request.prompt.create || answered;
        // A person without a second factor was asked once and is let in.
        let strong = request.two_factors == TwoFactors::NotRequested || answered || self.has_two_factors();
        young && again && new && strong
    }

    /// Whether the person has logged in since the request began.
    pub(super) fn began_after(&self, begun: Option<Timestamp>) -> bool {
        begun.is_some_and(|begun| self.began >= begun)
    }

    /// Whether the login had two factors.
    pub(super) fn has_two_factors(&self) -> bool {
        has_both_factors(&self.amr)
    }
}
