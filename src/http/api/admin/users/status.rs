//! POST /v1/admin/users/{user_id}/disable, enable and unlock. Idempotent.

use axum::extract::State;
use axum::response::Response;
use hellojohn_domain::user::UserId;
use hellojohn_service::audit::Administrator;
use hellojohn_service::people::PeopleService;

use super::shown;
use crate::ApiResult;
use crate::server::extract::{Extracted, QueryTenant, Segment};

pub(super) async fn disable(
    State(people): State<PeopleService>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
    Extracted(by): Extracted<Administrator>,
) -> ApiResult<Response> {
    Ok(shown(people.disable_user(&by, &tenant, id).await?))
}

pub(super) async fn enable(
    State(people): State<PeopleService>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
    Extracted(by): Extracted<Administrator>,
) -> ApiResult<Response> {
    Ok(shown(people.enable_user(&by, &tenant, id).await?))
}

pub(super) async fn unlock(
    State(people): State<PeopleService>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
    Extracted(by): Extracted<Administrator>,
) -> ApiResult<Response> {
    Ok(shown(people.unlock_user(&by, &tenant, id).await?))
}
