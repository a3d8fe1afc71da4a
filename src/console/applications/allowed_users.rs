//! The table of the users who may open an application, and their removal from a group that lets them in.
//!
//! The tab Access shows its first page below the rule. Its links lead to a page without the rule, so that the rows stay in view.

use std::collections::BTreeSet;

use futures::FutureExt as _;
use hellojohn_api::operations::access_lists::{AllowedUser, AllowedUserSearch, ListAllowedUsers};
use hellojohn_api::operations::bulk_actions::{BulkActionName, MAX_BULK_IDS, NewBulkAction};
use hellojohn_api::page::{CountedPage, MAX_LIMIT};
use hellojohn_domain::applications::client_kind::is_service;
use hellojohn_domain::roles::held_roles::roles_that_give_any;
use hellojohn_http::pages::table::{ListLayout, ListTable, RowSelection};
use hellojohn_service::{AdminTask, Code, Error};
use hellojohn_texts::{Language, fill};
use serde_json::{Value, json};
use tokio::time::timeout;

use super::pages::OpenApplication;
use crate::Shown;
use crate::audit::names::client_label;
use crate::frame::api::{ApiProblem, segment};
use crate::frame::visit::Visit;
use crate::users::actions::{ask_or_start, read_outcome};

const USERS: ListLayout = ListLayout {
    name: "allowed",
    orders: &["name_asc", "last_used_at_asc"],
    csv: &["id", "email", "name", "through", "last_used_at", "expires_at"],
    ..ListLayout::PLAIN
};
/// The API neither counts a very long list, nor sorts it by last use.
const MANY_USERS: ListLayout = ListLayout { orders: &["name_asc"], ..USERS };

/// Most users, and most applications, that the note of the question names.
const NAMED: usize = 10;

pub(crate) async fn show(visit: Visit) -> Shown {
    let (open, table) = (OpenApplication::read(&visit).await?, new_table(&visit, &USERS));
    let mut problem = None;
    if visit.is_post() {
        match Box::pin(remove_from_group(&visit, &open, &table)).await {
            Ok(response) => return Ok(response),
            Err(refusal) => problem = Some(refusal),
        }
    } else if table.wants_csv() {
        let name = format!("access-{}", visit.id);
        return table.stream_csv(&name, move |page| read_rows(visit.clone(), page).boxed()).await;
    }
    let users = Box::pin(read_list(&visit, &open)).await?;
    let values = json!({"users": users, "outcome": read_outcome(&visit).await?});
    open.show_in_tab(&visit, "access", "application_users", values, problem.as_ref())
}

/// `None` if the users cannot be read in time. The rule above the list must stay editable while their database is down.
pub(super) async fn read_below_rule(visit: &Visit, open: &OpenApplication) -> Option<Value> {
    timeout(visit.app().settings.http.request_timeout / 2, Box::pin(read_list(visit, open))).await.ok()?.ok()
}

fn new_table(visit: &Visit, layout: &'static ListLayout) -> ListTable {
    visit.table_at(layout, &visit.tenant_page(&format!("/applications/{}/users", segment(&visit.id))))
}

/// The value `users` of the template `allowed_users`.
async fn read_list(visit: &Visit, open: &OpenApplication) -> Result<Value, ApiProblem> {
    let (mut table, long) = (new_table(visit, &USERS), new_table(visit, &MANY_USERS));
    let page = match read_rows(visit.clone(), table.clone()).boxed().await {
        // A link keeps its order when it drops the search.
        Err(refusal) if refusal.status == 400 && table.sort() != long.sort() => {
            read_rows(visit.clone(), long.clone()).boxed().await?
        }
        page => page?,
    };
    if page.total.is_none() {
        table = long;
    }
    table.set_page(page);
    Ok(json!({"table": table, "groups": find_groups(open), "group": visit.value("group")}))
}

async fn read_rows(visit: Visit, table: ListTable) -> Result<CountedPage<Value>, ApiProblem> {
    let total = (!table.wants_csv()).then(|| true.to_string());
    let query = AllowedUserSearch { total, ..search_of(&table) };
    let call = ListAllowedUsers::call(&visit.slug, &visit.id).query(&query);
    visit.send(call.cursor(table.cursor()).limit(table.limit())).await?.parse()
}

fn search_of(table: &ListTable) -> AllowedUserSearch {
    AllowedUserSearch { search: table.given("q"), sort: Some(table.sort().to_owned()), total: None }
}

/// The groups that the application allows, and those that include one of them.
fn find_groups(open: &OpenApplication) -> BTreeSet<&str> {
    let tenant = &*open.entry.tenant;
    let allowed: Vec<&str> =
        open.client.access.iter().flat_map(|access| &access.allow).map(String::as_str).collect();
    let giving = roles_that_give_any(tenant, &allowed);
    giving.into_iter().filter(|name| tenant.settings.groups.contains_key(*name)).collect()
}

async fn remove_from_group(visit: &Visit, open: &OpenApplication, table: &ListTable) -> Shown {
    visit.rights().check_task(AdminTask::ManageUsers)?;
    let (selection, group) = (table.selection()?, visit.value("group"));
    if !find_groups(open).contains(group) {
        let detail = "group: choose one of the groups that let users into this application";
        return Err(Error::bad_input(Code::InvalidParameter, detail).into());
    }
    let mut request = NewBulkAction::new(BulkActionName::RemoveFromGroup);
    request.group = Some(visit.parse_field("group", &json!(group))?);
    let users = match &selection {
        RowSelection::Rows(ids) => read_ticked(visit, table, ids).await?,
        RowSelection::Matching { total } => {
            request.expected = Some(*total);
            read_matching(visit, table, *total).await?
        }
    };
    let ids: Vec<&str> = users.iter().map(|user| user.id.as_str()).collect();
    request.ids = Some(visit.parse_field("ids", &json!(ids))?);
    let note = describe_effect(visit.requester.language, open, group, &users);
    Box::pin(ask_or_start(visit, table, request, &note)).await
}

/// Reads the page again, because the question must say which groups these users have now.
async fn read_ticked(
    visit: &Visit,
    table: &ListTable,
    ids: &[String],
) -> Result<Vec<AllowedUser>, ApiProblem> {
    let query = AllowedUserSearch { total: Some(true.to_string()), ..search_of(table) };
    let call = ListAllowedUsers::call(&visit.slug, &visit.id).query(&query);
    // New users may have pushed some of the rows to the next page.
    let mut users = visit.read(call.cursor(table.cursor()).limit(MAX_LIMIT)).await?.items;
    users.retain(|user| ids.contains(&user.id));
    if users.len() == ids.len() { Ok(users) } else { Err(RowSelection::outdated().into()) }
}

/// No filter of the bulk API selects by the access decision, so the action gets ids.
async fn read_matching(visit: &Visit, table: &ListTable, total: u64) -> Result<Vec<AllowedUser>, ApiProblem> {
    if total > MAX_BULK_IDS as u64 {
        let detail = format!(
            "select at most {MAX_BULK_IDS} users here; narrow the search, or remove the members on the group's page"
        );
        return Err(Error::bad_input(Code::InvalidParameter, detail).into());
    }
    let query =
        AllowedUserSearch { search: table.given("q"), sort: Some("name_asc".to_owned()), total: None };
    let (mut users, mut next) = (Vec::new(), Some(String::new()));
    while let Some(cursor) = next.take().filter(|_| users.len() <= MAX_BULK_IDS) {
        let call = ListAllowedUsers::call(&visit.slug, &visit.id).query(&query);
        let page = visit.read(call.cursor(&cursor).limit(MAX_LIMIT)).await?;
        users.extend(page.items);
        next = page.next_cursor;
    }
    if users.len() as u64 == total { Ok(users) } else { Err(RowSelection::outdated().into()) }
}

/// Says who of these users stays in by another group or role, and which other applications the group opens.
fn describe_effect(language: Language, open: &OpenApplication, group: &str, users: &[AllowedUser]) -> String {
    let mut staying = Vec::new();
    for user in users {
        let others: Vec<&str> =
            user.through.iter().map(String::as_str).filter(|name| *name != group).collect();
        if !others.is_empty() {
            staying.push(format!("{} ({})", user.email, others.join(", ")));
        }
    }
    let name = if staying.is_empty() { "console_allowed_nobody_stays" } else { "console_allowed_some_stay" };
    let (count, names) = (staying.len().to_string(), join_first(language, &staying));
    let values =
        [("application", client_label(&open.client)), ("count", count.as_str()), ("names", names.as_str())];
    let note = fill(language, name, &values);
    let applications = find_other_applications(open, group);
    if applications.is_empty() {
        return note;
    }
    let names = join_first(language, &applications);
    format!("{note} {}", fill(language, "console_allowed_also_opens", &[("names", names.as_str())]))
}

/// The names of the other applications that allow the group, or a group or role that it includes.
fn find_other_applications(open: &OpenApplication, group: &str) -> Vec<String> {
    let (given, mut names) = (open.entry.tenant.with_included_roles([group]), Vec::new());
    for client in open.entry.clients.values() {
        let mut allowed = client.access.iter().flat_map(|access| &access.allow);
        if client.client_id != open.client.client_id
            && !is_service(client)
            && allowed.any(|name| given.contains(name.as_str()))
        {
            names.push(client_label(client).to_owned());
        }
    }
    names
}

fn join_first(language: Language, names: &[String]) -> String {
    let first = names[..names.len().min(NAMED)].join(", ");
    if names.len() <= NAMED {
        return first;
    }
    let count = (names.len() - NAMED).to_string();
    format!("{first} {}", fill(language, "table_others", &[("count", count.as_str())]))
}
