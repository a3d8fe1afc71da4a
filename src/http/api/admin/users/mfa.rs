//! GET and DELETE /v1/admin/users/{user_id}/mfa. Idempotent.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use hellojohn_api::operations::users::UserFactors;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_service::audit::Administrator;
use hellojohn_service::users::UserService;

use crate::ApiResult;
use crate::server::extract::{Extracted, QueryTenant, Segment};

pub(super) async fn get(
    State(users): State<UserService>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
    Extracted(by): Extracted<Administrator>,
) -> ApiResult<Json<UserFactors>> {
    let methods = users.factors_of_user(&by, &tenant, id).await?;
    Ok(Json(UserFactors { methods: methods.into_iter().map(str::to_owned).collect() }))
}

pub(super) async fn reset(
    State(users): State<UserService>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
    Extracted(by): Extracted<Administrator>,
) -> ApiResult<StatusCode> {
    users.reset_mfa_of_user(&by, &tenant, id).await?;
    Ok(StatusCode::NO_CONTENT)
}
