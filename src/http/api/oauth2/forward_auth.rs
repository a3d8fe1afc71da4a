//! The route at which a reverse proxy asks about each request to a protected site.
//!
//! The status 200 lets the request pass, and nothing else here may have it. The proxy hands every other response to the browser,
//! on the site's origin. The query is not read, because some proxies append that of the site.

use axum::extract::{FromRequestParts as _, Request, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode, Uri, header};
use axum::response::{IntoResponse as _, Response};
use hellojohn_control::documents::PROXY_CALLBACK_PATH;
use hellojohn_control::{ClientId, Slug};
use hellojohn_crypto::pkce::new_verifier;
use hellojohn_service::audit::Requester;
use hellojohn_service::oauth::{ProtectedSite, ProxiedUser};
use hellojohn_service::{Error, Result};

use super::parse_query;
use crate::pages::{ErrorPlace, error_page, is_outage, outage_page};
use crate::server::bearer::bearer_of;
use crate::server::cookies::{header_of, value_of};
use crate::server::extract::{Extracted, Segment};
use crate::server::redirect::redirect;
use crate::{ApiError, ApiResult, AppState};

pub(crate) const ROUTE: &str = "/t/{slug}/oauth2/proxy/{client_id}";

/// A header of our own, because load balancers before the nodes replace `X-Forwarded-Host`.
const ORIGIN: HeaderName = HeaderName::from_static("x-hellojohn-origin");
/// The path and query that the caller asked for. Without it there are no redirects, which nginx's `auth_request` cannot take.
const FORWARDED_URI: HeaderName = HeaderName::from_static("x-forwarded-uri");
const FORWARDED_METHOD: HeaderName = HeaderName::from_static("x-forwarded-method");
const FETCH_MODE: HeaderName = HeaderName::from_static("sec-fetch-mode");

const LOGOUT_PATH: &str = "/_hellojohn/logout";
const SESSION_COOKIE: &str = "hj_proxy";
/// Binds a login to the browser that began it.
const LOGIN_COOKIE: &str = "hj_proxy_login";

/// Whether this is a check of a site's ordinary request. All those come from the proxy's IP address, and reach the database only
/// with a cookie or token that we issued. So the rate limit leaves them out.
pub(crate) fn is_check(route: &str, headers: &HeaderMap) -> bool {
    route == ROUTE && !text_of(headers, FORWARDED_URI).starts_with(PROXY_CALLBACK_PATH)
}

pub(super) async fn check(
    State(app): State<AppState>,
    Segment(tenant): Segment<Slug>,
    Segment(client_id): Segment<ClientId>,
    request: Request,
) -> ApiResult<Response> {
    let (parts, _) = request.into_parts();
    let site = app.oauth.protected_site(tenant, &client_id, text_of(&parts.headers, ORIGIN))?;
    answer(&app, &site, &parts).await.or_else(|error| match repeatable_page(&parts.headers) {
        Some(uri) if is_outage(&error) => Ok(outage_page(&uri, &parts.headers, error)),
        _ => Err(ApiError::from(error).of_client(Some(site.client_name()))),
    })
}

/// The page of the site that the browser is loading, unless it has sent a form.
fn repeatable_page(headers: &HeaderMap) -> Option<Uri> {
    let is_get = matches!(text_of(headers, FORWARDED_METHOD), "" | "GET");
    text_of(headers, FORWARDED_URI).parse().ok().filter(|_| is_get && is_page_load(headers))
}

async fn answer(app: &AppState, site: &ProtectedSite<'_>, parts: &Parts) -> Result<Response> {
    let (headers, installation) = (&parts.headers, app.settings.server.public_url.as_str());
    let uri = text_of(headers, FORWARDED_URI);
    let (path, query) = uri.split_once('?').unwrap_or((uri, ""));
    if path == LOGOUT_PATH {
        return redirect_with_cookie(&site.logout_url(installation), site, SESSION_COOKIE, "");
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
        return let_pass(site, &user);
    }
    if let Ok(bearer) = bearer_of(headers) {
        return let_pass(site, &site.check_bearer(bearer.expose()).await?);
    }
    if !is_page_load(headers) {
        return Ok(unauthorized("Log in, or send an access token.\n"));
    }
    if uri.is_empty() {
        return Ok(unauthorized(
            "A login needs the header X-Forwarded-Uri. The proxy must send it, and the load balancer must keep it.\n",
        ));
    }
    let browser =
        value_of(headers, &cookie_name(site, LOGIN_COOKIE)).filter(|value| !value.expose().is_empty());
    let browser = browser.unwrap_or_else(|| new_verifier(app.rng.as_ref()));
    redirect_with_cookie(&site.login_url(installation, &browser, uri)?, site, LOGIN_COOKIE, browser.expose())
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
            let place = ErrorPlace {
                language: requester.language,
                path: PROXY_CALLBACK_PATH,
                query: None,
                hosted: None,
            };
            let page = error_page(place, &error);
            Ok(ApiError::from(error).of_client(Some(site.client_name())).told_by(page))
        }
    }
}

fn let_pass(site: &ProtectedSite<'_>, user: &ProxiedUser) -> Result<Response> {
    let mut response = StatusCode::OK.into_response();
    for (name, value) in site.headers_of(user)? {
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
        mode => mode == "navigate",
    }
}

/// Empty for a header that is missing or repeated.
fn text_of(headers: &HeaderMap, name: HeaderName) -> &str {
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
