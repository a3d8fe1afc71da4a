//! Who may open an application, and which applications a user may open.

use axum::Json;
use axum::extract::State;
use hellojohn_api::operations::access_lists::{
    AllowedApplication, AllowedUser, AllowedUserSearch, ListAccessReview, ListAllowedApplications,
    ListAllowedUsers, ReviewedUser,
};
use hellojohn_api::page::{CountedPage, PageOf};
use hellojohn_control::{ClientId, Slug};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_service::audit::Administrator;
use hellojohn_service::users::{AllowedUserOrder, AllowedUserQuery, UserService};
use hellojohn_store::pg::users::search::UserCursor;

use super::filters::{parse_filter, parse_search, parse_switch};
use super::organizations::answer_found;
use crate::server::extract::{Extracted, Page, Query, QueryTenant, Segment};
use crate::server::state::AppState;
use crate::{ApiResult, Surface};

pub(super) fn surface() -> Surface<AppState> {
    Surface::new()
        .serve(ListAllowedUsers, list_users)
        .serve(ListAllowedApplications, list_applications)
        .serve(ListAccessReview, review_access)
}

async fn list_users(
    State(users): State<UserService>,
    Extracted(by): Extracted<Administrator>,
    Segment(slug): Segment<Slug>,
    Segment(client_id): Segment<ClientId>,
    Query(filter): Query<AllowedUserSearch>,
    page: Page,
) -> ApiResult<Json<CountedPage<AllowedUser>>> {
    let words = parse_search(filter.search.as_deref())?;
    let order = parse_filter("sort", filter.sort, str::parse::<AllowedUserOrder>)?;
    let has_total = parse_switch("total", filter.total)?;
    if order.is_some() || filter.search.is_some() {
        let after = page.after(str::parse::<UserCursor>)?;
        let query =
            AllowedUserQuery { words, order: order.unwrap_or_default(), has_total, after, limit: page.limit };
        let found = Box::pin(users.search_allowed_users(&by, &slug, &client_id, &query)).await?;
        return Ok(answer_found(found));
    }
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

async fn review_access(
    State(users): State<UserService>,
    Extracted(by): Extracted<Administrator>,
    Segment(slug): Segment<Slug>,
    page: Page,
) -> ApiResult<Json<PageOf<ReviewedUser>>> {
    let after = page.after(str::parse::<UserId>)?;
    let review = Box::pin(users.review_access(&by, &slug, after, page.limit)).await?;
    Ok(Json(page.answer_until(review.found, |item: &ReviewedUser| &item.id, review.stopped_at)))
}
