//! The table of a tenant's groups and roles, and the form of a new group.

use futures::FutureExt as _;
use hellojohn_api::operations::groups::PutGroup;
use hellojohn_api::operations::rbac::{ListRoles, RoleListQuery};
use hellojohn_api::page::{CountedPage, MAX_LIMIT};
use hellojohn_control::documents::Group;
use hellojohn_control::{TenantEntry, field};
use hellojohn_http::pages::table::{ListLayout, ListTable};
use hellojohn_service::{AdminTask, WriteCondition};
use serde_json::{Value, json};

use super::groups::group_path;
use crate::Shown;
use crate::frame::api::ApiProblem;
use crate::frame::visit::{Visit, go_to};

/// The page stops counting a group's members here. The download counts all.
const MAX_COUNTED: u32 = 1000;
/// Most groups and roles that one request counts, so that it can sort them.
const MAX_SORTED: usize = 1000;

const GROUPS: ListLayout = ListLayout {
    name: "groups",
    searched: &["name", "description"],
    orders: &["name_asc", "members_desc"],
    csv: &["name", "is_group", "description", "members", "roles", "default"],
    ..ListLayout::PLAIN
};

/// Above [`MAX_SORTED`], the API searches the names and gives the order.
const MANY_GROUPS: ListLayout = ListLayout { orders: &[], ..GROUPS };

/// Lists groups and roles, and makes a group.
pub(crate) async fn list(visit: Visit) -> Shown {
    if visit.is_post() || !visit.value("new").is_empty() {
        return Box::pin(create(&visit)).await;
    }
    let entry = visit.tenant_entry().await?;
    if let Some(rows) = Box::pin(read_all(&visit, &entry)).await? {
        return visit.show_list("groups", &GROUPS, rows, json!({}));
    }
    let mut table = visit.table(&MANY_GROUPS);
    let (wants_csv, reader) = (table.wants_csv(), visit.clone());
    let read = move |page: ListTable| {
        let (visit, entry) = (reader.clone(), entry.clone());
        async move { read_roles(&visit, &entry, page.given("q"), page.cursor(), page.limit()).await }.boxed()
    };
    if wants_csv {
        return table.stream_csv(GROUPS.name, read).await;
    }
    let page = read(table.clone()).await?;
    table.set_page(page);
    visit.show("groups", json!({"table": table}))
}

async fn create(visit: &Visit) -> Shown {
    let (name, mut problem) = (visit.value("name"), None);
    if visit.is_post() {
        let group = field!(Group.description).patch(json!(visit.given("description")));
        match visit.call(PutGroup::call(&visit.slug, name).patch(group).untyped, WriteCondition::Absent).await
        {
            Ok(_) => return go_to(&visit.tenant_page(&format!("{}?done=created", group_path(name)))),
            Err(refusal) => problem = Some(refusal),
        }
    }
    visit.rights().check_task(AdminTask::Manage)?;
    let typed = json!({"name": name, "description": visit.value("description")});
    visit.show_again("new_group", typed, problem.as_ref())
}

/// `None` if there are more than [`MAX_SORTED`].
async fn read_all(visit: &Visit, entry: &TenantEntry) -> Result<Option<Vec<Value>>, ApiProblem> {
    let (mut rows, mut cursor) = (Vec::new(), String::new());
    while entry.tenant.settings.groups.len() <= MAX_SORTED && rows.len() < MAX_SORTED {
        let page = read_roles(visit, entry, None, &cursor, MAX_LIMIT).await?;
        rows.extend(page.items);
        let Some(next) = page.next_cursor else { return Ok(Some(rows)) };
        cursor = next;
    }
    Ok(None)
}

async fn read_roles(
    visit: &Visit,
    entry: &TenantEntry,
    search: Option<String>,
    cursor: &str,
    limit: usize,
) -> Result<CountedPage<Value>, ApiProblem> {
    let count_up_to = (visit.value("format") != "csv").then_some(MAX_COUNTED);
    let call = ListRoles::call().tenant(&visit.slug).query(&RoleListQuery { search, count_up_to });
    let page = visit.read(call.cursor(cursor).limit(limit)).await?;
    let rows = page.items.iter().map(|role| {
        let group = entry.tenant.settings.groups.get(&role.name);
        json!({
            "name": role.name,
            "is_group": group.is_some(),
            "description": group.map(|group| &group.description),
            "roles": group.map(|group| &group.roles),
            "default": group.map(|group| group.default),
            "members": role.holders,
            "has_more_members": count_up_to.map(i64::from) == Some(role.holders),
        })
    });
    Ok(CountedPage { items: rows.collect(), next_cursor: page.next_cursor, total: None })
}
