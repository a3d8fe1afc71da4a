//! RP-Initiated Logout (OpenID Connect RP-Initiated Logout 1.0).
//!
//! An ID token of the browser's own session ends that session at once. Without one, or with one of another session,
//! the user is asked first (§2). Afterwards the browser goes to a registered address of the client, compared
//! like a redirect URI, or stays here (§3).
//!
//! A session that is idle or has expired is ended like a live one, because its applications may still be logged in.
//!
//! The logout of an impersonation ends only that. The impersonator's own session stays.
//!
//! Some applications call this address themselves, without the browser's cookie. Then the ID token is all there is.
//! ID tokens stand in addresses and logs, so it counts only until it expires, and ends only the session in its `sid`.

use hellojohn_control::documents::{RedirectKind, ResponseMode};
use hellojohn_control::{ClientId, Slug, TenantEntry};
use hellojohn_crypto::cookie_tokens::CookieTokens;
use hellojohn_crypto::opaque_token::OpaqueToken;
use hellojohn_domain::accounts::user::{User, UserId};
use hellojohn_domain::sessions::browser_session::BrowserSession;
use hellojohn_domain::sessions::refresh_token::FamilyId;
use hellojohn_tasks::TaskContext;
use uuid::Uuid;

use super::authorize::id_token_hint::{LogoutHint, read_logout_hint};
use super::authorize::request::invalid_parameter;
use super::{AuthorizationResponse, OAuthService, PageTenant, Params, TenantHint};
use crate::Result;
use crate::audit::Requester;

/// A logout request with what the browser sent along.
#[derive(Debug)]
pub struct LogoutInput<'a> {
    /// The sender, for the audit log.
    pub requester: &'a Requester,
    /// `/t/{slug}/…`.
    pub path: Option<Slug>,
    /// The parameters.
    pub params: &'a Params,
    /// The sessions in the browser's cookie.
    pub sessions: &'a CookieTokens,
    /// The browser's cookie of an impersonation.
    pub impersonation: Option<&'a OpaqueToken>,
    /// Whether the user has confirmed the logout on our page.
    pub confirmed: bool,
    /// Whether a browser says that it opens a page. Without a cookie, only this tells it from an application's server.
    pub is_navigation: bool,
}

/// The outcome of a logout request.
#[derive(Debug, Clone)]
pub struct LogoutOutcome {
    /// The tenant and client, if the request or the session tells them.
    pub hosted: Option<PageTenant>,
    /// The e-mail address of the user to ask first. None if the logout is done.
    pub ask: Option<String>,
    /// The language of that user's profile.
    pub locale: Option<String>,
    /// Whether a session was ended.
    pub ended: bool,
    /// Where the browser goes afterwards.
    pub back: Option<String>,
    /// Whether the request names an address that the client has not registered.
    pub lost: bool,
    /// The browser's remaining sessions, in other tenants.
    pub kept: CookieTokens,
}

impl OAuthService {
    /// Ends the browser's session with the tokens issued in it (except offline access), or returns whom to ask
    /// first.
    ///
    /// # Errors
    /// `invalid_parameter` for an ID token of another issuer or client, and for two tenants in one request;
    /// `invalid_client_id`, `tenant_not_found`, `client_not_found`; `storage_unavailable`, and then no session was
    /// ended.
    pub async fn log_out(&self, asked: &LogoutInput<'_>) -> Result<LogoutOutcome> {
        let LogoutInput { requester, params, sessions, confirmed, .. } = *asked;
        let hint = params.get("id_token_hint").map(|token| read_logout_hint(&self.0.plane.view(), token));
        let hint = hint.transpose()?;
        let (mut tenant_hint, client_id) = named_tenant_and_client(self, asked, hint.as_ref())?;
        if let (None, Some(client_id)) = (tenant_hint.slug()?, &client_id) {
            tenant_hint.path = self.only_tenant_with_logout_uri(client_id, params);
        }
        let tenant = tenant_hint.slug()?;
        let (session, user) =
            self.choose_session(sessions, tenant.as_ref(), client_id.as_ref()).await?.unzip();
        if tenant.is_none() {
            tenant_hint.path =
                session.as_ref().map(|session| session.tenant.clone()).or_else(TaskContext::host_slug);
        }
        let said = tenant_hint.slug()?.is_some() || client_id.is_some();
        let hosted = said.then(|| self.find_page_tenant(&tenant_hint, client_id.as_ref())).transpose()?;
        // Without a tenant there is no session either.
        let (left, kept) = sessions.split_off(hosted.as_ref().map(PageTenant::slug));
        let mut back = hosted.as_ref().and_then(|hosted| post_logout_location(hosted, params));
        let lost = back.is_none() && params.get("post_logout_redirect_uri").is_some();
        if let Some(page) = &hosted
            && let Some((user, sid)) =
                Box::pin(self.find_impersonation_to_end(asked, page, hint.as_ref())).await?
        {
            self.0.sessions.end_impersonation(requester, page.document(), (user, sid)).await?;
            self.0.stores.until_clients_know(page.slug(), sid, None).await;
            let kept = sessions.clone();
            return Ok(LogoutOutcome { hosted, ask: None, locale: None, ended: true, back, lost, kept });
        }
        let certain = confirmed
            || match (&session, &hint) {
                (None, _) => true,
                (Some(session), Some(hint)) => hint.is_of(session),
                (Some(_), None) => false,
            };
        if certain {
            let delayed_client = hosted.as_ref().and_then(|hosted| find_keycloak_broker(hosted, params));
            self.0.sessions.end_browser_sessions(requester, &left, delayed_client).await?;
            let ended_session = match (session, &hint) {
                (Some(session), _) => Some((session.tenant, session.user_id, session.sid)),
                (None, Some(hint)) => self.end_hinted_session(requester, hint).await?,
                (None, None) => None,
            };
            let ended = ended_session.is_some();
            if let Some((tenant, user_id, sid)) = ended_session
                && (asked.is_navigation || !sessions.is_empty())
            {
                self.0.stores.until_clients_know(&tenant, sid, delayed_client).await;
                back = self.0.saml.after_logout(&tenant, user_id, sid, back).await?;
            }
            if ended
                && let Some(page) = &hosted
                && let Some((client, uri)) = page.client().zip(params.get("post_logout_redirect_uri"))
            {
                self.0.stores.record_used_uri(page.document(), client, RedirectKind::Logout, uri).await;
            }
            return Ok(LogoutOutcome { hosted, ask: None, locale: None, ended, back, lost, kept });
        }
        let ask = user.as_ref().map(|user| user.label().to_owned());
        let locale = user.and_then(|user| user.locale);
        Ok(LogoutOutcome { hosted, ask, locale, ended: false, back, lost, kept })
    }

    /// The user and the session of the impersonation that the ID token names. Without one, that of the cookie at the named client.
    async fn find_impersonation_to_end(
        &self,
        asked: &LogoutInput<'_>,
        page: &PageTenant,
        hint: Option<&LogoutHint>,
    ) -> Result<Option<(UserId, FamilyId)>> {
        if let Some(hint) = hint {
            return Ok(hint.impersonation());
        }
        let view = self.0.plane.view();
        let Some(((entry, client), cookie)) =
            view.tenant(page.slug()).zip(page.client()).zip(asked.impersonation)
        else {
            return Ok(None);
        };
        let found = self.0.sessions.find_impersonation((entry, client), cookie).await?;
        Ok(found.map(|(record, ..)| (record.user_id, record.id)))
    }

    /// Ends the session that a valid ID token names, for a request whose cookie names none. Returns its tenant, user and `sid`.
    async fn end_hinted_session(
        &self,
        requester: &Requester,
        hint: &LogoutHint,
    ) -> Result<Option<(Slug, UserId, FamilyId)>> {
        let Some((user, sid)) = hint.live_session(self.0.clock.now()) else { return Ok(None) };
        let ended = self.0.sessions.end_session_by_sid(requester, &hint.tenant, user, sid).await?;
        Ok(ended.then(|| (hint.tenant.clone(), user, sid)))
    }

    /// The only tenant whose client has registered `post_logout_redirect_uri`. Several tenants may have a client of
    /// this name.
    fn only_tenant_with_logout_uri(&self, client_id: &ClientId, params: &Params) -> Option<Slug> {
        let uri = params.get("post_logout_redirect_uri")?;
        let view = self.0.plane.view();
        let knows = |entry: &TenantEntry| {
            let client = entry.clients.get(client_id);
            client.is_some_and(|client| client.allows_post_logout_redirect_uri(uri))
        };
        let mut knowing = view.tenants().values().filter(|entry| knows(entry));
        let only = knowing.next()?;
        knowing.next().is_none().then(|| only.tenant.slug.clone())
    }

    /// The session to end: that of the named tenant, otherwise the latest one in a tenant that has the client. Expired
    /// sessions come last.
    async fn choose_session(
        &self,
        sessions: &CookieTokens,
        tenant: Option<&Slug>,
        client_id: Option<&ClientId>,
    ) -> Result<Option<(BrowserSession, User)>> {
        let view = self.0.plane.view();
        let may_be = |at: &Slug| match (tenant, client_id) {
            (Some(tenant), _) => at == tenant,
            (None, Some(id)) => view.tenant(at).is_some_and(|entry| entry.clients.contains_key(id)),
            (None, None) => true,
        };
        let mut expired = None;
        for token in sessions.iter().filter(|token| may_be(token.tenant())) {
            let found = self.0.sessions.find_session_to_end(token).await?;
            if found.as_ref().is_some_and(|(session, _)| self.0.clock.now() < session.expires_at) {
                return Ok(found);
            }
            expired = expired.or(found);
        }
        Ok(expired)
    }
}

/// The tenant and client that the request names.
fn named_tenant_and_client(
    oauth: &OAuthService,
    asked: &LogoutInput<'_>,
    hint: Option<&LogoutHint>,
) -> Result<(TenantHint, Option<ClientId>)> {
    let tenant_hint = TenantHint {
        path: asked.path.clone(),
        named: asked.params.get("tenant_id").map(str::to_owned),
        token: hint.map(|hint| hint.tenant.clone()),
    };
    let named =
        asked.params.get("client_id").map(|text| oauth.parse_client_id(&tenant_hint, text)).transpose()?;
    if named.as_ref().zip(hint).is_some_and(|(named, hint)| *named != hint.client_id) {
        return Err(invalid_parameter(
            "id_token_hint was given to another client than client_id: have the application send one of them",
        ));
    }
    Ok((tenant_hint, named.or_else(|| hint.map(|hint| hint.client_id.clone()))))
}

/// The client's id, if the browser returns to a Keycloak that uses us as its identity provider. Keycloak ends its session at
/// that visit, and shows an error page if a logout token has ended it before.
fn find_keycloak_broker(hosted: &PageTenant, params: &Params) -> Option<Uuid> {
    let (client, uri) = hosted.client().zip(params.get("post_logout_redirect_uri"))?;
    let is_broker = uri.contains("/broker/") && uri.ends_with("/endpoint/logout_response");
    (is_broker && client.allows_post_logout_redirect_uri(uri)).then_some(client.id)
}

/// The address after the logout with the request's `state`, if the client has registered it (§3).
fn post_logout_location(hosted: &PageTenant, params: &Params) -> Option<String> {
    let uri = params.get("post_logout_redirect_uri")?;
    if !hosted.client()?.allows_post_logout_redirect_uri(uri) {
        return None;
    }
    let Some(state) = params.get("state") else { return Some(uri.to_owned()) };
    let params = vec![("state", state.to_owned())];
    Some(AuthorizationResponse { redirect_uri: uri.to_owned(), mode: ResponseMode::Query, params }.location())
}
