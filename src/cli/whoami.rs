//! `hellojohn whoami`: the account that the credentials belong to.

use clap::Args;
use hellojohn_api::operations::me::GetMe;

use super::connection::ApiConnection;
use super::context::CommandContext;
use super::error::{CommandError, ExitKind};
use super::terminal::{cell, pairs};
use crate::runtime::block_on;

/// Show the user that the credentials belong to
///
/// The command calls GET /v1/me, so it also checks that the token is still valid.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  HELLOJOHN_EMAIL=admin@example.com HELLOJOHN_PASSWORD=… hellojohn whoami
  HELLOJOHN_BEARER=$TOKEN hellojohn whoami --url http://localhost:8081 --output json")]
pub struct Whoami {
    #[command(flatten)]
    connection: ApiConnection,
}

impl Whoami {
    pub fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        block_on(async {
            let api = self.connection.authorised(context).await?;
            let answer = api.send(GetMe::call()).await?;
            let body = answer.body()?;
            context.terminal.show(&answer.json, || {
                pairs(&[
                    ("user", cell(&body.user.id)),
                    ("email", cell(&body.user.email)),
                    ("verified", cell(&body.user.email_verified)),
                    ("given name", cell(&body.user.given_name)),
                    ("family name", cell(&body.user.family_name)),
                    ("tenant", cell(&body.token.tid)),
                    ("client", cell(&body.token.client_id)),
                    ("session", cell(&body.token.sid)),
                    ("scopes", cell(&body.token.scope)),
                    ("token until", cell(&body.token.expires_at)),
                ])
            })?;
            Ok(ExitKind::Ok)
        })
    }
}
