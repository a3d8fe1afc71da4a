//! The groups and roles of a tenant, and the members of one group.

use std::collections::BTreeSet;

use axum::http::Method;
use hellojohn_control::TenantEntry;
use hellojohn_domain::config_warnings::find_warnings;
use hellojohn_domain::email::Email;
use hellojohn_service::{AdminTask, Error, WriteCondition};
use serde_json::{Value, json};

use super::Shown;
use super::api::{ApiProblem, segment, text_at};
use super::editor::Editor;
use super::fields::GROUP;
use super::visit::{Visit, VisitParts, go_to, with_query};

/// Most email addresses in one form. The API adds as many users in one transaction.
const MAX_PASTED: usize = 200;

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
    let entry = visit.tenant_entry().await?;
    let mut page = visit.get(&visit.people_api("/rbac/roles", &[("cursor", visit.value("cursor"))])).await?;
    for role in page["items"].as_array_mut().into_iter().flatten() {
        role["group"] = json!(entry.tenant.settings.groups.get(text_at(role, "/name")));
    }
    visit.show_again(
        "groups",
        json!({"page": page, "new": {"name": name, "description": description}}),
        problem.as_ref(),
    )
}

/// Shows a group, and takes the forms that change it and its members.
pub(super) async fn edit(visit: Visit) -> Shown {
    let editor = Editor { visit: &visit, fields: &GROUP, usual: &["description", "roles", "default"] };
    let (below, mut problem) = (group_path(&visit.id), None);
    let path = visit.tenant_api(&below);
    if visit.is_post() {
        let changed = match (visit.value("emails"), visit.value("remove")) {
            ("", "") => editor.save(&path, &editor.patch(&Value::Null)).await,
            ("", user) => change_members(&visit, &visit.id, &json!({"remove": [user]})).await,
            (pasted, _) => add_pasted(&visit, pasted).await,
        };
        match changed {
            Ok(_) => return go_to(&visit.tenant_page(&format!("{below}?done=saved"))),
            Err(refusal) => problem = Some(refusal),
        }
    }
    let group = visit.call(Method::GET, &path, &Value::Null, WriteCondition::None).await?;
    let members =
        visit.get(&with_query(&format!("{path}/members"), &[("cursor", visit.value("cursor"))])).await?;
    let entry = visit.tenant_entry().await?;
    let is_warned = group.body["default"] == true && visit.rights().may(AdminTask::Read);
    let tenant = if is_warned { visit.get(&visit.tenant_api("")).await? } else { Value::Null };
    let values = json!({
        "warnings": find_warnings(&tenant, None),
        "form": editor.values(&group.body, group.revision),
        "prefix": format!("settings.groups.{}.", visit.id),
        "page": members,
        "emails": visit.value("emails"),
        "clients": visit.rights().may(AdminTask::Read).then(|| clients_that_allow(&entry, &visit.id)),
    });
    visit.show_again("group", values, problem.as_ref())
}

/// Sends `add` and `remove` with user ids.
pub(super) async fn change_members(visit: &Visit, group: &str, change: &Value) -> Result<Value, ApiProblem> {
    let path = visit.tenant_api(&group_path(group));
    // Only a read waits until this node has a group that the visitor has just made.
    visit.get(&path).await?;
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
        if let Some(id) = find_user_id(visit, address).await? {
            ids.insert(id);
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

fn split_addresses(pasted: &str) -> BTreeSet<&str> {
    pasted.split([',', ';']).flat_map(str::split_whitespace).collect()
}

async fn find_user_id(visit: &Visit, address: &str) -> Result<Option<String>, ApiProblem> {
    let Ok(email) = Email::parse(address) else { return Ok(None) };
    // The search matches beginnings, and a whole address comes first.
    let page = visit.get(&visit.people_api("/users", &[("q", email.key()), ("limit", "1")])).await?;
    let is_same =
        Email::parse(text_at(&page, "/items/0/email")).is_ok_and(|found| found.key() == email.key());
    Ok(is_same.then(|| text_at(&page, "/items/0/id").to_owned()))
}

/// The clients whose `access` names the group or a role that it includes.
fn clients_that_allow(entry: &TenantEntry, group: &str) -> Vec<Value> {
    let roles = entry.tenant.with_included_roles([group]);
    entry
        .clients
        .values()
        .filter(|client| {
            client.access.iter().flat_map(|access| &access.allow).any(|name| roles.contains(name.as_str()))
        })
        .map(|client| json!({"client_id": client.client_id, "name": client.name}))
        .collect()
}

/// Whether the patch changes the rights of all members, or of all new users.
pub(super) fn changes_access(_: &VisitParts, patch: &Value) -> bool {
    patch.get("roles").is_some() || patch.get("default").is_some()
}
