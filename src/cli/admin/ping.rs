//! `hellojohn admin ping`: a check of the credentials.

use clap::Args;
use hellojohn_api::operations::tenants::Ping;

use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::error::{CommandError, ExitKind};
use crate::runtime::block_on;
use crate::terminal::{cell, pairs};

/// Check that the credentials belong to an administrator
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  HELLOJOHN_BEARER=$(hellojohn admin mint-token) hellojohn admin ping
  HELLOJOHN_EMAIL=admin@example.com HELLOJOHN_PASSWORD=… hellojohn admin ping")]
pub struct PingArgs {
    #[command(flatten)]
    connection: ApiConnection,
}

impl PingArgs {
    pub fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        block_on(async {
            let api = self.connection.authorised(context).await?;
            let answer = api.send(Ping::call()).await?;
            let body = answer.body()?;
            context.terminal.show(&answer.json, || {
                pairs(&[
                    ("status", cell(&body.status)),
                    ("node", cell(&body.node_id)),
                    ("subject", cell(&body.subject)),
                    ("tenant", cell(&body.tenant)),
                ])
            })?;
            Ok(ExitKind::Ok)
        })
    }
}
