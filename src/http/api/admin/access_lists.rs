//! Who may open an application, and which applications a user may open.

use axum::Json;
use axum::extract::State;
use hellojohn_api::operations::access_lists::{
    AllowedApplication, AllowedUser, ListAllowedApplications, ListAllowedUsers,
};
use hellojohn_api::page::CountedPage;
use hellojohn_control::{ClientId, Slug};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_service::audit::Administrator;
use hellojohn_service::users::UserService;

use crate::server::extract::{Extracted, Page, QueryTenant, Segment};
use crate::server::state::AppState;
use crate::{ApiResult, Surface};

pub(super) fn surface() -> Surface<AppState> {
    Surface::new().serve(ListAllowedUsers, list_users).serve(ListAllowedApplications, list_applications)
}

async fn list_users(
    State(users): State<UserService>,
    Extracted(by): Extracted<Administrator>,
    Segment(slug): Segment<Slug>,
    Segment(client_id): Segment<ClientId>,
    page: Page,
) -> ApiResult<Json<CountedPage<AllowedUser>>> {
    let after = page.after(str::parse::<UserId>)?;
    let (found, total) =
        Box::pin(users.list_allowed_users(&by, &slug, &client_id, after, page.limit + 1)).await?;
    Ok(Json(page.answer(found, |item: &AllowedUser| &item.id).with_total(total)))
}

async fn list_applications(
    State(users): State<UserService>,
    Extracted(by): Extracted<Administrator>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
    page: Page,
) -> ApiResult<Json<CountedPage<AllowedApplication>>> {
    let after = page.after(ClientId::parse)?;
    let (found, total) =
        Box::pin(users.list_allowed_applications(&by, &tenant, id, after.as_ref(), page.limit + 1)).await?;
    Ok(Json(page.answer(found, |item: &AllowedApplication| &item.client_id).with_total(Some(total))))
}
