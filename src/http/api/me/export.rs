//! GET /v1/me/export: everything that is stored of the caller.

use axum::Json;
use axum::extract::State;
use hellojohn_domain::users::export::UserExport;
use hellojohn_service::own_account::OwnAccountService;

use crate::ApiResult;
use crate::server::extract::Caller;

pub(super) async fn get(
    State(account): State<OwnAccountService>,
    Caller(principal): Caller,
) -> ApiResult<Json<UserExport>> {
    Ok(Json(account.export_own_data(&principal).await?))
}
