//! Protection against cross-site request forgery: whether a request with a cookie comes from a page of this server.
//!
//! A page of another site can make a browser send a request with its cookies. Browsers name the page's origin in
//! headers. Programs send none of these headers and are accepted, because no other site can use their cookies.

use std::collections::BTreeSet;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, HeaderValue, header};
use hellojohn_config::Config;
use hellojohn_service::{Code, Error, Result};
use hellojohn_tasks::TaskContext;

use crate::server::error::{ApiError, ApiResult};
use crate::server::state::AppState;

const FETCH_SITE: HeaderName = HeaderName::from_static("sec-fetch-site");

/// The origins of the pages that log users in: this server's own, and `UI_PUBLIC_ORIGIN`.
#[derive(Debug)]
pub struct OwnOrigins {
    origins: BTreeSet<String>,
    /// Whether the public URL is http.
    plain: bool,
    ui: Option<String>,
}

impl OwnOrigins {
    /// The origins of this node.
    pub(crate) fn from_config(config: &Config) -> Self {
        let own = config.server.public_url.url().origin().ascii_serialization();
        let ui = config.server.ui_public_origin.clone();
        let plain = !config.server.public_url.is_https();
        Self { origins: std::iter::once(own).chain(ui.clone()).collect(), plain, ui }
    }

    /// The origin of the console alone.
    pub fn of_console(origin: &str) -> Self {
        Self { origins: BTreeSet::from([origin.to_owned()]), plain: !origin.starts_with("https:"), ui: None }
    }

    /// Accepts a request from one of these pages, or from no page, if its body is JSON, which no form can send.
    ///
    /// # Errors
    /// `csrf_refused`, `unsupported_media_type`.
    pub(crate) fn check(&self, headers: &HeaderMap) -> Result<()> {
        if !self.admits(headers) {
            return Err(Code::CsrfRefused.into());
        }
        if is_json(headers) { Ok(()) } else { Err(Error::new(Code::UnsupportedMediaType)) }
    }

    /// The same check for a form. The form also needs a token that shows that this server has made it.
    ///
    /// # Errors
    /// `csrf_refused`.
    pub fn check_form(&self, headers: &HeaderMap) -> Result<()> {
        if self.admits(headers) { Ok(()) } else { Err(Code::CsrfRefused.into()) }
    }

    /// Whether the page is of this server, although the browser uses another address than the public one. Over https
    /// and on localhost, browsers send `Sec-Fetch-Site`. Otherwise the origin is compared with `Host`, but only if
    /// the public URL is http: an attacker on the network could forge an http page of an https server.
    fn is_of_this_server(&self, origin: &str, site: Option<&[u8]>, headers: &HeaderMap) -> bool {
        let host = headers.get(header::HOST).map(HeaderValue::as_bytes);
        match site {
            Some(site) => site == b"same-origin",
            None => {
                self.plain && origin.strip_prefix("http://").is_some_and(|at| Some(at.as_bytes()) == host)
            }
        }
    }

    fn contains(&self, origin: &str) -> bool {
        match TaskContext::host_tenant() {
            Some(tenant) => tenant.settings.public_url.as_deref() == Some(origin),
            None => self.origins.contains(origin),
        }
    }

    fn admits(&self, headers: &HeaderMap) -> bool {
        let mut origins = headers.get_all(header::ORIGIN).iter();
        let mut sites = headers.get_all(FETCH_SITE).iter();
        let (origin, site) = (origins.next(), sites.next());
        if origins.next().is_some() || sites.next().is_some() {
            return false;
        }
        let site = site.map(HeaderValue::as_bytes);
        match origin.map(|origin| origin.to_str()) {
            Some(Ok(origin)) if self.ui.as_deref() == Some(origin) => true,
            Some(Ok(origin)) if self.is_of_this_server(origin, site, headers) => true,
            // `Sec-Fetch-Site` must not contradict `Origin`.
            Some(Ok(origin)) => self.contains(origin) && site != Some(b"cross-site"),
            Some(Err(_)) => false,
            None => matches!(site, None | Some(b"same-origin" | b"none")),
        }
    }
}

/// Whether a page of another site caused this request.
pub(crate) fn is_cross_site(headers: &HeaderMap) -> bool {
    headers.get(FETCH_SITE).is_some_and(|site| site == "cross-site")
}

/// Whether the browser says that a page of this very origin caused this request.
pub(crate) fn is_same_origin(headers: &HeaderMap) -> bool {
    headers.get(FETCH_SITE).is_some_and(|site| site == "same-origin")
}

/// Whether the content type is JSON, which no HTML form can send.
fn is_json(headers: &HeaderMap) -> bool {
    let mut types = headers.get_all(header::CONTENT_TYPE).iter();
    let (Some(only), None) = (types.next(), types.next()) else { return false };
    let essence = only.to_str().ok().and_then(|text| text.split(';').next());
    essence.is_some_and(|essence| essence.trim().eq_ignore_ascii_case("application/json"))
}

/// Proof that the request passed [`OwnOrigins::check`].
#[derive(Debug, Clone, Copy)]
pub(crate) struct SameOrigin;

impl FromRequestParts<AppState> for SameOrigin {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &AppState) -> ApiResult<Self> {
        state.cookies.pages().check(&parts.headers)?;
        Ok(Self)
    }
}

/// As [`SameOrigin`], for a request that needs no body. Without a content type it is no form either.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SameOriginLogout;

impl FromRequestParts<AppState> for SameOriginLogout {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &AppState) -> ApiResult<Self> {
        let (origins, headers) = (state.cookies.pages(), &parts.headers);
        if headers.contains_key(header::CONTENT_TYPE) {
            origins.check(headers)
        } else {
            origins.check_form(headers)
        }?;
        Ok(Self)
    }
}
