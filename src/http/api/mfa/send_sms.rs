//! POST /v1/mfa/sms/send.

use axum::extract::State;
use axum::http::StatusCode;
use hellojohn_api::operations::mfa::SendSmsBody;
use hellojohn_service::audit::Requester;
use hellojohn_service::login::LoginService;

use crate::ApiResult;
use crate::server::extract::{Extracted, JsonBody};

pub(super) async fn send_sms(
    State(login_service): State<LoginService>,
    Extracted(requester): Extracted<Requester>,
    JsonBody(body): JsonBody<SendSmsBody>,
) -> ApiResult<StatusCode> {
    login_service.second_factors().send_sms_code(&requester, &body.mfa_token).await?;
    Ok(StatusCode::NO_CONTENT)
}
