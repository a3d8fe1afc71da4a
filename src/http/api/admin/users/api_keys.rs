//! GET /v1/admin/users/{user_id}/keys, and DELETE of one of them.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use hellojohn_api::operations::api_keys::ApiKeyList;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::sessions::api_key::ApiKeyId;
use hellojohn_service::audit::Administrator;
use hellojohn_service::users::UserService;

use crate::ApiResult;
use crate::server::extract::{Extracted, QueryTenant, Segment};

pub(super) async fn list(
    State(users): State<UserService>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
    Extracted(by): Extracted<Administrator>,
) -> ApiResult<Json<ApiKeyList>> {
    Ok(Json(ApiKeyList { items: users.api_keys_of_user(&by, &tenant, id).await? }))
}

pub(super) async fn revoke(
    State(users): State<UserService>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
    Segment(key): Segment<ApiKeyId>,
    Extracted(by): Extracted<Administrator>,
) -> ApiResult<StatusCode> {
    users.revoke_api_key_of_user(&by, &tenant, id, key).await?;
    Ok(StatusCode::NO_CONTENT)
}
