//! The receipt of a leaver.

use axum::Json;
use axum::extract::State;
use hellojohn_api::operations::receipt::LeaverReceipt;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_service::audit::Administrator;
use hellojohn_service::users::UserService;

use crate::ApiResult;
use crate::server::extract::{Extracted, QueryTenant, Segment};

pub(super) async fn get(
    State(users): State<UserService>,
    Extracted(by): Extracted<Administrator>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
) -> ApiResult<Json<LeaverReceipt>> {
    Ok(Json(users.receipt_of_user(&by, &tenant, id).await?))
}
