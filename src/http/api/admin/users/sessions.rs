//! GET and DELETE /v1/admin/users/{user_id}/sessions, and DELETE of one of them.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use hellojohn_api::operations::users::{EndedSessions, SessionBody};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::sessions::refresh_token::FamilyId;
use hellojohn_service::audit::Administrator;
use hellojohn_service::users::UserService;

use crate::ApiResult;
use crate::api::sessions::session_body;
use crate::server::extract::{Extracted, Page, PageOf, PathParam as _, QueryTenant, Segment};

pub(super) async fn list(
    State(users): State<UserService>,
    Extracted(by): Extracted<Administrator>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
    page: Page,
) -> ApiResult<Json<PageOf<SessionBody>>> {
    let sessions =
        users.list_sessions_of_user(&by, &tenant, id, page.after(FamilyId::parse)?, page.limit + 1).await?;
    let items = sessions.into_iter().map(session_body).collect();
    Ok(Json(page.answer(items, |session: &SessionBody| &session.id)))
}

pub(super) async fn end_one(
    State(users): State<UserService>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
    Segment(session): Segment<FamilyId>,
    Extracted(by): Extracted<Administrator>,
) -> ApiResult<StatusCode> {
    users.end_session_of_user(&by, &tenant, id, session).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub(super) async fn end_all(
    State(users): State<UserService>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
    Extracted(by): Extracted<Administrator>,
) -> ApiResult<Json<EndedSessions>> {
    let ended = users.end_sessions_of_user(&by, &tenant, id).await?;
    Ok(Json(EndedSessions { ended }))
}
