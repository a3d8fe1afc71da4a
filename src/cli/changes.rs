//! `hellojohn changes …`: writes to the control plane, and their revert.

use clap::{Args, Subcommand};
use hellojohn_domain::change_id::ChangeId;
use serde_json::Value;
use url::form_urlencoded::Serializer;

use super::connection::ApiConnection;
use super::context::CommandContext;
use super::error::{CommandError, ExitKind};
use super::terminal::{cell, pairs, printable, table};

const CHANGES: &str = "/v1/admin/changes";

/// The commands below `changes`.
#[derive(Debug, Subcommand)]
pub enum ChangesCommand {
    /// List changes to tenants, clients, scopes, keys and cluster members, newest first
    ///
    /// The command prints one page. With --output json, the field `next_cursor` holds the cursor of the next page.
    #[command(after_long_help = "Examples:
  hellojohn changes list
  hellojohn changes list --tenant acme --target grafana")]
    List(ListChanges),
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
pub struct ListChanges {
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
    pub async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        match self {
            Self::List(list) => {
                let page = list.connection.authorised(context).await?.get(&list.path()).await?.body;
                context.terminal.show(&page, || listed(&page))?;
            }
            Self::Show(OneChange { id, connection }) => {
                let change =
                    connection.authorised(context).await?.get(&format!("{CHANGES}/{id}")).await?.body;
                context
                    .terminal
                    .show(&change, || facts(&change) + &difference(&change, ["before", "after"]))?;
            }
            Self::Revert(OneChange { id, connection }) => {
                let api = connection.authorised(context).await?;
                let change = api.post(&format!("{CHANGES}/{id}/revert"), &serde_json::json!({})).await?.body;
                context.terminal.show(&change, || {
                    format!("reverted {id}\n{}", difference(&change, ["after", "before"]))
                })?;
            }
        }
        Ok(ExitKind::Ok)
    }
}

impl ListChanges {
    fn path(&self) -> String {
        let given = [("tenant_id", &self.tenant), ("target", &self.target), ("cursor", &self.cursor)];
        let mut query = Serializer::new(String::new());
        query.append_pair("limit", &self.limit.to_string());
        query.extend_pairs(given.into_iter().filter_map(|(name, value)| Some((name, value.as_ref()?))));
        format!("{CHANGES}?{}", query.finish())
    }
}

fn members(change: &Value) -> impl Iterator<Item = &Value> {
    change["members"].as_array().into_iter().flatten()
}

fn listed(page: &Value) -> String {
    let row = |change: &Value| {
        let touched = match cell(change, "/document") {
            _ if change["undone"] == true => "(undone by a restore)".to_owned(),
            fate if fate == "changed" => {
                members(change).map(|one| cell(one, "/member")).collect::<Vec<_>>().join(" ")
            }
            fate => fate,
        };
        let columns = ["/id", "/at", "/tenant_id", "/action", "/target", "/actor"];
        columns.iter().map(|column| cell(change, column)).chain([touched]).collect()
    };
    let rows: Vec<Vec<String>> = page["items"].as_array().into_iter().flatten().map(row).collect();
    table(&["ID", "TIME", "TENANT", "ACTION", "TARGET", "ACTOR", "FIELDS"], &rows, "no changes")
}

fn facts(change: &Value) -> String {
    pairs(&[
        ("change", cell(change, "/id")),
        ("time", cell(change, "/at")),
        ("tenant", cell(change, "/tenant_id")),
        ("action", cell(change, "/action")),
        ("target", cell(change, "/target")),
        ("actor", cell(change, "/actor")),
        ("IP address", cell(change, "/ip")),
        ("request", cell(change, "/request_id")),
        ("undone", if change["undone"] == true { "by a restore" } else { "" }.to_owned()),
        ("no revert", cell(change, "/no_revert")),
    ])
}

/// Each member with the value that went and the one that came.
fn difference(change: &Value, [went, came]: [&str; 2]) -> String {
    let lines = members(change).map(|one| {
        let [name, went, came] =
            [cell(one, "/member"), one[went].to_string(), one[came].to_string()].map(|text| printable(&text));
        format!("\n{name}\n  - {went}\n  + {came}\n")
    });
    lines.collect()
}
