//! The list of a tenant's organizations, and the form for a new one.

use std::sync::Arc;

use futures::FutureExt as _;
use hellojohn_api::operations::organizations::{
    CreateOrganization, ListOrganizations, NewOrganization, OrganizationBody, OrganizationSearch,
};
use hellojohn_api::operations::users::{SearchUsers, UserFilter};
use hellojohn_api::page::CountedPage;
use hellojohn_control::TenantEntry;
use hellojohn_http::pages::table::{ListLayout, ListTable};
use hellojohn_service::AdminTask;
use serde_json::{Value, json};

use super::connections::summarize_connections;
use crate::Shown;
use crate::frame::api::ApiProblem;
use crate::frame::visit::{Visit, go_to};

const ORGANIZATIONS: ListLayout = ListLayout {
    name: "organizations",
    orders: &["name_asc", "created_desc"],
    csv: &[
        "name",
        "slug",
        "status",
        "member_count",
        "connections.domains",
        "connections.sso",
        "connections.has_scim",
        "created_at",
        "id",
    ],
    ..ListLayout::PLAIN
};

/// Lists the organizations, and creates one. While they are off, the page offers to switch them on.
pub(crate) async fn show(visit: Visit) -> Shown {
    let entry = visit.tenant_entry().await?;
    if entry.tenant.settings.organizations.is_none() {
        visit.rights().check_task(AdminTask::Read)?;
        return visit.show("organizations_off", json!({}));
    }
    let mut problem = None;
    if visit.is_post() {
        match create(&visit).await {
            Ok(page) => return go_to(&page),
            Err(refusal) => problem = Some(refusal),
        }
    }
    if visit.is_post() || !visit.value("new").is_empty() {
        visit.rights().check_task(AdminTask::ManageUsers)?;
        let typed = json!({"name": visit.value("name"), "short_name": visit.value("short_name")});
        return visit.show_again("organization_new", typed, problem.as_ref());
    }
    let mut table = visit.table(&ORGANIZATIONS);
    if table.wants_csv() {
        let read = move |page: ListTable| read_rows(visit.clone(), Arc::clone(&entry), page).boxed();
        return table.stream_csv(ORGANIZATIONS.name, read).await;
    }
    let rows = Box::pin(read_rows(visit.clone(), entry, table.clone())).await?;
    table.set_page(rows);
    let has_unknown = Box::pin(has_members_of_unknown_origin(&visit)).await?;
    visit.show("organizations", json!({"table": table, "has_unknown_origins": has_unknown}))
}

async fn read_rows(
    visit: Visit,
    entry: Arc<TenantEntry>,
    table: ListTable,
) -> Result<CountedPage<Value>, ApiProblem> {
    let search = OrganizationSearch {
        search: table.given("q"),
        sort: Some(table.sort().to_owned()),
        total: Some((!table.wants_csv()).to_string()),
        summary: Some(true.to_string()),
        ..OrganizationSearch::default()
    };
    let call = ListOrganizations::call().tenant(&visit.slug).query(&search);
    let found = visit.read(call.cursor(table.cursor()).limit(table.limit())).await?;
    let describe = |organization: &OrganizationBody| {
        let mut row = json!(organization);
        if visit.rights().may(AdminTask::Read) {
            row["connections"] = summarize_connections(&visit, &entry.tenant.settings, organization);
        }
        row
    };
    let items = found.items.iter().map(describe).collect();
    Ok(CountedPage { items, next_cursor: found.next_cursor, total: found.total })
}

async fn has_members_of_unknown_origin(visit: &Visit) -> Result<bool, ApiProblem> {
    let (origin, quick) = (Some("unknown_member".to_owned()), Some(true.to_string()));
    let filter = UserFilter { origin, quick, ..UserFilter::default() };
    Ok(!visit.read(SearchUsers::call().tenant(&visit.slug).query(&filter)).await?.items.is_empty())
}

/// Returns the page of the new organization.
async fn create(visit: &Visit) -> Result<String, ApiProblem> {
    let typed = json!(visit.given("short_name").map(|text| text.to_lowercase()));
    let slug = visit.parse_field("short_name", &typed)?;
    let new = NewOrganization { name: visit.value("name").to_owned(), slug, custom: None };
    let made = visit.read(CreateOrganization::call().tenant(&visit.slug).body(&new)).await?;
    Ok(visit.tenant_page(&format!("/organizations/{}?done=created", made.slug)))
}
