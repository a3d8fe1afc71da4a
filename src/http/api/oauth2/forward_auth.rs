//! The routes at which a reverse proxy asks about each request to a protected site.
//!
//! The status 200 lets the request pass, and nothing else here may have it. The proxy hands every other response to the browser,
//! on the site's origin.

use axum::extract::{FromRequestParts as _, Request, State};
use axum::http::header::AsHeaderName;
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, Uri, header};
use axum::response::{IntoResponse as _, Response};
use hellojohn_control::documents::PROXY_CALLBACK_PATH;
use hellojohn_control::{ClientId, Slug};
use hellojohn_crypto::opaque_token::TokenKind;
use hellojohn_crypto::pkce::new_verifier;
use hellojohn_service::audit::Requester;
use hellojohn_service::oauth::ProtectedSite;
use hellojohn_service::{Code, Error, Result};
use url::{Position, Url, form_urlencoded};

use super::parse_query;
use super::proxied_request::{OWN_PATHS, ProxiedRequest};
use crate::pages::{ErrorPlace, error_page, is_outage, outage_page};
use crate::server::bearer::bearer_of;
use crate::server::cookies::{header_of, value_of};
use crate::server::extract::{ClientInfo, Extracted, Segment};
use crate::server::redirect::redirect;
use crate::{ApiError, ApiResult, AppState};

/// The origin is in a header of our own, because load balancers before the nodes replace `X-Forwarded-Host`.
pub(crate) const ROUTE: &str = "/t/{slug}/oauth2/proxy/{client_id}";
/// They respond to every method alike, because some proxies use that of the caller.
pub(super) const ROUTES: [&str; 4] = [
    ROUTE,
    "/t/{slug}/oauth2/proxy/{client_id}/",
    "/t/{slug}/oauth2/proxy/{client_id}/{*path}",
    "/t/{slug}/oauth2/site/{client_id}/{scheme}/{host}/{endpoint}",
];

const FORWARDED_METHOD: HeaderName = HeaderName::from_static("x-forwarded-method");
const FETCH_MODE: HeaderName = HeaderName::from_static("sec-fetch-mode");

/// Tells Traefik to call `start` with the URI. HTTP does not assign this status, so no site responds with it.
const START_LOGIN: u16 = 470;

const SESSION_COOKIE: &str = "hj_proxy";
/// Binds a login to the browser that began it.
const LOGIN_COOKIE: &str = "hj_proxy_login";

/// Whether the responses of this route are for a protected site.
pub(crate) fn is_route(route: &str) -> bool {
    ROUTES.contains(&route)
}

/// Whether this is a check of a site's ordinary request. All those come from the proxy's IP address, and reach the database only
/// with a cookie or token that we issued. So the rate limit leaves them out. It counts those with an API key, because only the
/// database can tell a forged one.
pub(crate) fn is_check(route: &str, request: &Request) -> bool {
    let bearer = || text_of(request.headers(), header::AUTHORIZATION).split_once(' ');
    is_route(route)
        && bearer().is_none_or(|(_, token)| !token.starts_with(TokenKind::ApiKey.prefix()))
        && read_proxied(request.method(), request.uri(), request.headers())
            .is_some_and(|proxied| !proxied.uri.starts_with(PROXY_CALLBACK_PATH))
}

fn read_proxied<'a>(method: &'a Method, uri: &'a Uri, headers: &'a HeaderMap) -> Option<ProxiedRequest<'a>> {
    ProxiedRequest::read(method.as_str(), uri.path_and_query()?.as_str(), |name| text_of(headers, name))
}

pub(super) async fn check(
    State(app): State<AppState>,
    Segment(tenant): Segment<Slug>,
    Segment(client_id): Segment<ClientId>,
    request: Request,
) -> ApiResult<Response> {
    let (parts, _) = request.into_parts();
    let Some(proxied) = read_proxied(&parts.method, &parts.uri, &parts.headers) else {
        return Err(ApiError::from(Code::RouteNotFound));
    };
    let ip = ClientInfo::of(&parts.extensions).ip;
    let site = app.oauth.protected_site(tenant, &client_id, &proxied.origin, ip)?;
    answer(&app, &site, &proxied, &parts).await.or_else(|error| {
        match repeatable_page(&proxied, &parts.headers) {
            Some(uri) if is_outage(&error) => Ok(outage_page(&uri, &parts.headers, error)),
            _ => Err(ApiError::from(error).of_client(Some(site.client_name()))),
        }
    })
}

/// The page of the site that the browser is loading, unless it has sent a form.
fn repeatable_page(proxied: &ProxiedRequest<'_>, headers: &HeaderMap) -> Option<Uri> {
    let methods = [proxied.method, text_of(headers, FORWARDED_METHOD)];
    let is_get = methods.into_iter().all(|method| matches!(method, "" | "GET"));
    proxied.uri.parse().ok().filter(|_| is_get && is_page_load(headers))
}

async fn answer(
    app: &AppState,
    site: &ProtectedSite<'_>,
    proxied: &ProxiedRequest<'_>,
    parts: &Parts,
) -> Result<Response> {
    let (headers, uri) = (&parts.headers, proxied.uri.as_str());
    let (path, query) = uri.split_once('?').unwrap_or((uri, ""));
    match path.strip_prefix(OWN_PATHS) {
        Some("logout") => {
            let url = site.logout_url(app.settings.server.public_url.as_str());
            return redirect_with_cookie(&url, site, SESSION_COOKIE, "");
        }
        Some("start") => return start_login(app, site, headers, &return_path(site, query)),
        _ => {}
    }
    let user = match value_of(headers, &cookie_name(site, SESSION_COOKIE)) {
        Some(cookie) => site.check_cookie(&cookie).await?,
        None => None,
    };
    if path == PROXY_CALLBACK_PATH {
        return Box::pin(finish_login(site, parts.clone(), query, user.is_some())).await;
    }
    // The cookie comes first, because the site may have bearer tokens of its own.
    if let Some(user) = user {
        return let_pass(site.headers_of(&user)?);
    }
    if let Ok(bearer) = bearer_of(headers) {
        return let_pass(site.headers_of(&site.check_bearer(bearer.expose()).await?)?);
    }
    if is_preflight(proxied.method, headers)
        && let Some(empty) = site.check_preflight()
    {
        return let_pass(empty);
    }
    // nginx's `auth_request` cannot take a redirect, so it sends no URI.
    if uri.is_empty() && is_page_load(headers) {
        let mut response = unauthorized(
            "A login needs the header X-Hellojohn-Uri or X-Forwarded-Uri. The proxy must send it, and the load balancer must \
             keep it.\n",
        );
        if proxied.can_start_login {
            *response.status_mut() = StatusCode::from_u16(START_LOGIN).map_err(Error::internal)?;
        }
        return Ok(response);
    }
    start_login(app, site, headers, uri)
}

/// The path and query of the parameter `rd`. Its host is not read, so a login always returns to the site.
fn return_path(site: &ProtectedSite<'_>, query: &str) -> String {
    let given = form_urlencoded::parse(query.as_bytes()).find(|(name, _)| name == "rd");
    let url = given.and_then(|(_, given)| Url::parse(site.origin()).ok()?.join(&given).ok());
    url.map_or_else(|| "/".to_owned(), |url| url[Position::BeforePath..].to_owned())
}

fn start_login(
    app: &AppState,
    site: &ProtectedSite<'_>,
    headers: &HeaderMap,
    path: &str,
) -> Result<Response> {
    if !is_page_load(headers) {
        return Ok(unauthorized("Log in, or send an access token.\n"));
    }
    let browser =
        value_of(headers, &cookie_name(site, LOGIN_COOKIE)).filter(|value| !value.expose().is_empty());
    let browser = browser.unwrap_or_else(|| new_verifier(app.rng.as_ref()));
    let url = site.login_url(app.settings.server.public_url.as_str(), &browser, path)?;
    redirect_with_cookie(&url, site, LOGIN_COOKIE, browser.expose())
}

async fn finish_login(
    site: &ProtectedSite<'_>,
    mut parts: Parts,
    query: &str,
    is_logged_in: bool,
) -> Result<Response> {
    let Ok(Extracted(requester)) = Extracted::<Requester>::from_request_parts(&mut parts, &()).await;
    let browser = value_of(&parts.headers, &cookie_name(site, LOGIN_COOKIE));
    let response = parse_query(Some(query))?;
    match site.finish_login(&requester, &response, browser.as_ref(), is_logged_in).await {
        Ok((url, Some(cookie))) => redirect_with_cookie(&url, site, SESSION_COOKIE, cookie.expose()),
        Ok((url, None)) => redirect(&url),
        Err(error) if is_outage(&error) => Err(error),
        Err(error) => {
            // Without a tenant, the page links to the root of the site.
            let place = ErrorPlace::at(PROXY_CALLBACK_PATH, requester.language);
            let page = error_page(place, &error);
            Ok(ApiError::from(error).of_client(Some(site.client_name())).told_by(page))
        }
    }
}

fn let_pass(headers: Vec<(&str, String)>) -> Result<Response> {
    let mut response = StatusCode::OK.into_response();
    for (name, value) in headers {
        let name = HeaderName::from_bytes(name.as_bytes()).map_err(Error::internal)?;
        response
            .headers_mut()
            .insert(name, HeaderValue::from_bytes(value.as_bytes()).map_err(Error::internal)?);
    }
    Ok(response)
}

/// No [`ApiError`], because visitors without a login would fill the log of refusals.
fn unauthorized(text: &'static str) -> Response {
    (StatusCode::UNAUTHORIZED, [(header::WWW_AUTHENTICATE, "Bearer realm=\"hellojohn\"")], text)
        .into_response()
}

/// A script would see a redirect to the login page as a network fault.
fn is_page_load(headers: &HeaderMap) -> bool {
    match text_of(headers, FETCH_MODE) {
        "" => text_of(headers, header::ACCEPT).contains("text/html"),
        // A service worker has repeated the page load with options of its own.
        "same-origin" => text_of(headers, header::ACCEPT).starts_with("text/html"),
        mode => mode == "navigate",
    }
}

fn is_preflight(method: &str, headers: &HeaderMap) -> bool {
    let has = |name: HeaderName| !text_of(headers, name).is_empty();
    method == "OPTIONS" && has(header::ORIGIN) && has(header::ACCESS_CONTROL_REQUEST_METHOD)
}

/// Empty for a header that is missing or repeated.
fn text_of(headers: &HeaderMap, name: impl AsHeaderName) -> &str {
    let mut values = headers.get_all(name).into_iter();
    match (values.next(), values.next()) {
        (Some(value), None) => value.to_str().unwrap_or_default(),
        _ => "",
    }
}

/// Browsers share cookies among the ports of a host, so the name has the port.
fn cookie_name(site: &ProtectedSite<'_>, name: &str) -> String {
    let port = site.origin().rsplit(':').next().filter(|port| port.parse::<u16>().is_ok());
    [if is_https(site) { "__Host-" } else { "" }, name, port.unwrap_or_default()].concat()
}

fn is_https(site: &ProtectedSite<'_>) -> bool {
    site.origin().starts_with("https:")
}

/// An empty value deletes the cookie.
fn redirect_with_cookie(url: &str, site: &ProtectedSite<'_>, name: &str, value: &str) -> Result<Response> {
    let secure = if is_https(site) { "; Secure" } else { "" };
    let expiry = if value.is_empty() { "; Max-Age=0" } else { "" };
    let cookie =
        format!("{}={value}; Path=/; HttpOnly; SameSite=Lax{secure}{expiry}", cookie_name(site, name));
    let mut response = redirect(url)?;
    response.headers_mut().insert(header::SET_COOKIE, header_of(cookie)?);
    Ok(response)
}
