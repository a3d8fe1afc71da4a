//! Support opens an application as a user.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use hellojohn_api::operations::impersonations::{
    EndImpersonation, ImpersonationList, ListImpersonations, NewImpersonation, StartImpersonation,
    StartedImpersonation,
};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::sessions::refresh_token::FamilyId;
use hellojohn_service::audit::Administrator;
use hellojohn_service::users::UserService;

use crate::server::extract::{Caller, Extracted, JsonBody, QueryTenant, Segment};
use crate::server::state::AppState;
use crate::{ApiResult, Surface};

pub(super) fn surface() -> Surface<AppState> {
    Surface::new()
        .serve(StartImpersonation, start)
        .serve(ListImpersonations, list)
        .serve(EndImpersonation, end)
}

async fn start(
    State(users): State<UserService>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
    Caller(caller): Caller,
    Extracted(by): Extracted<Administrator>,
    JsonBody(new): JsonBody<NewImpersonation>,
) -> ApiResult<(StatusCode, Json<StartedImpersonation>)> {
    Ok((StatusCode::CREATED, Json(users.start_impersonation(&by, &caller, (&tenant, id), &new).await?)))
}

async fn list(
    State(users): State<UserService>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
    Extracted(by): Extracted<Administrator>,
) -> ApiResult<Json<ImpersonationList>> {
    Ok(Json(ImpersonationList { items: users.list_impersonations(&by, &tenant, id).await? }))
}

async fn end(
    State(users): State<UserService>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
    Segment(session): Segment<FamilyId>,
    Extracted(by): Extracted<Administrator>,
) -> ApiResult<StatusCode> {
    users.end_impersonation(&by, &tenant, id, session).await?;
    Ok(StatusCode::NO_CONTENT)
}
