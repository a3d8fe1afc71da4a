//! `hellojohn events`: prints a tenant's events.

use clap::Args;
use serde_json::Value;

use super::api::escaped;
use super::connection::ApiConnection;
use super::context::CommandContext;
use super::error::{CommandError, ExitKind};
use super::terminal::{Output, cell, printable};

/// Shorter than the time that the command waits for an answer.
const WAIT_SECONDS: u8 = 20;

#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn events --tenant acme
  hellojohn events --tenant acme --after now --follow --output json")]
pub struct ListEvents {
    /// The tenant
    #[arg(long, value_name = "SLUG")]
    tenant: String,
    /// Start after this cursor, or with 'now' after the newest event
    #[arg(long, value_name = "CURSOR")]
    after: Option<String>,
    /// Keep waiting for new events
    #[arg(long)]
    follow: bool,
    #[command(flatten)]
    connection: ApiConnection,
}

impl ListEvents {
    pub async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let mut cursor = self.after.clone().unwrap_or_default();
        let result = self.print(context, &mut cursor).await;
        if cursor != self.after.as_deref().unwrap_or_default() {
            context.terminal.note(&format!("to go on: --after {cursor}"));
        }
        result.map(|()| ExitKind::Ok)
    }

    async fn print(&self, context: &mut CommandContext<'_>, cursor: &mut String) -> Result<(), CommandError> {
        let (tenant, wait) = (escaped(&self.tenant), if self.follow { WAIT_SECONDS } else { 0 });
        let mut api = self.connection.authorised(context).await?;
        loop {
            let path = format!(
                "/v1/admin/events?tenant_id={tenant}&limit=200&wait={wait}&after={}",
                escaped(cursor)
            );
            let page = match api.get(&path).await {
                // Following outlasts the token of a login.
                Err(_) if self.follow => {
                    api = self.connection.authorised(context).await?;
                    api.get(&path).await?.body
                }
                answer => answer?.body,
            };
            let events = page["items"].as_array().map(Vec::as_slice).unwrap_or_default();
            for event in events {
                context.terminal.raw(&line(event, context.terminal.output()))?;
            }
            *cursor = cell(&page, "/next_cursor");
            if events.is_empty() && !self.follow {
                return Ok(());
            }
        }
    }
}

fn line(event: &Value, output: Output) -> String {
    match output {
        Output::Json => format!("{event}\n"),
        Output::Human => {
            let data = printable(&event["data"].to_string());
            format!("{}  {:21}  {data}\n", cell(event, "/timestamp"), cell(event, "/type"))
        }
    }
}
