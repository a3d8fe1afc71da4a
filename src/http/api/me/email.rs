//! POST /v1/me/email/confirm.

use axum::extract::State;
use axum::http::StatusCode;
use hellojohn_crypto::secret::SecretString;
use hellojohn_service::audit::Requester;
use hellojohn_service::own_account::OwnAccountService;
use serde::Deserialize;

use crate::ApiResult;
use crate::server::extract::{Caller, Extracted, JsonBody};

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct AddressCodeBody {
    code: SecretString,
}

pub(super) async fn confirm(
    State(account): State<OwnAccountService>,
    Caller(principal): Caller,
    Extracted(requester): Extracted<Requester>,
    JsonBody(body): JsonBody<AddressCodeBody>,
) -> ApiResult<StatusCode> {
    account.confirm_address(&requester, &principal, &body.code).await?;
    Ok(StatusCode::NO_CONTENT)
}
