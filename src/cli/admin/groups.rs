//! `hellojohn admin groups …`: the groups of a tenant, and their members.

use std::collections::BTreeSet;
use std::path::PathBuf;

use clap::{Args, Subcommand};
use hellojohn_control::Slug;
use hellojohn_domain::role::Role;
use serde_json::{Value, json};

use super::{report_removal, report_warnings};
use crate::cli::api::{ApiAnswer, Condition, escaped};
use crate::cli::connection::ApiConnection;
use crate::cli::context::CommandContext;
use crate::cli::document;
use crate::cli::error::{CommandError, ExitKind};
use crate::cli::terminal::{cell, pairs, table_of};
use crate::cli::user_argument::UserArgument;

#[derive(Debug, Subcommand)]
pub enum GroupsCommand {
    /// List the groups of a tenant
    #[command(after_long_help = "Examples:
  hellojohn admin groups list --tenant acme")]
    List(ListGroups),
    /// Show a group
    #[command(after_long_help = "Examples:
  hellojohn admin groups get --tenant acme engineering")]
    Get(GroupArgs),
    /// Create or change a group
    ///
    /// The command merges the given fields into the group. A list replaces the stored list.
    #[command(after_long_help = "Examples:
  hellojohn admin groups put --tenant acme engineering --role viewer --role editor
  hellojohn admin groups put --tenant acme staff --description 'All employees' --default true")]
    Put(PutGroupArgs),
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
    /// If one of the users does not exist, the command adds none.
    #[command(after_long_help = "Examples:
  hellojohn admin groups add --tenant acme engineering ann@example.com bob@example.com")]
    Add(GroupMemberArgs),
    /// Remove users from a group
    #[command(after_long_help = "Examples:
  hellojohn admin groups remove --tenant acme engineering ann@example.com")]
    Remove(GroupMemberArgs),
}

#[derive(Debug, Args)]
pub struct ListGroups {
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
    /// File with a JSON object to merge into the group, or - for standard input. Other options override it
    #[arg(long, value_name = "JSON")]
    file: Option<PathBuf>,
    #[command(flatten)]
    group: GroupArgs,
}

#[derive(Debug, Args)]
pub struct GroupMemberArgs {
    #[command(flatten)]
    group: GroupArgs,
    /// Ids or email addresses of up to 200 users
    #[arg(value_name = "USER", required = true, value_parser = UserArgument::parse, help_heading = None::<&str>)]
    users: Vec<UserArgument>,
}

impl GroupsCommand {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        match self {
            Self::List(ListGroups { tenant, connection }) => {
                let path = format!("/v1/admin/tenants/{tenant}/groups");
                let items = connection.authorised(context).await?.list(&path).await?;
                let columns = [
                    ("GROUP", "/name"),
                    ("ROLES", "/roles"),
                    ("DEFAULT", "/default"),
                    ("DESCRIPTION", "/description"),
                ];
                context
                    .terminal
                    .show(&json!({ "items": items }), || table_of(&items, &columns, "no groups"))?;
            }
            Self::Get(group) => {
                let answer = group.connection.authorised(context).await?.get(&group.path()).await?;
                show(&answer, context)?;
            }
            Self::Put(put) => {
                let body = put.body()?;
                let api = put.group.connection.authorised(context).await?;
                let answer = api.put(&put.group.path(), &body, Condition::Always).await?;
                show(&answer, context)?;
                if answer.body["default"] == true {
                    let path = format!("/v1/admin/tenants/{}?consistency=linearizable", put.group.tenant);
                    report_warnings(&api.get(&path).await?.body, None, context);
                }
            }
            Self::Delete(group) => {
                let answer = group.connection.authorised(context).await?.delete(&group.path()).await?;
                report_removal(&format!("group {}", group.name), &answer, context)?;
            }
            Self::Members(group) => {
                let path = format!("{}/members", group.path());
                let items = group.connection.authorised(context).await?.list(&path).await?;
                let columns =
                    [("ID", "/id"), ("EMAIL", "/email"), ("NAME", "/name"), ("SOURCES", "/sources")];
                context
                    .terminal
                    .show(&json!({ "items": items }), || table_of(&items, &columns, "no members"))?;
            }
            Self::Add(members) => members.change("add", "added", context).await?,
            Self::Remove(members) => members.change("remove", "removed", context).await?,
        }
        Ok(ExitKind::Ok)
    }
}

impl GroupArgs {
    fn path(&self) -> String {
        format!("/v1/admin/tenants/{}/groups/{}", self.tenant, escaped(self.name.as_str()))
    }
}

impl PutGroupArgs {
    fn body(&self) -> Result<Value, CommandError> {
        let mut body = Value::Object(document::object(self.file.as_deref())?);
        if let Some(description) = &self.description {
            body["description"] = json!(description);
        }
        if !self.roles.is_empty() {
            body["roles"] = json!(self.roles);
        }
        if let Some(default) = self.default {
            body["default"] = json!(default);
        }
        Ok(body)
    }
}

impl GroupMemberArgs {
    async fn change(
        &self,
        field: &str,
        done: &str,
        context: &mut CommandContext<'_>,
    ) -> Result<(), CommandError> {
        let (api, mut ids) = (self.group.connection.authorised(context).await?, BTreeSet::new());
        for user in &self.users {
            ids.insert(user.find_id(&api, &self.group.tenant).await?);
        }
        let by_email = self.users.iter().any(|user| matches!(user, UserArgument::Email(_)));
        api.post(&format!("{}/members", self.group.path()), &json!({ field: ids, "by_email": by_email }))
            .await?;
        context.terminal.show(&json!({ done: ids }), || format!("users {done}: {}", ids.len()))
    }
}

/// A URL resolves dot segments even when they are escaped, so the request would go to the tenant.
fn parse_group_name(text: &str) -> Result<Role, String> {
    if matches!(text, "." | "..") {
        return Err("a URL cannot contain this name".to_owned());
    }
    Role::parse(text).map_err(|error| error.to_string())
}

fn show(answer: &ApiAnswer, context: &mut CommandContext<'_>) -> Result<(), CommandError> {
    context.terminal.show(&answer.body, || {
        let done = if answer.is_created() { "created\n" } else { "" };
        let fields = ["name", "description", "roles", "default"]
            .map(|name| (name, cell(&answer.body, &format!("/{name}"))));
        format!("{done}{}", pairs(&fields))
    })
}
