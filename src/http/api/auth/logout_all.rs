//! POST /v1/auth/logout-all.

use axum::extract::State;
use axum::http::StatusCode;
use hellojohn_service::audit::Requester;
use hellojohn_service::login::LoginService;

use crate::ApiResult;
use crate::server::extract::{Caller, Extracted};

pub(super) async fn logout_all(
    State(login_service): State<LoginService>,
    Caller(principal): Caller,
    Extracted(requester): Extracted<Requester>,
) -> ApiResult<StatusCode> {
    login_service.sessions().logout_all(&requester, &principal).await?;
    Ok(StatusCode::NO_CONTENT)
}
