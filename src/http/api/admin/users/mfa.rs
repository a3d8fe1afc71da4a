//! GET and DELETE /v1/admin/users/{user_id}/mfa. Idempotent.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use hellojohn_domain::user::UserId;
use hellojohn_service::audit::Administrator;
use hellojohn_service::people::PeopleService;
use serde::Serialize;

use crate::ApiResult;
use crate::server::extract::{Extracted, QueryTenant, Segment};

#[derive(Serialize)]
pub(super) struct UserFactors {
    methods: Vec<&'static str>,
}

pub(super) async fn get(
    State(people): State<PeopleService>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
    Extracted(by): Extracted<Administrator>,
) -> ApiResult<Json<UserFactors>> {
    Ok(Json(UserFactors { methods: people.factors_of_user(&by, &tenant, id).await? }))
}

pub(super) async fn reset(
    State(people): State<PeopleService>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
    Extracted(by): Extracted<Administrator>,
) -> ApiResult<StatusCode> {
    people.reset_mfa_of_user(&by, &tenant, id).await?;
    Ok(StatusCode::NO_CONTENT)
}
