//! RP-Initiated Logout (OpenID Connect RP-Initiated Logout 1.0).
//!
//! An ID token of the browser's own session ends that session at once. Without one, or with one of another session,
//! the user is asked first (§2). Afterwards the browser goes to a registered address of the client, compared
//! like a redirect URI, or stays here (§3).
//!
//! Some applications call this address themselves, without the browser's cookie. Then the ID token is all there is.
//! ID tokens stand in addresses and logs, so it counts only until it expires, and ends only the session in its `sid`.

use hellojohn_cluster::host_tenant;
use hellojohn_control::documents::{RedirectKind, ResponseMode};
use hellojohn_control::{ClientId, Slug, TenantEntry};
use hellojohn_crypto::cookie_tokens::CookieTokens;
use hellojohn_domain::browser_session::BrowserSession;

use super::authorization_request::invalid_parameter;
use super::id_token_hint::{LogoutHint, read_logout_hint};
use super::{AuthorizationResponse, OAuthService, PageTenant, Params, TenantHint};
use crate::Result;
use crate::audit::Requester;
use crate::sessions::BrowserUser;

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
    /// Whether the user has confirmed the logout on our page.
    pub confirmed: bool,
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
        let (mut whereabouts, client_id) = named_tenant_and_client(self, asked, hint.as_ref())?;
        if let (None, Some(client_id)) = (whereabouts.slug()?, &client_id) {
            whereabouts.path = self.only_tenant_with_logout_uri(client_id, params);
        }
        let tenant = whereabouts.slug()?;
        let session = self.find_live_session(sessions, tenant.as_ref(), client_id.as_ref()).await?;
        if tenant.is_none() {
            whereabouts.path =
                session.as_ref().map(|session| session.tenant.clone()).or_else(host_tenant::slug);
        }
        let said = whereabouts.slug()?.is_some() || client_id.is_some();
        let hosted = said.then(|| self.find_page_tenant(&whereabouts, client_id.as_ref())).transpose()?;
        // Without a tenant there is no live session either.
        let (left, kept) = sessions.split_off(hosted.as_ref().map(PageTenant::slug));
        let mut back = hosted.as_ref().and_then(|hosted| post_logout_location(hosted, params));
        let lost = back.is_none() && params.get("post_logout_redirect_uri").is_some();
        let certain = confirmed
            || match (&session, &hint) {
                (None, _) => true,
                (Some(session), Some(hint)) => hint.is_of(session),
                (Some(_), None) => false,
            };
        if certain {
            self.0.sessions.end_browser_sessions(requester, &left).await?;
            let ended = match (session, hint.filter(|_| sessions.is_empty())) {
                (Some(session), _) => {
                    self.0.stores.until_clients_know(&session).await;
                    back = self.0.login_service.saml().after_logout(&session, back).await?;
                    true
                }
                (None, Some(hint)) => self.end_hinted_session(requester, &hint).await?,
                (None, None) => false,
            };
            if ended
                && let Some(page) = &hosted
                && let Some((client, uri)) = page.client().zip(params.get("post_logout_redirect_uri"))
            {
                self.0.stores.record_used_uri(page.document(), client, RedirectKind::Logout, uri).await;
            }
            return Ok(LogoutOutcome { hosted, ask: None, locale: None, ended, back, lost, kept });
        }
        let logged_in = match left.iter().next() {
            Some(token) => self.0.sessions.browser_user(token).await?,
            None => None,
        };
        let locale = logged_in.as_ref().and_then(|browser_user| browser_user.user.locale.clone());
        let ask = logged_in.map(|browser_user| browser_user.user.label().to_owned());
        Ok(LogoutOutcome { hosted, ask, locale, ended: false, back, lost, kept })
    }

    /// Ends the session that a valid ID token names, for a request without the browser's cookie.
    async fn end_hinted_session(&self, requester: &Requester, hint: &LogoutHint) -> Result<bool> {
        let Some((user, sid)) = hint.live_session(self.0.clock.now()) else { return Ok(false) };
        self.0.sessions.end_session_by_sid(requester, &hint.tenant, user, sid).await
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

    /// The live session to end: that of the named tenant, otherwise the latest one in a tenant that has the client.
    async fn find_live_session(
        &self,
        sessions: &CookieTokens,
        tenant: Option<&Slug>,
        client_id: Option<&ClientId>,
    ) -> Result<Option<BrowserSession>> {
        let view = self.0.plane.view();
        let may_be = |at: &Slug| match (tenant, client_id) {
            (Some(tenant), _) => at == tenant,
            (None, Some(id)) => view.tenant(at).is_some_and(|entry| entry.clients.contains_key(id)),
            (None, None) => true,
        };
        for token in sessions.iter().filter(|token| may_be(token.tenant())) {
            if let Some(BrowserUser { session, .. }) = self.0.sessions.browser_user(token).await? {
                return Ok(Some(session));
            }
        }
        Ok(None)
    }
}

/// The tenant and client that the request names.
fn named_tenant_and_client(
    oauth: &OAuthService,
    asked: &LogoutInput<'_>,
    hint: Option<&LogoutHint>,
) -> Result<(TenantHint, Option<ClientId>)> {
    let whereabouts = TenantHint {
        path: asked.path.clone(),
        named: asked.params.get("tenant_id").map(str::to_owned),
        token: hint.map(|hint| hint.tenant.clone()),
    };
    let named =
        asked.params.get("client_id").map(|text| oauth.parse_client_id(&whereabouts, text)).transpose()?;
    if named.as_ref().zip(hint).is_some_and(|(named, hint)| *named != hint.client_id) {
        return Err(invalid_parameter(
            "id_token_hint was given to another client than client_id: have the application send one of them",
        ));
    }
    Ok((whereabouts, named.or_else(|| hint.map(|hint| hint.client_id.clone()))))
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
