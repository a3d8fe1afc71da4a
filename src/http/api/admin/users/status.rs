//! POST /v1/admin/users/{user_id}/disable, enable and unlock. Idempotent.

use axum::Json;
use axum::extract::State;
use hellojohn_api::operations::users::UserAnswer;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_service::audit::Administrator;
use hellojohn_service::users::UserService;

use super::user_response;
use crate::ApiResult;
use crate::server::extract::{Extracted, QueryTenant, Segment};

pub(super) async fn disable(
    State(users): State<UserService>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
    Extracted(by): Extracted<Administrator>,
) -> ApiResult<Json<UserAnswer>> {
    Ok(user_response(users.disable_user(&by, &tenant, id).await?))
}

pub(super) async fn enable(
    State(users): State<UserService>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
    Extracted(by): Extracted<Administrator>,
) -> ApiResult<Json<UserAnswer>> {
    Ok(user_response(users.enable_user(&by, &tenant, id).await?))
}

pub(super) async fn unlock(
    State(users): State<UserService>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
    Extracted(by): Extracted<Administrator>,
) -> ApiResult<Json<UserAnswer>> {
    Ok(user_response(users.unlock_user(&by, &tenant, id).await?))
}
