//! Errors in the reader's words, with a way on. The text for developers is folded away.
//!
//! `/error` is for when there is no address to send the browser back to. Its query names one of a fixed set of codes, and the
//! page shows nothing else of it.

use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::{IntoResponse as _, Response};
use hellojohn_control::ClientId;
use hellojohn_domain::login::return_to::ReturnTo;
use hellojohn_service::oauth::{OAuthService, PageTenant, Params, TenantHint};
use hellojohn_service::{Code, Error, Result};
use hellojohn_texts::{Language, text};
use minijinja::context;

use super::html_page::{HtmlPage, MESSAGE, alert_text, set_retry_after};
use super::language::RequestLanguage as _;
use super::page_request::tenant_in_path;
use crate::api::oauth2;
use crate::server::error::{area_of, status_of};
use crate::server::extract::PathTenant;
use crate::server::relative_address::relative_address;
use crate::{ApiError, ApiResult};

/// The codes that `/error` explains.
const NAMED: [&str; 3] = ["access_denied", "invalid_request", "temporarily_unavailable"];

/// Where an error is shown.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ErrorPlace<'a> {
    pub(crate) language: Language,
    /// The path of the request.
    pub(crate) path: &'a str,
    /// Its query, if a link can repeat the request.
    pub(crate) query: Option<&'a str>,
    /// The tenant and client, if known.
    pub(crate) hosted: Option<&'a PageTenant>,
    /// Whether the request is the POST of a hosted page.
    pub(crate) answers_form: bool,
}

impl<'a> ErrorPlace<'a> {
    /// A request of an unknown tenant that cannot be repeated.
    pub(crate) fn at(path: &'a str, language: Language) -> Self {
        Self { language, path, query: None, hosted: None, answers_form: false }
    }
}

pub(crate) async fn show(
    State(oauth): State<OAuthService>,
    _: PathTenant,
    uri: Uri,
    headers: HeaderMap,
) -> ApiResult<Response> {
    let params = oauth2::parse_query(uri.query())?;
    let name = NAMED.into_iter().find(|name| Some(*name) == params.get("error")).unwrap_or("other");
    let (hosted, query) = (tenant_of_error(&oauth, uri.path(), &params), format!("error={name}"));
    let language = Language::at(&uri, &headers);
    let place =
        ErrorPlace { query: Some(&query), hosted: hosted.as_ref(), ..ErrorPlace::at(uri.path(), language) };
    let (title, words) = (format!("error_{name}_title"), text(language, &format!("error_{name}")));
    Ok(explain(place, StatusCode::OK, &title, words, None)?)
}

/// The page for an error.
pub(crate) fn error_page(place: ErrorPlace<'_>, error: &Error) -> Response {
    let status = status_of(error.code());
    let (title, words) = match status {
        _ if error.code() == Code::RouteNotFound => ("error_missing_title", "error_missing"),
        _ if error.code() == Code::NetworkNotAllowed => ("error_access_denied_title", "login_network"),
        _ if error.code() == Code::RegistrationRefused => ("error_access_denied_title", "register_refused"),
        StatusCode::TOO_MANY_REQUESTS => ("error_too_many_title", "too_many"),
        StatusCode::SERVICE_UNAVAILABLE => {
            ("error_temporarily_unavailable_title", "error_temporarily_unavailable")
        }
        _ if status.is_server_error() => ("error_other_title", "error_other"),
        _ => ("error_title", "error_text"),
    };
    // A query that may be the cause is not repeated in a link.
    let query = match place.query {
        Some(_) if error.code() == Code::RouteNotFound => Some(""),
        query => query.filter(|query| query.is_empty() || passes(status)),
    };
    // A GET lacks the form's token or message. So the form stays in the history while a reload may still succeed.
    let needs_form =
        matches!(area_of(place.path), Some("reset" | "verify-email" | "join" | "saml" | "oauth2"));
    let answers_form = place.answers_form && !(needs_form && passes(status));
    let place = ErrorPlace { query, answers_form, ..place };
    let words =
        hook_message(error).map_or_else(|| alert_text(place.language, words, Some(error)), str::to_owned);
    let mut response =
        explain(place, status, title, &words, Some(error)).unwrap_or_else(|_| status.into_response());
    set_retry_after(response.headers_mut(), error);
    response
}

/// The text with which a registration hook has refused the user, if it has sent one.
pub(super) fn hook_message(error: &Error) -> Option<&str> {
    let (code, message) = (error.code(), error.public_text());
    (code == Code::RegistrationRefused && message != code.title()).then_some(message)
}

/// The tenant of a request that has failed, with its client if that exists.
pub(crate) fn tenant_of_error(oauth: &OAuthService, path: &str, params: &Params) -> Option<PageTenant> {
    let named = params.get("tenant_id").map(str::to_owned);
    let tenant_hint = TenantHint { path: tenant_in_path(path), named, token: None };
    let return_to = params.get("return_to").and_then(|target| target.parse::<ReturnTo>().ok());
    let asking = return_to.as_ref().and_then(|target| target.authorization_parameter("client_id"));
    let client_id = asking.as_deref().or(params.get("client_id")).and_then(|id| ClientId::parse(id).ok());
    let find = |client_id| oauth.find_page_tenant(&tenant_hint, client_id).ok();
    find(client_id.as_ref()).or_else(|| find(None))
}

/// Whether a browser should stay on a page that tries again. An application could only show its own error.
pub(crate) fn is_outage(error: &Error) -> bool {
    error.code() == Code::StorageUnavailable
}

/// The page that repeats a GET of `uri` during an outage.
pub(crate) fn outage_page(uri: &Uri, headers: &HeaderMap, error: Error) -> Response {
    let query = Some(uri.query().unwrap_or_default());
    let page =
        error_page(ErrorPlace { query, ..ErrorPlace::at(uri.path(), Language::at(uri, headers)) }, &error);
    ApiError::from(error).told_by(page)
}

/// Whether the same request may succeed later.
fn passes(status: StatusCode) -> bool {
    status.is_server_error() || status == StatusCode::TOO_MANY_REQUESTS
}

fn explain(
    place: ErrorPlace<'_>,
    status: StatusCode,
    title: &str,
    words: &str,
    error: Option<&Error>,
) -> Result<Response> {
    let ErrorPlace { language, path, query, hosted, answers_form } = place;
    let here = query.map(|query| format!("?{query}"));
    let page = HtmlPage {
        status,
        here: here.as_deref(),
        alert: Some(words),
        answers_form,
        ..HtmlPage::new(language, hosted, text(language, title))
    };
    let home =
        relative_address(path, &hosted.map_or("/".to_owned(), |hosted| format!("/t/{}", hosted.slug())));
    let (link, link_text) = match (here.as_deref().filter(|_| passes(status)), page.client_link()) {
        (Some(here), _) => (here, text(language, "error_retry").to_owned()),
        (None, Some(client)) => client,
        (None, None) => (home.as_str(), text(language, "error_home").to_owned()),
    };
    let (detail, code) = error.map(|error| (error.public_text(), error.code().as_str())).unzip();
    let retries = here.is_some() && error.is_some_and(is_outage);
    page.show(MESSAGE, context! { link, link_text, detail, code, retries })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_form_stays_in_the_history_if_only_a_reload_can_repeat_it() {
        for (path, code, is_replaced) in [
            ("/t/acme/login", Code::Busy, true),
            ("/t/acme/reset", Code::InvalidParameter, true),
            ("/t/acme/reset", Code::Busy, false),
            ("/t/acme/saml/sso", Code::Busy, false),
        ] {
            let place = ErrorPlace { answers_form: true, ..ErrorPlace::at(path, Language::ENGLISH) };
            let page = error_page(place, &Error::new(code));
            let policy = page.headers()["content-security-policy"].to_str().unwrap();
            assert_eq!(policy.contains("script-src"), is_replaced, "{path}");
        }
    }
}
