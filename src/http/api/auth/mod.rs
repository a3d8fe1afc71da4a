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
use crate::{Auth, Plane, Surface, Verb};

/// The routes.
pub fn surface() -> Surface<AppState> {
    Surface::new()
        .route(Verb::Post, "/v1/auth/register", Plane::User, Auth::Public, register::register)
        .route(Verb::Post, "/v1/auth/login", Plane::User, Auth::Public, login::login)
        .route(Verb::Post, "/v1/auth/refresh", Plane::User, Auth::Public, refresh::refresh)
        .route(Verb::Post, "/v1/auth/logout", Plane::User, Auth::Public, logout::logout)
        .route(Verb::Post, "/v1/auth/logout-all", Plane::User, Auth::Owner, logout_all::logout_all)
        .route(
            Verb::Post,
            "/v1/auth/verify-email/start",
            Plane::User,
            Auth::Public,
            mailed_links::start_verification,
        )
        .route(Verb::Get, "/v1/auth/verify-email", Plane::User, Auth::Public, mailed_links::verify_email)
        .route(Verb::Post, "/v1/auth/forgot", Plane::User, Auth::Public, mailed_links::forgot)
        .route(Verb::Post, "/v1/auth/reset", Plane::User, Auth::Public, mailed_links::reset)
}

/// The same answer whether or not a mail is sent.
fn accepted() -> Response {
    (StatusCode::ACCEPTED, Json(json!({"status": "accepted"}))).into_response()
}
