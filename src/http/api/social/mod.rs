//! `/v1/auth/social`: logins with accounts of identity providers.
//!
//! Browsers come here by links and redirects and get pages. Programs that ask for JSON get problem documents.

mod account_choice;
mod callback;
mod exchange;
mod providers;
mod start;

use std::time::Duration;

use axum::http::{HeaderMap, header};
use axum::response::Response;
use hellojohn_service::{Error, Result};
pub(crate) use providers::start_path;
use url::form_urlencoded::Serializer;

use crate::server::error::oauth::described;
use crate::server::redirect::redirect;
use crate::server::state::AppState;
use crate::{Auth, Credential, Plane, Surface, Verb};

/// The cookie that binds a login to the browser in which it began.
pub(crate) const COOKIE: &str = "hj_social";
/// Covers the time at the provider and the time until the application collects the login.
pub(crate) const COOKIE_LIFE: Duration = Duration::from_secs(30 * 60);

/// The routes.
pub fn surface() -> Surface<AppState> {
    use Credential::{
        AccessToken, IdToken, MfaToken, OneTimeCode, ProviderResponse, RefreshCookie, RefreshToken,
        SecondFactor, SessionCookie,
    };
    use Plane::User;
    use Verb::{Get, Post};
    let logs_in = Auth::public(
        &[ProviderResponse, SecondFactor, SessionCookie],
        &[SessionCookie, MfaToken, OneTimeCode],
    );
    let redeems = Auth::public(
        &[OneTimeCode, SecondFactor],
        &[MfaToken, AccessToken, RefreshToken, RefreshCookie, IdToken],
    );
    Surface::new()
        .route(Get, "/v1/auth/providers", User, Auth::ANONYMOUS, providers::list)
        .route(Get, "/v1/auth/social/{provider}/start", User, Auth::ANONYMOUS, start::start)
        .route(Get, "/v1/auth/social/{provider}/callback", User, logs_in, callback::callback)
        .route(Get, "/t/{slug}/v1/auth/social/{provider}/callback", User, logs_in, callback::callback)
        .route(Post, "/t/{slug}/v1/auth/social/{provider}/callback", User, Auth::ANONYMOUS, callback::relay)
        .route(Post, "/v1/auth/social/exchange", User, redeems, exchange::exchange)
}

/// Whether a browser opened the address.
fn reads_pages(headers: &HeaderMap) -> bool {
    let mut accepted = headers.get_all(header::ACCEPT).iter().filter_map(|value| value.to_str().ok());
    accepted.any(|accepted| accepted.contains("text/html"))
}

/// Redirects to the application. Its redirect URI is verified.
fn redirect_to_application(
    redirect_uri: &str,
    state: Option<&str>,
    outcome: std::result::Result<&str, &Error>,
) -> Result<Response> {
    let mut query = Serializer::new(String::new());
    match outcome {
        Ok(code) => query.append_pair("code", code),
        Err(error) => query
            .append_pair("error", error.code().as_str())
            .append_pair("error_description", &described(error)),
    };
    if let Some(state) = state {
        query.append_pair("state", state);
    }
    let joint = if redirect_uri.contains('?') { '&' } else { '?' };
    redirect(&format!("{redirect_uri}{joint}{}", query.finish()))
}
