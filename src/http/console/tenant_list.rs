//! The list of tenants, and the form for a new one.

use axum::http::{Method, StatusCode};
use hellojohn_control::documents::TenantStatus;
use hellojohn_control::format::ACCESS_FORMAT;
use hellojohn_control::{Slug, Timestamp};
use hellojohn_domain::derived_slug::derive_slug;
use hellojohn_service::WriteCondition;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::Shown;
use super::api::ApiProblem;
use super::visit::{Visit, go_to, with_query};
use crate::server::extract::PageOf;

/// Tenants on a page.
const PAGE: usize = 50;

/// A tenant of the API's list, with the counts that need no database.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct TenantRow {
    slug: Slug,
    name: String,
    status: TenantStatus,
    created_at: Timestamp,
    #[serde(skip_deserializing)]
    applications: usize,
    #[serde(skip_deserializing)]
    groups: usize,
    #[serde(skip_deserializing)]
    managed_by_files: bool,
}

#[derive(Serialize)]
struct NewTenantForm<'a> {
    name: &'a str,
    short_name: &'a str,
    is_malformed: bool,
}

pub(super) async fn list(visit: Visit) -> Shown {
    if visit.is_post() || !visit.value("new").is_empty() {
        return create(&visit).await;
    }
    let page = find_tenants(&visit, PAGE).await?;
    visit.show("tenants", json!({"page": page, "q": visit.value("q")}))
}

/// The tenants that the request's `q` and `cursor` select.
pub(super) async fn find_tenants(visit: &Visit, limit: usize) -> Result<PageOf<TenantRow>, ApiProblem> {
    let limit = limit.to_string();
    let query = [("q", visit.value("q")), ("cursor", visit.value("cursor")), ("limit", limit.as_str())];
    let mut page: PageOf<TenantRow> = visit.read(&with_query("/v1/admin/tenants", &query)).await?;
    let view = visit.app().control_plane.plane().view();
    for row in &mut page.items {
        if let Some(entry) = view.tenant(&row.slug) {
            row.applications = entry.clients.len();
            row.groups = entry.tenant.settings.groups.len();
            row.managed_by_files = entry.tenant.settings.managed_by_files;
        }
    }
    Ok(page)
}

async fn create(visit: &Visit) -> Shown {
    visit.rights().check_installation()?;
    let (name, short_name) = (visit.value("name"), visit.value("slug"));
    let form = NewTenantForm { name, short_name, is_malformed: false };
    if !visit.is_post() {
        return visit.show("tenant_new", form);
    }
    let slug =
        if short_name.is_empty() { derive_slug(name) } else { Slug::parse(&short_name.to_lowercase()).ok() };
    let Some(slug) = slug else {
        let mut page = visit.show("tenant_new", NewTenantForm { is_malformed: true, ..form })?;
        *page.status_mut() = StatusCode::UNPROCESSABLE_ENTITY;
        return Ok(page);
    };
    // With an issuer and endpoints of its own, a tenant's applications cannot let in the users of another.
    let mut settings =
        json!({"issuerMode": "path", "discoveryEndpoints": "tenant", "selfRegistration": false});
    if visit.app().control_plane.plane().view().format() >= ACCESS_FORMAT {
        settings["passwordPolicy"] = json!({"refusePredictable": true});
    }
    let tenant = json!({"name": Some(name).filter(|name| !name.is_empty()), "settings": settings});
    match visit.call(Method::PUT, &format!("/v1/admin/tenants/{slug}"), &tenant, WriteCondition::Absent).await
    {
        Ok(_) => go_to(&format!("/tenants/{slug}/overview?done=tenant_created")),
        Err(problem) => visit.show_again(
            "tenant_new",
            NewTenantForm { short_name: slug.as_str(), ..form },
            Some(&problem),
        ),
    }
}
