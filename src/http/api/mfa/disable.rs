//! POST /v1/mfa/totp/disable.

use axum::extract::State;
use axum::http::StatusCode;
use hellojohn_api::operations::mfa::BothFactorsBody;
use hellojohn_service::audit::Requester;
use hellojohn_service::own_account::OwnAccountService;

use super::proof::required_proof;
use crate::ApiResult;
use crate::server::extract::{Caller, Extracted, JsonBody};

pub(super) async fn disable(
    State(account): State<OwnAccountService>,
    Caller(principal): Caller,
    Extracted(requester): Extracted<Requester>,
    JsonBody(body): JsonBody<BothFactorsBody>,
) -> ApiResult<StatusCode> {
    let proof = required_proof(body.code, body.recovery_code)?;
    account.disable_totp(&requester, &principal, &body.password, &proof).await?;
    Ok(StatusCode::NO_CONTENT)
}
