//! Where password managers send a user to change the password or to manage passkeys (W3C: "A Well-Known URL for Changing
//! Passwords", "A Well-Known URL for Relying Party Passkey Endpoints").
//!
//! At the host that tenants share, the account pages take the tenant from the browser's session.

use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse as _, Response};
use hellojohn_service::Code;
use serde_json::json;

use super::tenant_of_host;
use crate::server::redirect::redirect;
use crate::server::state::AppState;
use crate::{ApiResult, Auth, Plane, Surface, Verb};

pub(super) fn surface() -> Surface<AppState> {
    Surface::new()
        .route(Verb::Get, "/.well-known/change-password", Plane::User, Auth::ANONYMOUS, change_password)
        .route(Verb::Get, "/.well-known/passkey-endpoints", Plane::User, Auth::ANONYMOUS, passkey_endpoints)
}

async fn change_password(State(state): State<AppState>) -> ApiResult<Response> {
    Ok(redirect(&account_url(&state, "password"))?)
}

async fn passkey_endpoints(State(state): State<AppState>) -> ApiResult<Response> {
    // The document itself tells a password manager that the site has passkeys.
    let view = state.control_plane.plane().view();
    if tenant_of_host(&view).is_some_and(|entry| entry.tenant.settings.passkey_domain().is_none()) {
        return Err(Code::RouteNotFound.into());
    }
    let url = account_url(&state, "passkeys");
    Ok(Json(json!({"enroll": url, "manage": url})).into_response())
}

fn account_url(state: &AppState, page: &str) -> String {
    let (view, installation) =
        (state.control_plane.plane().view(), state.settings.server.public_url.as_str());
    let base = tenant_of_host(&view).map_or(installation, |entry| entry.tenant.public_url(installation));
    format!("{base}/account/{page}")
}
