//! `hellojohn admin ping`: a check of the credentials.

use clap::Args;

use crate::cli::connection::ApiConnection;
use crate::cli::context::CommandContext;
use crate::cli::error::{CommandError, ExitKind};
use crate::cli::terminal::{cell, pairs};

/// Check that the credentials belong to an administrator
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  HELLOJOHN_BEARER=$(hellojohn admin mint-token) hellojohn admin ping
  HELLOJOHN_EMAIL=admin@example.com HELLOJOHN_PASSWORD=… hellojohn admin ping")]
pub struct Ping {
    #[command(flatten)]
    connection: ApiConnection,
}

impl Ping {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let api = self.connection.authorised(context).await?;
        let body = api.get("/v1/admin/ping").await?.body;
        context.terminal.show(&body, || {
            pairs(&[
                ("status", cell(&body, "/status")),
                ("node", cell(&body, "/node_id")),
                ("subject", cell(&body, "/subject")),
                ("tenant", cell(&body, "/tenant")),
            ])
        })?;
        Ok(ExitKind::Ok)
    }
}
