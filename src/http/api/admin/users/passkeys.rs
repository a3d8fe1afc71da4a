//! GET /v1/admin/users/{user_id}/passkeys, and DELETE of one of them.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use hellojohn_api::operations::users::UserPasskeys;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_service::audit::Administrator;
use hellojohn_service::users::{PasskeyId, UserService};

use crate::ApiResult;
use crate::server::extract::{Extracted, QueryTenant, Segment};

pub(super) async fn list(
    State(users): State<UserService>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
    Extracted(by): Extracted<Administrator>,
) -> ApiResult<Json<UserPasskeys>> {
    Ok(Json(UserPasskeys { items: users.passkeys_of_user(&by, &tenant, id).await? }))
}

pub(super) async fn remove(
    State(users): State<UserService>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
    Segment(passkey): Segment<PasskeyId>,
    Extracted(by): Extracted<Administrator>,
) -> ApiResult<StatusCode> {
    users.remove_passkey_of_user(&by, &tenant, id, passkey).await?;
    Ok(StatusCode::NO_CONTENT)
}
