//! POST /v1/mfa/recovery/rotate.

use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use hellojohn_crypto::recovery_code::RecoveryCodeForm;
use hellojohn_crypto::secret::SecretString;
use hellojohn_service::audit::Requester;
use hellojohn_service::own_account::OwnAccountService;
use serde::Serialize;

use super::disable::BothFactorsBody;
use super::proof::required_proof;
use crate::ApiResult;
use crate::server::extract::{Caller, Extracted, JsonBody};

#[derive(Serialize)]
struct RecoveryCodesBody<'a> {
    recovery_codes: Vec<&'a str>,
}

pub(super) async fn rotate(
    State(account): State<OwnAccountService>,
    Caller(principal): Caller,
    Extracted(requester): Extracted<Requester>,
    JsonBody(body): JsonBody<BothFactorsBody>,
) -> ApiResult<Response> {
    let proof = required_proof(body.code, body.recovery_code)?;
    let codes = account
        .rotate_recovery_codes(&requester, &principal, &body.password, &proof, RecoveryCodeForm::Letters)
        .await?;
    let recovery_codes = codes.iter().map(SecretString::expose).collect();
    Ok(Json(RecoveryCodesBody { recovery_codes }).into_response())
}
