//! Whether a user may open an application, and what that would receive.

use axum::Json;
use axum::extract::State;
use hellojohn_api::operations::rbac::{AccessQuery, ClaimsPreview, ClaimsPreviewQuery, UserAccess};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_service::audit::Administrator;
use hellojohn_service::users::UserService;

use crate::ApiResult;
use crate::server::extract::{Extracted, Query, QueryTenant, Segment};

pub(super) async fn get(
    State(users): State<UserService>,
    Extracted(by): Extracted<Administrator>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
    Query(query): Query<AccessQuery>,
) -> ApiResult<Json<UserAccess>> {
    Ok(Json(users.access_of_user(&by, &tenant, id, &query.client_id).await?))
}

pub(super) async fn preview(
    State(users): State<UserService>,
    Extracted(by): Extracted<Administrator>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
    Query(query): Query<ClaimsPreviewQuery>,
) -> ApiResult<Json<ClaimsPreview>> {
    Ok(Json(Box::pin(users.preview_claims(&by, &tenant, id, &query)).await?))
}
