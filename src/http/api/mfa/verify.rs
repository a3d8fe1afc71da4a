//! POST /v1/mfa/totp/verify.

use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use hellojohn_crypto::recovery_code::RecoveryCodeForm;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::mfa::TotpCode;
use hellojohn_service::audit::Requester;
use hellojohn_service::own_account::OwnAccountService;
use serde::{Deserialize, Serialize};

use crate::ApiResult;
use crate::server::extract::{Caller, Extracted, JsonBody};

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct VerifyTotpBody {
    code: TotpCode,
}

#[derive(Serialize)]
struct TotpEnabledBody<'a> {
    enabled: bool,
    recovery_codes: Vec<&'a str>,
}

pub(super) async fn verify(
    State(account): State<OwnAccountService>,
    Caller(principal): Caller,
    Extracted(requester): Extracted<Requester>,
    JsonBody(body): JsonBody<VerifyTotpBody>,
) -> ApiResult<Response> {
    let codes = account.verify_totp(&requester, &principal, &body.code, RecoveryCodeForm::Letters).await?;
    let recovery_codes = codes.iter().map(SecretString::expose).collect();
    Ok(Json(TotpEnabledBody { enabled: true, recovery_codes }).into_response())
}
