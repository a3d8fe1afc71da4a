//! Who is logged in at the browser of an authorization request, and whether that login meets the request (OpenID
//! Connect Core §3.1.2.3).

use std::collections::BTreeMap;
use std::time::Duration;

use hellojohn_control::Timestamp;
use hellojohn_control::documents::Tenant;
use hellojohn_crypto::cookie_tokens::CookieTokens;
use hellojohn_domain::accounts::user::{User, UserId};
use hellojohn_domain::login::provider_mfa::has_trusted_mfa;
use hellojohn_domain::login::return_to::ReturnTo;
use hellojohn_domain::oauth::authorization_code::AuthorizingSession;
use hellojohn_domain::organizations::OrganizationId;
use hellojohn_domain::sessions::browser_session::BrowserSession;
use hellojohn_domain::sessions::refresh_token::TokenFamily;
use hellojohn_store::pg::sessions::browser_sessions::UnlockedRoles;
use uuid::Uuid;

use super::AuthorizeInput;
use super::request::{AuthorizationRequest, TwoFactors};
use crate::access::{AccessPoint, AccessRequest, FactSource, Grant, may_depend_on_roles};
use crate::audit::Requester;
use crate::factors::both_factors::has_both_factors;
use crate::oauth::OAuthService;
use crate::request::login_target::TenantClient;
use crate::sessions::BrowserUser;
use crate::tokens::authenticator::{TokenOwner, token_user_of};
use crate::{Code, Result};

/// How far a provider's clock may be behind. The provider tells when the user was authenticated.
const SKEW: Duration = Duration::from_secs(60);

/// The login of a user at this browser.
pub(super) struct CurrentLogin {
    pub(super) user: UserId,
    /// The account, read without a lock.
    pub(super) account: Box<User>,
    /// Its roles, if the decision may need them and the login is a browser session.
    pub(super) roles: Option<UnlockedRoles>,
    pub(super) authorizer: AuthorizingSession,
    /// As in [`BrowserSession`].
    pub(super) chosen_organizations: BTreeMap<Uuid, OrganizationId>,
    /// When the session began.
    began: Timestamp,
    /// A provider may have authenticated the user before the session began.
    pub(super) grant: Grant,
    /// Whether the user needs a second factor that the login lacks. The decision about the code then asks for it.
    pub(super) lacks_mfa: bool,
    /// Whether an identity provider's MFA stands in for a second factor.
    pub(super) has_provider_mfa: bool,
    /// Whether the account is known to have no second factor, so that another login would be no stronger.
    has_no_factor: bool,
}

impl OAuthService {
    /// The login in this tenant, if it could have been made at this client. The user can still add a second factor. The decision
    /// about the code follows when the account is locked.
    pub(super) async fn current_login(
        &self,
        asked: &AuthorizeInput<'_>,
        TenantClient { entry, client, .. }: &TenantClient,
    ) -> Result<Option<CurrentLogin>> {
        let with_roles = may_depend_on_roles(AccessPoint::Authorize, entry, Some(client), &[]);
        let found = match asked.bearer.as_ref().filter(|_| self.0.settings.allow_bearer_session) {
            Some(bearer) => self.login_of_token(asked.requester, &entry.tenant, bearer.expose()).await?,
            None => self.login_of_cookie(asked.requester, &entry.tenant, asked.sessions, with_roles).await?,
        };
        let Some(login) = found else { return Ok(None) };
        let request = AccessRequest {
            point: AccessPoint::BrowserLogin,
            entry,
            client: Some(client),
            user: &login.account,
            grant: login.grant.clone(),
            ip: Some(asked.requester.ip),
        };
        Ok(match self.0.access.check(FactSource::Stores(&self.0.stores), request).await? {
            Ok(_) => Some(login),
            Err(refusal) if refusal.needs_factor() => Some(CurrentLogin { lacks_mfa: true, ..login }),
            Err(_) => None,
        })
    }

    /// The URL that repeats a request which waits at the login page, if the browser's session meets it by now. The request
    /// then begins anew. So whatever else the session lacks leads to the login page, and that offers the session no more.
    ///
    /// # Errors
    /// Those of an invalid request; `storage_unavailable`.
    pub async fn resume_with_session(&self, asked: &AuthorizeInput<'_>) -> Result<Option<ReturnTo>> {
        let tenant_client = self.find_enabled_client(asked.path.clone(), asked.params)?;
        let Some(login) = self.current_login(asked, &tenant_client).await? else { return Ok(None) };
        let (request, now) = (AuthorizationRequest::parse(asked.params, &tenant_client)?, self.0.clock.now());
        // The request has seen a session that is older than itself, and has asked for a login all the same.
        let was_refused = self.began_at(asked, &tenant_client, now).is_some_and(|begun| login.began < begun);
        let is_expected = request.expected_user.is_none_or(|meant| meant == login.user);
        let suffices = !was_refused && is_expected && login.satisfies(&request, None, now);
        suffices.then(|| self.return_to(asked, &tenant_client, now)).transpose()
    }

    /// For a request that wants two factors. A user without a second one passes, or sets one up if it is required.
    pub(super) async fn plan_step_up(
        &self,
        tenant: &Tenant,
        login: &mut CurrentLogin,
        two_factors: TwoFactors,
    ) -> Result<()> {
        if login.has_two_factors() {
            return Ok(());
        }
        let factors = self.0.login_service.second_factors();
        login.has_no_factor = !factors.has_unshown_factor(tenant, &login.account, login.grant.amr()).await?;
        login.lacks_mfa |= login.has_no_factor && two_factors == TwoFactors::Required;
        Ok(())
    }

    async fn login_of_token(
        &self,
        requester: &Requester,
        tenant: &Tenant,
        bearer: &str,
    ) -> Result<Option<CurrentLogin>> {
        let presenter = requester.presenter();
        let TokenOwner { principal, user, .. } =
            match self.0.authenticator.find_owner(bearer, AccessPoint::AccountApi, &presenter).await {
                Err(error) if error.code() == Code::InvalidToken => return Ok(None),
                owner => owner?,
            };
        let token_user = token_user_of(&principal)?;
        // A token that an application got by a code must not get further codes.
        if token_user.tenant != tenant.slug || principal.delegated {
            return Ok(None);
        }
        let family =
            self.0.stores.read(tenant).await?.refresh_tokens().find_family(token_user.session).await?;
        Ok(family.map(|family| {
            let TokenFamily { id, created_at: began, .. } = family;
            let authorizer = AuthorizingSession::Family(id);
            CurrentLogin {
                user: user.id,
                account: Box::new(user),
                roles: None,
                authorizer,
                chosen_organizations: BTreeMap::new(),
                began,
                has_provider_mfa: has_trusted_mfa(tenant, &family.amr),
                grant: Grant::of_family(&family, &[]),
                lacks_mfa: false,
                has_no_factor: false,
            }
        }))
    }

    async fn login_of_cookie(
        &self,
        requester: &Requester,
        tenant: &Tenant,
        cookie: &CookieTokens,
        with_roles: bool,
    ) -> Result<Option<CurrentLogin>> {
        let Some(token) = cookie.of(&tenant.slug) else { return Ok(None) };
        let found = self.0.sessions.browser_user_and_roles(token, requester.ip, with_roles).await?;
        Ok(found.map(|(BrowserUser { session, user, .. }, roles)| CurrentLogin {
            roles,
            ..CurrentLogin::of_browser(tenant, &session, user)
        }))
    }
}

impl CurrentLogin {
    pub(super) fn of_browser(tenant: &Tenant, session: &BrowserSession, user: User) -> Self {
        Self {
            user: user.id,
            account: Box::new(user),
            roles: None,
            authorizer: AuthorizingSession::Browser(session.id),
            chosen_organizations: session.chosen_organizations.clone(),
            began: session.created_at,
            has_provider_mfa: has_trusted_mfa(tenant, &session.amr),
            grant: Grant::of_browser(session),
            lacks_mfa: false,
            has_no_factor: false,
        }
    }

    /// Whether the login is recent and strong enough for the request.
    pub(super) fn satisfies(
        &self,
        request: &AuthorizationRequest,
        begun: Option<Timestamp>,
        now: Timestamp,
    ) -> bool {
        let answered = self.began_after(begun);
        let shown = answered && begun.is_some_and(|begun| self.grant.auth_time().plus(SKEW) >= begun);
        // After a login for this request, time spent on our pages does not count.
        let at = if answered { self.began } else { now };
        let age = at.secs().saturating_sub(self.grant.auth_time().secs()).max(0).unsigned_abs();
        let young = request.max_age.is_none_or(|most| age <= most || shown);
        let again = !request.prompt.login || shown;
        let new = !request.prompt.create || answered;
        // A user who has logged in for this request is not asked again.
        let strong = request.two_factors == TwoFactors::NotRequested
            || answered
            || self.lacks_mfa
            || self.has_no_factor
            || self.has_two_factors();
        young && again && new && strong
    }

    /// Whether the user has logged in since the request began.
    pub(super) fn began_after(&self, begun: Option<Timestamp>) -> bool {
        begun.is_some_and(|begun| self.began >= begun)
    }

    /// Whether the login had two factors.
    pub(super) fn has_two_factors(&self) -> bool {
        has_both_factors(self.grant.amr()) || self.has_provider_mfa
    }
}
