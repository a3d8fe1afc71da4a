//! The list of tenants, and the form for a new one.

use axum::http::StatusCode;
use hellojohn_api::operations::tenants::{ListTenants, PutTenant};
use hellojohn_control::documents::{Tenant, TenantStatus};
use hellojohn_control::{Slug, TenantEntry, Timestamp, field};
use hellojohn_domain::control_plane::recommended_settings::recommended_tenant;
use hellojohn_domain::values::derived_slug::derive_slug;
use hellojohn_http::pages::table::ListLayout;
use hellojohn_service::WriteCondition;
use serde::Serialize;
use serde_json::json;

use crate::Shown;
use crate::frame::visit::{Visit, go_to};

const TENANTS: ListLayout = ListLayout {
    name: "tenants",
    searched: &["name", "slug"],
    orders: &["name_asc", "slug_asc", "applications_desc", "groups_desc", "created_at_desc"],
    csv: &["name", "slug", "status", "applications", "groups", "managed_by_files", "created_at"],
    ..ListLayout::PLAIN
};

/// A tenant, with the counts that need no database.
#[derive(Debug, Serialize)]
struct TenantRow {
    slug: Slug,
    name: String,
    status: TenantStatus,
    created_at: Timestamp,
    applications: usize,
    groups: usize,
    managed_by_files: bool,
}

impl TenantRow {
    fn of(entry: &TenantEntry) -> Self {
        Self {
            slug: entry.tenant.slug.clone(),
            name: entry.tenant.name.clone(),
            status: entry.tenant.status,
            created_at: entry.tenant.created_at,
            applications: entry.clients.len(),
            groups: entry.tenant.settings.groups.len(),
            managed_by_files: entry.tenant.settings.managed_by_files,
        }
    }
}

#[derive(Serialize)]
struct NewTenantForm<'a> {
    name: &'a str,
    short_name: &'a str,
    is_malformed: bool,
}

pub(crate) async fn list(visit: Visit) -> Shown {
    if visit.is_post() || !visit.value("new").is_empty() {
        return create(&visit).await;
    }
    // The call checks the rights, and waits until this node has the visitor's last write.
    visit.send(ListTenants::call().limit(1)).await?;
    let (view, own) = (visit.app().control_plane.plane().view(), visit.rights().own_tenant());
    let visible = view.tenants().values().filter(|entry| own.is_none_or(|own| *own == entry.tenant.slug));
    visit.show_list("tenants", &TENANTS, visible.map(|entry| json!(TenantRow::of(entry))), json!({}))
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
    let format = visit.app().control_plane.plane().view().format();
    let mut tenant = recommended_tenant(format, visit.app().settings.server.public_url.url());
    field!(Tenant.name).set(&mut tenant, json!(visit.given("name")));
    match visit.call(PutTenant::call(&slug).patch(tenant).untyped, WriteCondition::Absent).await {
        Ok(_) => go_to(&format!("/tenants/{slug}/overview?done=tenant_created")),
        Err(problem) => visit.show_again(
            "tenant_new",
            NewTenantForm { short_name: slug.as_str(), ..form },
            Some(&problem),
        ),
    }
}
