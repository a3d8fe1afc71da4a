//! GET /v1/mfa: the account's second factors, without secrets.

use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use hellojohn_control::Timestamp;
use hellojohn_service::own_account::OwnAccountService;
use serde::Serialize;

use crate::ApiResult;
use crate::server::extract::Caller;

#[derive(Serialize)]
struct MfaStatusBody {
    totp_enabled: bool,
    totp_enabled_at: Option<Timestamp>,
    recovery_codes_left: u32,
    trusted_devices: u64,
}

pub(super) async fn status(
    State(account): State<OwnAccountService>,
    Caller(principal): Caller,
) -> ApiResult<Response> {
    let status = account.mfa_status(&principal).await?;
    let answer = MfaStatusBody {
        totp_enabled: status.totp_since.is_some(),
        totp_enabled_at: status.totp_since,
        recovery_codes_left: status.recovery_codes_left,
        trusted_devices: status.trusted_devices,
    };
    Ok(Json(answer).into_response())
}
