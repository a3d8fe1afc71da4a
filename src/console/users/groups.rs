//! The groups and roles of a tenant, and the members of one group.

use std::collections::BTreeSet;

use hellojohn_api::PageOf;
use hellojohn_api::operations::groups::{
    ChangeGroupMembers, GetGroup, GroupMember, GroupMemberChange, GroupRename, ListGroupMembers, PutGroup,
    RenameGroup,
};
use hellojohn_api::operations::rbac::{CountedRole, ListRoles, RoleListQuery};
use hellojohn_api::operations::tenants::GetTenant;
use hellojohn_api::operations::users::{SearchUsers, UserBody, UserFilter};
use hellojohn_control::documents::{Group, Tenant};
use hellojohn_control::{TenantEntry, field};
use hellojohn_domain::accounts::email::Email;
use hellojohn_domain::control_plane::config_warnings::{ConfigWarning, find_warnings};
use hellojohn_domain::roles::role::Role;
use hellojohn_domain::values::recipients::parse_recipients;
use hellojohn_service::{AdminTask, Error, WriteCondition};
use serde::Serialize;
use serde_json::{Value, json};

use crate::Shown;
use crate::audit::names::client_label;
use crate::forms::day_picker::read_expiry;
use crate::forms::editor::{Editor, FormView};
use crate::forms::fields::GROUP;
use crate::frame::api::{ApiProblem, ApiReply, segment};
use crate::frame::visit::{Visit, VisitParts, go_to};

/// Most email addresses in one form. The API adds as many users in one transaction.
const MAX_PASTED: usize = 200;
/// The list stops counting a group's members here.
const MAX_COUNTED: u32 = 1000;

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
    until: &'a str,
    new_name: &'a str,
    clients: Vec<(&'a str, &'a str)>,
}

/// The path of a group's page below its tenant.
pub(super) fn group_path(name: &str) -> String {
    format!("/groups/{}", segment(name))
}

/// Lists groups and roles, and makes a group.
pub(crate) async fn list(visit: Visit) -> Shown {
    let (name, description) = (visit.value("name"), visit.value("description"));
    let mut problem = None;
    if visit.is_post() {
        let path = group_path(name);
        let group = field!(Group.description).patch(json!(visit.given("description")));
        match visit.call(PutGroup::call(&visit.slug, name).patch(group).untyped, WriteCondition::Absent).await
        {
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
    let call = ListRoles::call().tenant(&visit.slug).cursor(visit.value("cursor"));
    let roles =
        visit.read(call.query(&RoleListQuery { search: None, count_up_to: Some(MAX_COUNTED) })).await?;
    let line = |role: CountedRole| RoleLine {
        group: entry.tenant.settings.groups.get(&role.name).cloned(),
        holders: format!("{}{}", role.holders, if role.holders == i64::from(MAX_COUNTED) { "+" } else { "" }),
        name: role.name,
    };
    let page = PageOf { items: roles.items.into_iter().map(line).collect(), next_cursor: roles.next_cursor };
    visit.show("groups", json!({"page": page, "total": entry.tenant.settings.groups.len()}))
}

/// Shows a group, and takes the forms that change it and its members.
pub(crate) async fn edit(visit: Visit) -> Shown {
    let editor = Editor::new(&visit, &GROUP)
        .at(&field!(Tenant.settings.groups[&visit.id]).dotted())
        .without(&["renamedFrom"])
        .section("", &["description", "roles", "default", "approvers", "approvalSeconds"])
        .rest();
    let (below, mut problem) = (group_path(&visit.id), None);
    if visit.is_post() && is_rename(&visit) {
        match rename(&visit).await {
            Ok(path) => return go_to(&visit.tenant_page(&format!("{path}?done=saved"))),
            Err(refusal) => problem = Some(refusal),
        }
    } else if visit.is_post() {
        let changed = match (visit.value("emails"), visit.value("remove")) {
            ("", "") => editor.save(PutGroup::call(&visit.slug, &visit.id).patch(editor.patch())).await,
            ("", user) => remove_member(&visit, user).await,
            (pasted, _) => add_pasted(&visit, pasted).await,
        };
        match changed {
            Ok(_) => return go_to(&visit.tenant_page(&format!("{below}?done=saved"))),
            Err(refusal) => problem = Some(refusal),
        }
    }
    let stored = visit.send(GetGroup::call(&visit.slug, &visit.id)).await?;
    let form = editor.view(&stored.body, stored.revision, problem.as_ref());
    let page =
        visit.read(ListGroupMembers::call(&visit.slug, &visit.id).cursor(visit.value("cursor"))).await?;
    let (entry, may_read) = (visit.tenant_entry().await?, visit.rights().may(AdminTask::Read));
    let is_warned = may_read && entry.tenant.default_groups().contains(&visit.id.as_str());
    let tenant = if is_warned { visit.send(GetTenant::call(&visit.slug)).await?.body } else { Value::Null };
    let values = GroupView {
        warnings: find_warnings(&tenant, None),
        form,
        page,
        emails: visit.value("emails"),
        until: visit.value("until"),
        new_name: visit.value("new_name"),
        clients: if may_read { clients_that_allow(&entry, &visit.id) } else { Vec::new() },
    };
    visit.show_again("group", values, problem.as_ref())
}

fn is_rename(visit: &VisitParts) -> bool {
    !visit.value("new_name").is_empty()
}

/// Returns the new path of the group's page.
async fn rename(visit: &Visit) -> Result<String, ApiProblem> {
    let body = GroupRename { name: visit.parse_field("new_name", &json!(visit.value("new_name")))? };
    visit.send(RenameGroup::call(&visit.slug, &visit.id).body(&body)).await?;
    Ok(group_path(body.name.as_str()))
}

pub(super) async fn change_members(
    visit: &Visit,
    group: &str,
    change: &GroupMemberChange,
) -> Result<ApiReply, ApiProblem> {
    // Only a read waits until this node has a group that the visitor has just made.
    visit.tenant_entry().await?;
    visit.send(ChangeGroupMembers::call(&visit.slug, group).body(change)).await
}

async fn remove_member(visit: &Visit, user: &str) -> Result<ApiReply, ApiProblem> {
    let remove = visit.parse_field("remove", &json!([user]))?;
    change_members(visit, &visit.id, &GroupMemberChange { remove, ..GroupMemberChange::default() }).await
}

/// Adds all users or none, so that a mistyped address is noticed.
async fn add_pasted(visit: &Visit, pasted: &str) -> Result<ApiReply, ApiProblem> {
    visit.rights().check_task(AdminTask::ManageUsers)?;
    let (addresses, until) = (parse_recipients(pasted), read_expiry(visit, "until")?);
    if addresses.len() > MAX_PASTED {
        return Err(Error::invalid_field(
            "emails",
            "too_many",
            format!("add at most {MAX_PASTED} users at a time"),
        )
        .into());
    }
    let (mut ids, mut unknown) = (BTreeSet::new(), Vec::new());
    for recipient in &addresses {
        let address = recipient.email.as_str();
        if let Some(found) = find_user(visit, address).await? {
            ids.insert(found.id);
        } else {
            unknown.push(address);
        }
    }
    if !unknown.is_empty() {
        let message = format!("no user has the email address {}", unknown.join(", "));
        return Err(Error::invalid_field("emails", "user_not_found", message).into());
    }
    let (add, keep_expiry) = (Vec::from_iter(ids), until.is_none());
    let change = GroupMemberChange { add, remove: Vec::new(), by_email: true, until, keep_expiry };
    change_members(visit, &visit.id, &change).await
}

/// The user with exactly this email address.
pub(crate) async fn find_user(visit: &Visit, address: &str) -> Result<Option<UserBody>, ApiProblem> {
    let Ok(email) = Email::parse(address) else { return Ok(None) };
    let filter = UserFilter {
        email: Some(email.as_str().to_owned()),
        summary: Some(true.to_string()),
        ..UserFilter::default()
    };
    Ok(visit.read(SearchUsers::call().tenant(&visit.slug).query(&filter)).await?.items.pop())
}

/// Creates a group for each name that is not in use. A role stays a role, because a client can hide groups from its claims.
pub(crate) async fn create_new_groups(
    visit: &Visit,
    entry: &TenantEntry,
    names: &BTreeSet<&str>,
) -> Result<(), ApiProblem> {
    let groups = &entry.tenant.settings.groups;
    for &name in names {
        let is_known = groups.contains_key(name)
            || groups.values().flat_map(|group| &group.roles).any(|role| role.as_str() == name);
        if is_known || !Role::parse(name).is_ok_and(|role| !role.is_system()) {
            continue;
        }
        let holders = UserFilter { role: Some(name.to_owned()), ..UserFilter::default() };
        if visit.read(SearchUsers::call().tenant(&visit.slug).query(&holders)).await?.items.is_empty() {
            let call = PutGroup::call(&visit.slug, name).patch(json!({}));
            visit.call(call.untyped, WriteCondition::Absent).await?;
        }
    }
    Ok(())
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

/// Whether the write needs a recent login.
pub(crate) fn changes_access(visit: &VisitParts, patch: &Value) -> bool {
    is_rename(visit) || Group::patch_class(patch).needs_recent_login()
}
