//! The caller's own account.
//!
//! Unknown fields are refused by name, so that nobody can set fields that are not offered.

mod consents;
mod delete;
mod edit;
mod email;
mod events;
mod export;
mod password;
mod picture;
mod profile;
mod sessions;

use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse as _, Response};
use hellojohn_control::Timestamp;
use hellojohn_domain::user::User;
use hellojohn_service::Principal;
use hellojohn_service::own_account::OwnAccountService;
use serde::Serialize;

use super::auth::OwnAccountBody;
use crate::server::extract::Caller;
use crate::server::state::AppState;
use crate::{ApiResult, Auth, Credential, Plane, Surface, Verb};

/// The routes.
pub fn surface() -> Surface<AppState> {
    use Credential::{AccessToken, IdToken, RefreshCookie, RefreshToken};
    const CONSENT: &str = "/v1/me/consents/{client_id}";
    const SESSION: &str = "/v1/me/sessions/{session_id}";
    Surface::new()
        .route(Verb::Get, "/v1/me", Plane::User, Auth::User, me)
        .route(Verb::Put, "/v1/me", Plane::User, Auth::Owner, edit::edit)
        .route(Verb::Delete, "/v1/me", Plane::User, Auth::Owner, delete::delete)
        .route(Verb::Post, "/v1/me/password", Plane::User, Auth::Owner, password::change)
        .giving(&[AccessToken, RefreshToken, RefreshCookie, IdToken])
        .route(Verb::Put, "/v1/me/picture", Plane::User, Auth::Owner, picture::put)
        .route(Verb::Delete, "/v1/me/picture", Plane::User, Auth::Owner, picture::delete)
        .route(Verb::Post, "/v1/me/email/confirm", Plane::User, Auth::Owner, email::confirm)
        .route(Verb::Get, "/v1/me/export", Plane::User, Auth::Owner, export::get)
        .route(Verb::Get, "/v1/me/sessions", Plane::User, Auth::Owner, sessions::list)
        .route(Verb::Delete, SESSION, Plane::User, Auth::Owner, sessions::end)
        .route(Verb::Get, "/v1/me/events", Plane::User, Auth::public(&[AccessToken], &[]), events::connect)
        .route(Verb::Get, "/client/events.js", Plane::User, Auth::ANONYMOUS, events::script)
        .route(Verb::Get, "/v1/me/consents", Plane::User, Auth::Owner, consents::list)
        .route(Verb::Delete, CONSENT, Plane::User, Auth::Owner, consents::revoke)
        .route(Verb::Get, "/v1/profile", Plane::User, Auth::User, profile::profile)
}

#[derive(Serialize)]
struct MeBody<'a> {
    user: OwnAccountBody<'a>,
    token: TokenBody<'a>,
}

/// The claims of the caller's token.
#[derive(Serialize)]
struct TokenBody<'a> {
    sub: &'a str,
    tid: &'a str,
    client_id: Option<&'a str>,
    sid: Option<&'a str>,
    jti: &'a str,
    scope: String,
    expires_at: Timestamp,
}

async fn me(State(account): State<OwnAccountService>, Caller(principal): Caller) -> ApiResult<Response> {
    Ok(me_response(&account.read_own_account(&principal).await?, &principal))
}

fn me_response(user: &User, principal: &Principal) -> Response {
    let token = TokenBody {
        sub: &principal.subject,
        tid: &principal.tenant,
        client_id: principal.client_id.as_deref(),
        sid: principal.session_id.as_deref(),
        jti: &principal.token_id,
        scope: principal.scopes.join(" "),
        expires_at: principal.expires_at,
    };
    Json(MeBody { user: OwnAccountBody::from(user), token }).into_response()
}
