//! `hellojohn admin groups …`: the groups of a tenant, and their members.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use hellojohn_api::operations::groups::{
    ChangeGroupMembers, DeleteGroup, GetGroup, GroupFilter, GroupMember, GroupMemberChange, GroupRename,
    ListGroupMembers, ListGroups, NamedGroup, PutGroup, RenameGroup,
};
use hellojohn_api::operations::tenants::GetTenant;
use hellojohn_client::ApiAnswer;
use hellojohn_config::value::duration;
use hellojohn_control::documents::Group;
use hellojohn_control::{Slug, Timestamp, field};
use hellojohn_domain::roles::role::Role;
use serde_json::{Value, json};

use super::{report_removal, report_warnings};
use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::document;
use crate::error::{CommandError, ExitKind};
use crate::expiry_options::{ExpiryOptions, parse_lifetime};
use crate::terminal::{Terminal, cell, pairs, table};
use crate::user_argument::UserArgument;

#[derive(Debug, Subcommand)]
pub enum GroupsCommand {
    /// List the groups of a tenant
    #[command(after_long_help = "Examples:
  hellojohn admin groups list --tenant acme")]
    List(ListGroupsArgs),
    /// Show a group
    #[command(after_long_help = "Examples:
  hellojohn admin groups get --tenant acme engineering")]
    Get(GroupArgs),
    /// Create or change a group
    ///
    /// The command merges the given fields into the group. A list replaces the stored list.
    #[command(after_long_help = "Examples:
  hellojohn admin groups put --tenant acme engineering --role viewer --role editor
  hellojohn admin groups put --tenant acme staff --description 'All employees' --default true
  hellojohn admin groups put --tenant acme wiki-users --approver team-leads --approval-lasts 30d")]
    Put(PutGroupArgs),
    /// Rename a group
    ///
    /// The group keeps its members and permissions. Clients, other groups and all other references follow.
    #[command(after_long_help = "Examples:
  hellojohn admin groups rename --tenant acme engineering developers")]
    Rename(RenameGroupArgs),
    /// Delete a group
    ///
    /// You cannot delete a group that a client allows or that another group includes.
    #[command(after_long_help = "Examples:
  hellojohn admin groups delete --tenant acme engineering")]
    Delete(GroupArgs),
    /// List the direct members of a group
    #[command(after_long_help = "Examples:
  hellojohn admin groups members --tenant acme engineering")]
    Members(GroupArgs),
    /// Add users to a group
    ///
    /// If one of the users does not exist, the command adds none. Without --until or --for, the memberships become
    /// permanent, unless you add --keep-expiry. `hellojohn users expire --role` changes the expiry of a member.
    #[command(after_long_help = "Examples:
  hellojohn admin groups add --tenant acme engineering ann@example.com bob@example.com
  hellojohn admin groups add --tenant acme engineering ann@example.com --until friday
  hellojohn admin groups add --tenant acme on-call bob@example.com --for 4h")]
    Add(AddGroupMembersArgs),
    /// Remove users from a group
    #[command(after_long_help = "Examples:
  hellojohn admin groups remove --tenant acme engineering ann@example.com")]
    Remove(GroupMemberArgs),
}

#[derive(Debug, Args)]
pub struct ListGroupsArgs {
    /// Beginnings of words of the name
    #[arg(long, value_name = "WORDS")]
    search: Option<String>,
    /// Tenant of the groups
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    #[command(flatten)]
    connection: ApiConnection,
}

#[derive(Debug, Args)]
pub struct GroupArgs {
    /// Name of the group
    #[arg(value_name = "GROUP", value_parser = parse_group_name)]
    name: Role,
    /// Tenant of the group
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    #[command(flatten)]
    connection: ApiConnection,
}

#[derive(Debug, Args)]
pub struct PutGroupArgs {
    /// What the group is for
    #[arg(long, value_name = "TEXT")]
    description: Option<String>,
    /// Role or other group that the members get; repeatable
    #[arg(long = "role", value_name = "ROLE", value_parser = Role::parse)]
    roles: Vec<Role>,
    /// Whether every new user joins the group
    #[arg(long, value_name = "BOOL")]
    default: Option<bool>,
    /// Group or role whose members decide requests to join the group; repeatable
    #[arg(long = "approver", value_name = "ROLE", value_parser = Role::parse)]
    approvers: Vec<Role>,
    /// How long an approved membership lasts, such as 8h or 30d
    #[arg(long, value_name = "DURATION", value_parser = parse_lifetime)]
    approval_lasts: Option<Duration>,
    /// File with a JSON object to merge into the group, or - for standard input. Other options override it
    #[arg(long, value_name = "JSON")]
    file: Option<PathBuf>,
    #[command(flatten)]
    group: GroupArgs,
}

#[derive(Debug, Args)]
pub struct RenameGroupArgs {
    #[command(flatten)]
    group: GroupArgs,
    /// New name of the group
    #[arg(value_name = "NEW_NAME", value_parser = parse_group_name, help_heading = None::<&str>)]
    new_name: Role,
}

#[derive(Debug, Args)]
pub struct GroupMemberArgs {
    #[command(flatten)]
    group: GroupArgs,
    /// Ids, email addresses or usernames of up to 200 users
    #[arg(value_name = "USER", required = true, value_parser = UserArgument::parse, help_heading = None::<&str>)]
    users: Vec<UserArgument>,
}

#[derive(Debug, Args)]
pub struct AddGroupMembersArgs {
    #[command(flatten)]
    expiry: ExpiryOptions,
    /// Leave an existing expiry as it is
    #[arg(long)]
    keep_expiry: bool,
    #[command(flatten)]
    members: GroupMemberArgs,
}

impl GroupsCommand {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        match self {
            Self::List(ListGroupsArgs { search, tenant, connection }) => {
                let call = ListGroups::call(tenant).query(&GroupFilter { search: search.clone() });
                let list = connection.authorised(context).await?.list(call).await?;
                let groups = list.body()?;
                context.terminal.show(&json!({ "items": list.json }), || group_table(&groups))?;
            }
            Self::Get(GroupArgs { name, tenant, connection }) => {
                let answer = connection.authorised(context).await?.send(GetGroup::call(tenant, name)).await?;
                show(&answer, context)?;
            }
            Self::Put(put) => {
                let (body, GroupArgs { name, tenant, connection }) =
                    (put.body(&mut context.terminal)?, &put.group);
                let api = connection.authorised(context).await?;
                let answer = api.send(PutGroup::call(tenant, name).patch(body)).await?;
                show(&answer, context)?;
                if answer.body()?.group.default {
                    let tenant = api.send(GetTenant::call(tenant).linearizable()).await?;
                    report_warnings(&tenant.json, None, context);
                }
            }
            Self::Rename(RenameGroupArgs { group, new_name }) => {
                let call = RenameGroup::call(&group.tenant, &group.name)
                    .body(&GroupRename { name: new_name.clone() });
                let answer = group.connection.authorised(context).await?.send(call).await?;
                show(&answer, context)?;
            }
            Self::Delete(GroupArgs { name, tenant, connection }) => {
                let answer =
                    connection.authorised(context).await?.send(DeleteGroup::call(tenant, name)).await?;
                report_removal(&format!("group {name}"), &answer.json, context)?;
            }
            Self::Members(GroupArgs { name, tenant, connection }) => {
                let list =
                    connection.authorised(context).await?.list(ListGroupMembers::call(tenant, name)).await?;
                let members = list.body()?;
                context.terminal.show(&json!({ "items": list.json }), || member_table(&members))?;
            }
            Self::Add(AddGroupMembersArgs { expiry, keep_expiry, members }) => {
                members.change(true, expiry.resolve(context), *keep_expiry, context).await?;
            }
            Self::Remove(members) => members.change(false, None, false, context).await?,
        }
        Ok(ExitKind::Ok)
    }
}

impl PutGroupArgs {
    fn body(&self, terminal: &mut Terminal<'_>) -> Result<Value, CommandError> {
        let mut body = Value::Object(document::object(self.file.as_deref(), terminal)?);
        if let Some(description) = &self.description {
            field!(Group.description).set(&mut body, json!(description));
        }
        if !self.roles.is_empty() {
            field!(Group.roles).set(&mut body, json!(self.roles));
        }
        if let Some(default) = self.default {
            field!(Group.default).set(&mut body, json!(default));
        }
        if !self.approvers.is_empty() {
            field!(Group.approvers).set(&mut body, json!(self.approvers));
        }
        if let Some(lifetime) = self.approval_lasts {
            field!(Group.approval_seconds).set(&mut body, json!(lifetime.as_secs()));
        }
        Ok(body)
    }
}

impl GroupMemberArgs {
    async fn change(
        &self,
        adds: bool,
        until: Option<Timestamp>,
        keep_expiry: bool,
        context: &mut CommandContext<'_>,
    ) -> Result<(), CommandError> {
        let (api, mut ids) = (self.group.connection.authorised(context).await?, BTreeSet::new());
        for user in &self.users {
            ids.insert(user.find_id(&api, &self.group.tenant).await?);
        }
        let by_email = self.users.iter().any(UserArgument::may_name_a_stranger);
        let mut change = GroupMemberChange { by_email, until, keep_expiry, ..GroupMemberChange::default() };
        let (users, done) = if adds { (&mut change.add, "added") } else { (&mut change.remove, "removed") };
        users.extend(&ids);
        api.send(ChangeGroupMembers::call(&self.group.tenant, &self.group.name).body(&change)).await?;
        let (mut shown, mut text) = (json!({ done: ids }), format!("users {done}: {}", ids.len()));
        if let Some(until) = until {
            shown["until"] = json!(until);
            text.push_str(&format!(", until {until}"));
            text.push_str(if keep_expiry { " or their present expiry" } else { "" });
        }
        context.terminal.show(&shown, || text)
    }
}

/// A URL resolves dot segments even when they are escaped, so the request would go to the tenant.
fn parse_group_name(text: &str) -> Result<Role, String> {
    if matches!(text, "." | "..") {
        return Err("a URL cannot contain this name".to_owned());
    }
    Role::parse(text).map_err(|error| error.to_string())
}

fn show(answer: &ApiAnswer<NamedGroup>, context: &mut CommandContext<'_>) -> Result<(), CommandError> {
    let NamedGroup { name, group } = answer.body()?;
    context.terminal.show(&answer.json, || {
        let done = if answer.is_created() { "created\n" } else { "" };
        let shown = pairs(&[
            ("name", name),
            ("description", cell(&group.description)),
            ("roles", cell(&group.roles)),
            ("default", cell(&group.default)),
            ("approvers", cell(&group.approvers)),
            (
                "approval lasts",
                cell(
                    &group
                        .approval_seconds
                        .map(|seconds| duration::show(Duration::from_secs(seconds.into()))),
                ),
            ),
        ]);
        format!("{done}{shown}")
    })
}

fn group_table(items: &[NamedGroup]) -> String {
    let row = |item: &NamedGroup| {
        vec![
            cell(&item.name),
            cell(&item.group.roles),
            cell(&item.group.default),
            cell(&item.group.approvers),
            cell(&item.group.description),
        ]
    };
    let rows: Vec<_> = items.iter().map(row).collect();
    table(&["GROUP", "ROLES", "DEFAULT", "APPROVERS", "DESCRIPTION"], &rows, "no groups")
}

fn member_table(items: &[GroupMember]) -> String {
    let row = |member: &GroupMember| {
        vec![
            cell(&member.id),
            cell(&member.email),
            cell(&member.name),
            cell(&member.sources),
            cell(&member.expires_at),
        ]
    };
    let rows: Vec<_> = items.iter().map(row).collect();
    table(&["ID", "EMAIL", "NAME", "SOURCES", "EXPIRES"], &rows, "no members")
}
