//! POST /v1/mfa/sms/send.

use axum::extract::State;
use axum::http::StatusCode;
use hellojohn_crypto::secret::SecretString;
use hellojohn_service::audit::Requester;
use hellojohn_service::login::LoginService;
use serde::Deserialize;

use crate::ApiResult;
use crate::server::extract::{Extracted, JsonBody};

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct SendSmsBody {
    #[serde(alias = "mfaToken")]
    mfa_token: SecretString,
}

pub(super) async fn send_sms(
    State(login_service): State<LoginService>,
    Extracted(requester): Extracted<Requester>,
    JsonBody(body): JsonBody<SendSmsBody>,
) -> ApiResult<StatusCode> {
    login_service.second_factors().send_sms_code(&requester, &body.mfa_token).await?;
    Ok(StatusCode::NO_CONTENT)
}
