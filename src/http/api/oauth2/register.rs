//! POST /oauth2/register.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use hellojohn_service::oauth::{AgentRegistrationRequest, OAuthService, TenantHint};

use crate::ApiResult;
use crate::server::extract::{JsonBody, PathTenant};

pub(super) async fn register(
    State(oauth): State<OAuthService>,
    PathTenant(path): PathTenant,
    JsonBody(request): JsonBody<AgentRegistrationRequest>,
) -> ApiResult<Response> {
    let registration = oauth.register_agent(&TenantHint { path, ..TenantHint::default() }, &request)?;
    Ok((StatusCode::CREATED, Json(registration)).into_response())
}
