//! `hellojohn changes …`: writes to the control plane, and their revert.

use clap::{Args, Subcommand};
use hellojohn_api::ApiCall;
use hellojohn_api::operations::changes::{
    ChangeFilter, GetChange, ListChanges, RevertChange, ShownChange, ShownMember,
};
use hellojohn_control::audit::DocumentFate;
use hellojohn_domain::control_plane::change_id::ChangeId;
use serde_json::Value;

use super::connection::ApiConnection;
use super::context::CommandContext;
use super::error::{CommandError, ExitKind};
use super::terminal::{cell, pairs, printable, table};
use crate::runtime::block_on;

/// The commands below `changes`.
#[derive(Debug, Subcommand)]
pub enum ChangesCommand {
    /// List changes to tenants, clients, scopes, keys and cluster members, newest first
    ///
    /// The command prints one page. With --output json, the field `next_cursor` holds the cursor of the next page.
    #[command(after_long_help = "Examples:
  hellojohn changes list
  hellojohn changes list --tenant acme --target grafana")]
    List(ListChangesArgs),
    /// Show the fields of a change, with their old and new values
    #[command(after_long_help = "Examples:
  hellojohn changes show 42-9f3ac1")]
    Show(OneChange),
    /// Restore the values that the fields had before a change
    ///
    /// The revert is recorded as a new change. It is refused if one of the fields was changed again later.
    ///
    /// You cannot revert the creation or deletion of a document, or a change to secrets, keys or cluster members.
    /// In all these cases, the exit code is 4.
    #[command(after_long_help = "Examples:
  hellojohn changes revert 42-9f3ac1")]
    Revert(OneChange),
}

#[derive(Debug, Args)]
pub struct ListChangesArgs {
    /// Only changes to this tenant
    #[arg(long, value_name = "SLUG")]
    tenant: Option<String>,
    /// Only changes to this client, key or node
    #[arg(long, value_name = "NAME")]
    target: Option<String>,
    /// Number of changes on a page
    #[arg(long, value_name = "N", default_value_t = 20, value_parser = clap::value_parser!(u32).range(1..=200))]
    limit: u32,
    /// The next_cursor of the previous page
    #[arg(long, value_name = "CURSOR")]
    cursor: Option<String>,
    #[command(flatten)]
    connection: ApiConnection,
}

#[derive(Debug, Args)]
pub struct OneChange {
    /// Id of the change, as 'changes list' shows it
    #[arg(value_name = "ID")]
    id: ChangeId,
    #[command(flatten)]
    connection: ApiConnection,
}

impl ChangesCommand {
    pub fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        block_on(async {
            match self {
                Self::List(list) => {
                    let answer = list.connection.authorised(context).await?.send(list.call()).await?;
                    let page = answer.body()?;
                    context.terminal.show(&answer.json, || listed(&page.items))?;
                }
                Self::Show(OneChange { id, connection }) => {
                    let answer = connection.authorised(context).await?.send(GetChange::call(id)).await?;
                    let change = answer.body()?;
                    let fields = difference(&change, |field| [&field.before, &field.after]);
                    context.terminal.show(&answer.json, || facts(&change) + &fields)?;
                }
                Self::Revert(OneChange { id, connection }) => {
                    let answer = connection.authorised(context).await?.send(RevertChange::call(id)).await?;
                    let fields = difference(&answer.body()?, |field| [&field.after, &field.before]);
                    context.terminal.show(&answer.json, || format!("reverted {id}\n{fields}"))?;
                }
            }
            Ok(ExitKind::Ok)
        })
    }
}

impl ListChangesArgs {
    fn call(&self) -> ApiCall<ListChanges> {
        let filter =
            ChangeFilter { tenant_id: self.tenant.clone(), target: self.target.clone(), action: None };
        ListChanges::call()
            .query(&filter)
            .limit(self.limit as usize)
            .cursor(self.cursor.as_deref().unwrap_or_default())
    }
}

fn listed(changes: &[ShownChange]) -> String {
    let row = |change: &ShownChange| {
        let touched = match change.document {
            _ if change.undone => "(undone by a restore)".to_owned(),
            Some(DocumentFate::Changed) => {
                change.members.iter().map(|field| field.member.as_str()).collect::<Vec<_>>().join(" ")
            }
            fate => cell(&fate),
        };
        let ShownChange { id, at, tenant_id, action, target, actor, .. } = change;
        vec![cell(id), cell(at), cell(tenant_id), cell(action), cell(target), cell(actor), touched]
    };
    let rows: Vec<Vec<String>> = changes.iter().map(row).collect();
    table(&["ID", "TIME", "TENANT", "ACTION", "TARGET", "ACTOR", "FIELDS"], &rows, "no changes")
}

fn facts(change: &ShownChange) -> String {
    pairs(&[
        ("change", cell(&change.id)),
        ("time", cell(&change.at)),
        ("tenant", cell(&change.tenant_id)),
        ("action", cell(&change.action)),
        ("target", cell(&change.target)),
        ("actor", cell(&change.actor)),
        ("IP address", cell(&change.ip)),
        ("request", cell(&change.request_id)),
        ("undone", if change.undone { "by a restore" } else { "" }.to_owned()),
        ("no revert", cell(&change.no_revert)),
    ])
}

/// Each field with the value that went and the one that came.
fn difference(change: &ShownChange, values: fn(&ShownMember) -> [&Value; 2]) -> String {
    let lines = change.members.iter().map(|field| {
        let name = printable(&field.member);
        let [went, came] = values(field).map(|value| printable(&value.to_string()));
        format!("\n{name}\n  - {went}\n  + {came}\n")
    });
    lines.collect()
}
