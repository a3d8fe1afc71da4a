//! `hellojohn events`: prints a tenant's events.

use clap::Args;
use hellojohn_api::operations::events::{EventQuery, EventsResponse, ListEvents};
use hellojohn_api::page::MAX_LIMIT;
use hellojohn_control::field;
use hellojohn_domain::events::TenantEvent;
use serde_json::Value;

use super::connection::ApiConnection;
use super::context::CommandContext;
use super::error::{CommandError, ExitKind};
use super::terminal::{Output, cell, printable};
use crate::response_field::read_field;
use crate::runtime::block_on;

/// Shorter than the time that the command waits for an answer.
const WAIT_SECONDS: u8 = 20;

#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn events --tenant acme
  hellojohn events --tenant acme --after now --follow --output json")]
pub struct ListEventsArgs {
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

impl ListEventsArgs {
    pub fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        block_on(async {
            let mut cursor = self.after.clone().unwrap_or_default();
            let result = self.print(context, &mut cursor).await;
            if cursor != self.after.as_deref().unwrap_or_default() {
                context.terminal.note(&format!("to go on: --after {cursor}"));
            }
            result.map(|()| ExitKind::Ok)
        })
    }

    async fn print(&self, context: &mut CommandContext<'_>, cursor: &mut String) -> Result<(), CommandError> {
        let wait = if self.follow { WAIT_SECONDS } else { 0 };
        let mut api = self.connection.authorised(context).await?;
        loop {
            let query = EventQuery { after: cursor.clone(), wait: wait.to_string() };
            let call = ListEvents::call().tenant(&self.tenant).limit(MAX_LIMIT).query(&query);
            let answer = match api.send(call.clone()).await {
                // Following outlasts the token of a login.
                Err(_) if self.follow => {
                    api = self.connection.authorised(context).await?;
                    api.send(call).await?
                }
                answer => answer?,
            };
            let page = answer.body()?;
            let events: Vec<Value> = read_field(&field!(EventsResponse.items), &answer.json)?;
            for (event, json) in page.items.iter().zip(&events) {
                context.terminal.raw(&line(event, json, context.terminal.output()))?;
            }
            *cursor = page.next_cursor;
            if events.is_empty() && !self.follow {
                return Ok(());
            }
        }
    }
}

fn line(event: &TenantEvent, json: &Value, output: Output) -> String {
    match output {
        Output::Json => format!("{json}\n"),
        Output::Human => {
            let data = printable(&event.data.to_string());
            format!("{}  {:21}  {data}\n", cell(&event.timestamp), event.type_name)
        }
    }
}
