//! PUT and DELETE /v1/me/picture.

use axum::Json;
use axum::extract::{Request, State};
use axum::http::StatusCode;
use hellojohn_api::operations::me::MeBody;
use hellojohn_service::audit::Requester;
use hellojohn_service::own_account::OwnAccountService;

use crate::ApiResult;
use crate::server::extract::{Caller, Extracted, upload};

pub(super) async fn put(
    State(account): State<OwnAccountService>,
    Caller(principal): Caller,
    Extracted(requester): Extracted<Requester>,
    request: Request,
) -> ApiResult<Json<MeBody>> {
    let user =
        account.upload_picture(&requester, &principal, Box::pin(upload::read_picture(request))).await?;
    super::me_response(&account, user, principal)
}

pub(super) async fn delete(
    State(account): State<OwnAccountService>,
    Caller(principal): Caller,
    Extracted(requester): Extracted<Requester>,
) -> ApiResult<StatusCode> {
    account.remove_picture(&requester, &principal).await?;
    Ok(StatusCode::NO_CONTENT)
}
