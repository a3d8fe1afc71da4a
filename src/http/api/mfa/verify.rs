//! POST /v1/mfa/totp/verify.

use axum::Json;
use axum::extract::State;
use hellojohn_api::operations::mfa::{TotpEnabledBody, VerifyTotpBody};
use hellojohn_crypto::recovery_code::RecoveryCodeForm;
use hellojohn_service::audit::Requester;
use hellojohn_service::own_account::OwnAccountService;

use crate::ApiResult;
use crate::server::extract::{Caller, Extracted, JsonBody};

pub(super) async fn verify(
    State(account): State<OwnAccountService>,
    Caller(principal): Caller,
    Extracted(requester): Extracted<Requester>,
    JsonBody(body): JsonBody<VerifyTotpBody>,
) -> ApiResult<Json<TotpEnabledBody>> {
    let recovery_codes =
        account.verify_totp(&requester, &principal, &body.code, RecoveryCodeForm::Letters).await?;
    Ok(Json(TotpEnabledBody { enabled: true, recovery_codes }))
}
