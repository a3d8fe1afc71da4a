//! POST /v1/mfa/recovery/rotate.

use axum::Json;
use axum::extract::State;
use hellojohn_api::operations::mfa::{BothFactorsBody, RecoveryCodesBody};
use hellojohn_crypto::recovery_code::RecoveryCodeForm;
use hellojohn_service::audit::Requester;
use hellojohn_service::own_account::OwnAccountService;

use super::proof::required_proof;
use crate::ApiResult;
use crate::server::extract::{Caller, Extracted, JsonBody};

pub(super) async fn rotate(
    State(account): State<OwnAccountService>,
    Caller(principal): Caller,
    Extracted(requester): Extracted<Requester>,
    JsonBody(body): JsonBody<BothFactorsBody>,
) -> ApiResult<Json<RecoveryCodesBody>> {
    let proof = required_proof(body.code, body.recovery_code)?;
    let recovery_codes = account
        .rotate_recovery_codes(&requester, &principal, &body.password, &proof, RecoveryCodeForm::Letters)
        .await?;
    Ok(Json(RecoveryCodesBody { recovery_codes }))
}
