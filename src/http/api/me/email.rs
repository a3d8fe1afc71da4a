//! POST /v1/me/email/confirm.

use axum::extract::State;
use axum::http::StatusCode;
use hellojohn_api::operations::me::AddressCodeBody;
use hellojohn_service::audit::Requester;
use hellojohn_service::own_account::OwnAccountService;

use crate::ApiResult;
use crate::server::extract::{Caller, Extracted, JsonBody};

pub(super) async fn confirm(
    State(account): State<OwnAccountService>,
    Caller(principal): Caller,
    Extracted(requester): Extracted<Requester>,
    JsonBody(body): JsonBody<AddressCodeBody>,
) -> ApiResult<StatusCode> {
    account.confirm_address(&requester, &principal, &body.code).await?;
    Ok(StatusCode::NO_CONTENT)
}
