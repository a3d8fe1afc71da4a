//! `hellojohn admin source`: what a provider, directory or SCIM source has done lately.

use clap::Args;
use hellojohn_api::operations::sources::GetSourceActivity;
use hellojohn_control::Slug;
use hellojohn_domain::sources::activity::SourceActivity;

use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::error::{CommandError, ExitKind};
use crate::terminal::{cell, table};

/// Show the activity of an identity provider, directory or SCIM source
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn admin source --tenant acme corp")]
pub struct ShowSource {
    /// Name of the source
    #[arg(value_name = "SOURCE")]
    name: String,
    /// Tenant of the source
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    #[command(flatten)]
    connection: ApiConnection,
}

impl ShowSource {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let api = self.connection.authorised(context).await?;
        let answer = api.send(GetSourceActivity::call(&self.tenant, &self.name)).await?;
        let sources = answer.body()?.items;
        context.terminal.show(&answer.json, || source_table(&sources))?;
        Ok(ExitKind::Ok)
    }
}

fn source_table(items: &[SourceActivity]) -> String {
    let row = |source: &SourceActivity| {
        let error = source.last_error.as_ref().map(|error| format!("{} {}", error.at, error.message));
        vec![
            cell(&source.kind),
            cell(&source.users),
            cell(&source.last_login_at),
            cell(&source.last_sync_at),
            cell(&error),
        ]
    };
    let rows: Vec<_> = items.iter().map(row).collect();
    table(&["KIND", "USERS", "LAST LOGIN", "LAST SYNC", "LAST ERROR"], &rows, "no source has this name")
}
