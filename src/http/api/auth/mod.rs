//! `/v1/auth`: register, log in, refresh, log out, mailed links.
//!
//! Unknown fields are refused by name, so that nobody can set fields that are not offered.

mod login;
mod logout;
mod logout_all;
mod mailed_links;
mod refresh;
mod refresh_cookie;
mod register;
mod response;

use axum::Json;
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
pub(crate) use response::{OwnAccountBody, login_response, session_response, tokens_response};
use serde_json::json;

use crate::server::state::AppState;
use crate::{Auth, Credential, Plane, Surface, Verb};

/// The routes.
pub fn surface() -> Surface<AppState> {
    use Credential::{
        AccessToken, ClientProof, IdToken, MailedToken, MfaToken, Password, RefreshCookie, RefreshToken,
        SecondFactor,
    };
    let registers =
        Auth::public(&[Password, ClientProof], &[AccessToken, RefreshToken, RefreshCookie, IdToken]);
    let logs_in = Auth::public(
        &[Password, SecondFactor, ClientProof],
        &[MfaToken, AccessToken, RefreshToken, RefreshCookie, IdToken],
    );
    let refreshes =
        Auth::public(&[RefreshToken, RefreshCookie], &[AccessToken, RefreshToken, RefreshCookie, IdToken]);
    let logs_out = Auth::public(&[AccessToken, RefreshToken, RefreshCookie], &[]);
    let resets = Auth::public(
        &[MailedToken, ClientProof],
        &[MfaToken, AccessToken, RefreshToken, RefreshCookie, IdToken],
    );
    Surface::new()
        .route(Verb::Post, "/v1/auth/register", Plane::User, registers, register::register)
        .route(Verb::Post, "/v1/auth/login", Plane::User, logs_in, login::login)
        .route(Verb::Post, "/v1/auth/refresh", Plane::User, refreshes, refresh::refresh)
        .route(Verb::Post, "/v1/auth/logout", Plane::User, logs_out, logout::logout)
        .route(Verb::Post, "/v1/auth/logout-all", Plane::User, Auth::Owner, logout_all::logout_all)
        .route(
            Verb::Post,
            "/v1/auth/verify-email/start",
            Plane::User,
            Auth::public(&[AccessToken], &[]),
            mailed_links::start_verification,
        )
        .route(
            Verb::Get,
            "/v1/auth/verify-email",
            Plane::User,
            Auth::public(&[MailedToken], &[]),
            mailed_links::verify_email,
        )
        .route(Verb::Post, "/v1/auth/forgot", Plane::User, Auth::ANONYMOUS, mailed_links::forgot)
        .route(Verb::Post, "/v1/auth/reset", Plane::User, resets, mailed_links::reset)
}

/// The same answer whether or not a mail is sent.
fn accepted() -> Response {
    (StatusCode::ACCEPTED, Json(json!({"status": "accepted"}))).into_response()
}
