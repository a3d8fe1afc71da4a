//! POST /v1/mfa/totp/disable.

use axum::extract::State;
use axum::http::StatusCode;
use hellojohn_crypto::recovery_code::RecoveryCode;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::mfa::TotpCode;
use hellojohn_service::audit::Requester;
use hellojohn_service::own_account::OwnAccountService;
use serde::Deserialize;

use super::proof::required_proof;
use crate::ApiResult;
use crate::server::extract::{Caller, Extracted, JsonBody};

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct BothFactorsBody {
    pub(super) password: SecretString,
    #[serde(default)]
    pub(super) code: Option<TotpCode>,
    #[serde(default, alias = "recoveryCode")]
    pub(super) recovery_code: Option<RecoveryCode>,
}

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
