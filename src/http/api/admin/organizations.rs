//! Organizations and their members. User plane: every node answers.

use axum::Json;
use axum::extract::{RawQuery, State};
use axum::http::StatusCode;
use hellojohn_api::operations::organizations::{
    CreateOrganization, DeleteOrganization, EditOrganization, GetOrganization, GetOrganizationMember,
    ListOrganizationMembers, ListOrganizations, ListUserOrganizations, NewOrganization, OrganizationBody,
    OrganizationMemberBody, OrganizationMemberChange, OrganizationMemberSearch, OrganizationPatch,
    OrganizationSearch, PutOrganizationMember, RemoveOrganizationMember, UserOrganization,
};
use hellojohn_api::page::CountedPage;
use hellojohn_control::Slug;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::organizations::OrganizationRef;
use hellojohn_domain::values::pasted;
use hellojohn_service::audit::Administrator;
use hellojohn_service::organizations::{FoundPage, OrganizationService};
use hellojohn_store::pg::organizations::list::{OrganizationOrder, OrganizationQuery};
use hellojohn_store::pg::organizations::members::OrganizationMemberQuery;
use hellojohn_store::pg::users::sorting::UserOrder;

use super::filters::{
    check_exact_filter, parse_email_filter, parse_filter, parse_search, parse_switch, read_custom_filters,
};
use crate::server::extract::{Extracted, JsonBody, Page, PageOf, Query, QueryTenant, Segment};
use crate::server::state::AppState;
use crate::{ApiResult, Surface};

pub(super) fn surface() -> Surface<AppState> {
    Surface::new()
        .serve(ListOrganizations, list)
        .serve(CreateOrganization, create)
        .serve(GetOrganization, get)
        .serve(EditOrganization, edit)
        .serve(DeleteOrganization, delete)
        .serve(ListOrganizationMembers, members)
        .serve(GetOrganizationMember, get_member)
        .serve(PutOrganizationMember, put_member)
        .serve(RemoveOrganizationMember, remove_member)
        .serve(ListUserOrganizations, of_user)
}

async fn list(
    State(organizations): State<OrganizationService>,
    Extracted(by): Extracted<Administrator>,
    QueryTenant(tenant): QueryTenant,
    Query(search): Query<OrganizationSearch>,
    RawQuery(raw_query): RawQuery,
    page: Page,
) -> ApiResult<Json<CountedPage<OrganizationBody>>> {
    let after = page.after(str::parse)?;
    let search = OrganizationQuery {
        text: search_text(search.q.as_deref()),
        words: parse_search(search.search.as_deref())?,
        slug: search.slug,
        custom: read_custom_filters(raw_query.as_deref().unwrap_or_default())?,
        order: parse_filter("sort", search.sort, str::parse::<OrganizationOrder>)?,
        has_total: parse_switch("total", search.total)?,
        has_member_counts: parse_switch("summary", search.summary)?,
    };
    let found =
        Box::pin(organizations.list_organizations(&by, &tenant, &search, after.as_ref(), page.limit)).await?;
    Ok(answer_found(found))
}

pub(crate) fn answer_found<T>(found: FoundPage<T, impl ToString>) -> Json<CountedPage<T>> {
    let FoundPage { items, next, total } = found;
    Json(CountedPage { items, next_cursor: next.map(|place| Page::cursor_after(&place.to_string())), total })
}

/// PostgreSQL refuses a text with NUL.
fn search_text(q: Option<&str>) -> String {
    pasted::trim(q.unwrap_or_default()).replace('\0', " ")
}

async fn create(
    State(organizations): State<OrganizationService>,
    Extracted(by): Extracted<Administrator>,
    QueryTenant(tenant): QueryTenant,
    JsonBody(new): JsonBody<NewOrganization>,
) -> ApiResult<(StatusCode, Json<OrganizationBody>)> {
    Ok((StatusCode::CREATED, Json(Box::pin(organizations.create_organization(&by, &tenant, &new)).await?)))
}

async fn get(
    State(organizations): State<OrganizationService>,
    Extracted(by): Extracted<Administrator>,
    QueryTenant(tenant): QueryTenant,
    Segment(named): Segment<OrganizationRef>,
) -> ApiResult<Json<OrganizationBody>> {
    Ok(Json(organizations.read_organization(&by, &tenant, &named).await?))
}

async fn edit(
    State(organizations): State<OrganizationService>,
    Extracted(by): Extracted<Administrator>,
    QueryTenant(tenant): QueryTenant,
    Segment(named): Segment<OrganizationRef>,
    JsonBody(patch): JsonBody<OrganizationPatch>,
) -> ApiResult<Json<OrganizationBody>> {
    Ok(Json(Box::pin(organizations.edit_organization(&by, &tenant, &named, &patch)).await?))
}

async fn delete(
    State(organizations): State<OrganizationService>,
    Extracted(by): Extracted<Administrator>,
    QueryTenant(tenant): QueryTenant,
    Segment(named): Segment<OrganizationRef>,
) -> ApiResult<StatusCode> {
    Box::pin(organizations.delete_organization(&by, &tenant, &named)).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub(crate) fn parse_member_search(search: OrganizationMemberSearch) -> ApiResult<OrganizationMemberQuery> {
    check_exact_filter("role", search.role.as_deref())?;
    Ok(OrganizationMemberQuery {
        text: search_text(search.q.as_deref()),
        email: parse_email_filter(search.email)?,
        role: search.role.map(|role| pasted::trim(&role).to_ascii_lowercase()),
        words: parse_search(search.search.as_deref())?,
        order: parse_filter("sort", search.sort, parse_member_order)?,
        has_total: parse_switch("total", search.total)?,
    })
}

/// Owners must not learn from the order when their members have logged in.
fn parse_member_order(text: &str) -> Result<UserOrder, &'static str> {
    let order = text.parse::<UserOrder>().ok().filter(|order| order.is_alphabetical());
    order.ok_or("must be name_asc, name_desc, email_asc or email_desc")
}

async fn members(
    State(organizations): State<OrganizationService>,
    Extracted(by): Extracted<Administrator>,
    QueryTenant(tenant): QueryTenant,
    Segment(named): Segment<OrganizationRef>,
    Query(search): Query<OrganizationMemberSearch>,
    page: Page,
) -> ApiResult<Json<CountedPage<OrganizationMemberBody>>> {
    let after = page.after(str::parse)?;
    let search = parse_member_search(search)?;
    let found =
        organizations.list_organization_members(&by, &tenant, &named, &search, after.as_ref(), page.limit);
    Ok(answer_found(Box::pin(found).await?))
}

async fn get_member(
    State(organizations): State<OrganizationService>,
    Extracted(by): Extracted<Administrator>,
    QueryTenant(tenant): QueryTenant,
    Segment(named): Segment<OrganizationRef>,
    Segment(id): Segment<UserId>,
) -> ApiResult<Json<OrganizationMemberBody>> {
    Ok(Json(Box::pin(organizations.read_organization_member(&by, &tenant, &named, id)).await?))
}

async fn put_member(
    State(organizations): State<OrganizationService>,
    Extracted(by): Extracted<Administrator>,
    QueryTenant(tenant): QueryTenant,
    Segment(named): Segment<OrganizationRef>,
    Segment(id): Segment<UserId>,
    JsonBody(change): JsonBody<OrganizationMemberChange>,
) -> ApiResult<Json<OrganizationMemberBody>> {
    Ok(Json(Box::pin(organizations.put_organization_member(&by, &tenant, &named, id, &change)).await?))
}

async fn remove_member(
    State(organizations): State<OrganizationService>,
    Extracted(by): Extracted<Administrator>,
    QueryTenant(tenant): QueryTenant,
    Segment(named): Segment<OrganizationRef>,
    Segment(id): Segment<UserId>,
) -> ApiResult<StatusCode> {
    Box::pin(organizations.remove_organization_member(&by, &tenant, &named, id)).await?;
    Ok(StatusCode::NO_CONTENT)
}

async fn of_user(
    State(organizations): State<OrganizationService>,
    Extracted(by): Extracted<Administrator>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
    page: Page,
) -> ApiResult<Json<PageOf<UserOrganization>>> {
    let after = page.after(Slug::parse)?;
    let found = organizations.organizations_of_user(&by, &tenant, id, after.as_ref(), page.limit + 1).await?;
    Ok(Json(page.answer(found, |item| item.organization.slug.as_str())))
}
