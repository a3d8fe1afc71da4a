//! The groups and roles of a tenant, and the members of one group.

use std::collections::BTreeSet;

use axum::http::Method;
use hellojohn_api::operations::groups::GroupMember;
use hellojohn_control::TenantEntry;
use hellojohn_control::documents::Group;
use hellojohn_domain::config_warnings::{ConfigWarning, find_warnings};
use hellojohn_domain::email::Email;
use hellojohn_service::users::CountedRole;
use hellojohn_service::{AdminTask, Error, WriteCondition};
use serde::Serialize;
use serde_json::{Value, json};

use super::Shown;
use super::api::{ApiProblem, segment};
use super::editor::{Editor, FormView};
use super::fields::GROUP;
use super::names::client_label;
use super::visit::{Visit, VisitParts, go_to, with_query};
use crate::api::admin::users::UserItem;
use crate::server::extract::PageOf;

/// Most email addresses in one form. The API adds as many users in one transaction.
const MAX_PASTED: usize = 200;
/// The list stops counting a group's members here.
const MAX_COUNTED: i64 = 1000;

#[derive(Serialize)]
struct RoleLine {
    name: String,
    holders: String,
    group: Option<Group>,
}

#[derive(Serialize)]
struct GroupView<'a> {
    warnings: Vec<ConfigWarning<'a>>,
    form: FormView,
    page: PageOf<GroupMember>,
    emails: &'a str,
    clients: Vec<(&'a str, &'a str)>,
}

/// The path of a group below its tenant, in the API and in the console.
pub(super) fn group_path(name: &str) -> String {
    format!("/groups/{}", segment(name))
}

/// Lists groups and roles, and makes a group.
pub(super) async fn list(visit: Visit) -> Shown {
    let (name, description) = (visit.value("name"), visit.value("description"));
    let mut problem = None;
    if visit.is_post() {
        let path = group_path(name);
        let group = json!({"description": (!description.is_empty()).then_some(description)});
        match visit.call(Method::PUT, &visit.tenant_api(&path), &group, WriteCondition::Absent).await {
            Ok(_) => return go_to(&visit.tenant_page(&format!("{path}?done=created"))),
            Err(refusal) => problem = Some(refusal),
        }
    }
    if visit.is_post() || !visit.value("new").is_empty() {
        visit.rights().check_task(AdminTask::Manage)?;
        return visit.show_again(
            "new_group",
            json!({"name": name, "description": description}),
            problem.as_ref(),
        );
    }
    let entry = visit.tenant_entry().await?;
    let counted = MAX_COUNTED.to_string();
    let path = visit
        .users_api("/rbac/roles", &[("cursor", visit.value("cursor")), ("count_up_to", counted.as_str())]);
    let roles: PageOf<CountedRole> = visit.read(&path).await?;
    let line = |role: CountedRole| RoleLine {
        group: entry.tenant.settings.groups.get(&role.name).cloned(),
        holders: format!("{}{}", role.holders, if role.holders == MAX_COUNTED { "+" } else { "" }),
        name: role.name,
    };
    let page = PageOf { items: roles.items.into_iter().map(line).collect(), next_cursor: roles.next_cursor };
    visit.show("groups", json!({"page": page}))
}

/// Shows a group, and takes the forms that change it and its members.
pub(super) async fn edit(visit: Visit) -> Shown {
    let editor = Editor::new(&visit, &GROUP)
        .at(&format!("settings.groups.{}", visit.id))
        .section("", &["description", "roles", "default"])
        .rest();
    let (below, mut problem) = (group_path(&visit.id), None);
    let path = visit.tenant_api(&below);
    if visit.is_post() {
        let changed = match (visit.value("emails"), visit.value("remove")) {
            ("", "") => editor.save(&path, &editor.patch()).await,
            ("", user) => change_members(&visit, &visit.id, &json!({"remove": [user]})).await,
            (pasted, _) => add_pasted(&visit, pasted).await,
        };
        match changed {
            Ok(_) => return go_to(&visit.tenant_page(&format!("{below}?done=saved"))),
            Err(refusal) => problem = Some(refusal),
        }
    }
    let form = editor.view_of(&path, problem.as_ref()).await?;
    let page =
        visit.read(&with_query(&format!("{path}/members"), &[("cursor", visit.value("cursor"))])).await?;
    let (entry, may_read) = (visit.tenant_entry().await?, visit.rights().may(AdminTask::Read));
    let is_warned = may_read && entry.tenant.default_groups().contains(&visit.id.as_str());
    let tenant = if is_warned { visit.read(&visit.tenant_api("")).await? } else { Value::Null };
    let values = GroupView {
        warnings: find_warnings(&tenant, None),
        form,
        page,
        emails: visit.value("emails"),
        clients: if may_read { clients_that_allow(&entry, &visit.id) } else { Vec::new() },
    };
    visit.show_again("group", values, problem.as_ref())
}

/// Sends `add` and `remove` with user ids.
pub(super) async fn change_members(visit: &Visit, group: &str, change: &Value) -> Result<Value, ApiProblem> {
    let path = visit.tenant_api(&group_path(group));
    // Only a read waits until this node has a group that the visitor has just made.
    visit.tenant_entry().await?;
    visit.send(Method::POST, &format!("{path}/members"), change).await
}

/// Adds all users or none, so that a mistyped address is noticed.
async fn add_pasted(visit: &Visit, pasted: &str) -> Result<Value, ApiProblem> {
    visit.rights().check_task(AdminTask::Manage)?;
    let addresses = split_addresses(pasted);
    if addresses.len() > MAX_PASTED {
        return Err(Error::invalid_field(
            "emails",
            "too_many",
            format!("add at most {MAX_PASTED} users at a time"),
        )
        .into());
    }
    let (mut ids, mut unknown) = (BTreeSet::new(), Vec::new());
    for address in addresses {
        if let Some(found) = find_user(visit, address).await? {
            ids.insert(found.user.id);
        } else {
            unknown.push(address);
        }
    }
    if !unknown.is_empty() {
        let message = format!("no user has the email address {}", unknown.join(", "));
        return Err(Error::invalid_field("emails", "user_not_found", message).into());
    }
    change_members(visit, &visit.id, &json!({"add": ids, "by_email": true})).await
}

pub(super) fn split_addresses(pasted: &str) -> BTreeSet<&str> {
    pasted.split([',', ';']).flat_map(str::split_whitespace).collect()
}

/// The user with exactly this email address.
pub(super) async fn find_user(visit: &Visit, address: &str) -> Result<Option<UserItem>, ApiProblem> {
    let Ok(email) = Email::parse(address) else { return Ok(None) };
    // The search matches beginnings, and a whole address comes first.
    let path = visit.users_api("/users", &[("q", email.key()), ("limit", "1"), ("summary", "true")]);
    let page: PageOf<UserItem> = visit.read(&path).await?;
    Ok(page
        .items
        .into_iter()
        .find(|item| Email::parse(&item.user.email).is_ok_and(|found| found.key() == email.key())))
}

/// Id and name of the clients whose `access` names the group or a role that it includes.
fn clients_that_allow<'a>(entry: &'a TenantEntry, group: &str) -> Vec<(&'a str, &'a str)> {
    let roles = entry.tenant.with_included_roles([group]);
    entry
        .clients
        .values()
        .filter(|client| {
            client.access.iter().flat_map(|access| &access.allow).any(|name| roles.contains(name.as_str()))
        })
        .map(|client| (client.client_id.as_str(), client_label(client)))
        .collect()
}

/// Whether a field of the patch needs a recent login.
pub(super) fn changes_access(_: &VisitParts, patch: &Value) -> bool {
    Group::patch_class(patch).needs_recent_login()
}
