//! Tenants.

use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use hellojohn_api::operations::tenants::{
    DeleteTenant, DiscoverableIssuers, GetTenant, ListDiscoverableIssuers, ListTenants, PutTenant,
    PutTenantQuery, ShownTenant, TenantFilter,
};
use hellojohn_control::{Slug, TenantEntry};
use hellojohn_service::WriteContext;
use hellojohn_service::control_plane::ControlPlaneService;
use hellojohn_service::oauth::OAuthService;
use hellojohn_service::user_store::UserStores;

use super::answer::{AdminAnswer, deletion_answer};
use super::body::{self, Object};
use super::clients::search_text;
use super::filters::parse_search;
use crate::server::extract::{Caller, Extracted, JsonBody, Page, PageOf, Query, Segment};
use crate::server::read_view::ReadView;
use crate::server::state::AppState;
use crate::{ApiResult, Surface};

pub(super) fn surface() -> Surface<AppState> {
    Surface::new()
        .serve(ListTenants, list)
        .serve(GetTenant, get)
        .serve(ListDiscoverableIssuers, list_discoverable_issuers)
        .serve(PutTenant, put)
        .serve(DeleteTenant, delete)
}

async fn list(
    ReadView(view): ReadView,
    Caller(caller): Caller,
    Query(filter): Query<TenantFilter>,
    page: Page,
) -> ApiResult<AdminAnswer<PageOf<ShownTenant>>> {
    let after = page.after(Slug::parse)?;
    let (own, q) = (caller.rights.own_tenant(), search_text(filter.q)?);
    let words = parse_search(filter.search.as_deref())?;
    let is_shown = |entry: &&Arc<TenantEntry>| {
        let (slug, name) = (&entry.tenant.slug, &entry.tenant.name);
        own.is_none_or(|own| own == slug)
            && (slug.as_str().contains(&q) || name.to_lowercase().contains(&q))
            && words.matches(&[name.as_str(), slug.as_str()])
    };
    let found = view.tenants_after(after.as_ref()).filter(is_shown).take(page.limit + 1);
    let items: Vec<ShownTenant> = found.map(|entry| ShownTenant(Arc::clone(&entry.tenant))).collect();
    Ok(AdminAnswer::list(view.applied_index(), page.answer(items, |shown| shown.0.slug.as_str())))
}

async fn get(
    ReadView(view): ReadView,
    Caller(caller): Caller,
    Segment(slug): Segment<Slug>,
) -> ApiResult<AdminAnswer<ShownTenant>> {
    let entry = caller.rights.tenant(&view, &slug)?;
    let tenant = Arc::clone(&entry.tenant);
    Ok(AdminAnswer::at(view.applied_index(), tenant.revision, ShownTenant(tenant)))
}

async fn list_discoverable_issuers(
    State(oauth): State<OAuthService>,
    ReadView(view): ReadView,
    Caller(caller): Caller,
    Segment(slug): Segment<Slug>,
) -> ApiResult<AdminAnswer<DiscoverableIssuers>> {
    let tenant = Arc::clone(&caller.rights.tenant(&view, &slug)?.tenant);
    let issuers = oauth.find_discoverable_issuers(&tenant).await;
    Ok(AdminAnswer::list(view.applied_index(), DiscoverableIssuers { issuers }))
}

async fn put(
    State(control_plane): State<ControlPlaneService>,
    State(stores): State<UserStores>,
    Segment(slug): Segment<Slug>,
    Query(query): Query<PutTenantQuery>,
    Extracted(context): Extracted<WriteContext>,
    JsonBody(body): JsonBody<Object>,
) -> ApiResult<AdminAnswer<ShownTenant>> {
    let input = body::tenant(body, &slug)?;
    if query.changes_clients() {
        let (tenant, index) =
            Box::pin(control_plane.put_tenant_with_offers(&context, &slug, input, &query)).await?;
        return Ok(AdminAnswer::at(index, tenant.revision, ShownTenant(tenant)));
    }
    if query.force.as_deref() != Some("1") && stores.new_database(&slug, &input).is_some() {
        control_plane.check_tenant(&context.principal.rights, &slug, input.clone())?;
        Box::pin(stores.check_database_change(&slug, &input)).await?;
    }
    let (tenant, created, index) = control_plane.put_tenant(&context, &slug, input).await?;
    Ok(AdminAnswer::at(index, tenant.revision, ShownTenant(tenant)).created(created))
}

async fn delete(
    State(control_plane): State<ControlPlaneService>,
    Segment(slug): Segment<Slug>,
    Extracted(context): Extracted<WriteContext>,
) -> ApiResult<Response> {
    Ok(deletion_answer(&control_plane.delete_tenant(&context, &slug).await?))
}
