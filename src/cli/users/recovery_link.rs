//! `hellojohn users recovery-link`: one login for a user who has lost the second factor.

use clap::Args;
use hellojohn_api::operations::help_desk::MakeRecoveryLink;
use hellojohn_control::Slug;

use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::error::{CommandError, ExitKind};
use crate::user_argument::UserArgument;

/// Print a link that stands in for a user's lost second factor
///
/// Verify the user's identity first. The link works for one login within 30 minutes, and the user still needs the first
/// factor. You must have logged in within the last ten minutes. A user with a sys: role gets no link.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn users recovery-link --tenant acme ann@example.com")]
pub struct RecoveryLinkArgs {
    /// Id, email address or username of the user
    #[arg(value_name = "USER", value_parser = UserArgument::parse)]
    user: UserArgument,
    /// Tenant of the user
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    #[command(flatten)]
    connection: ApiConnection,
}

impl RecoveryLinkArgs {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let Self { user, tenant, connection } = self;
        let api = connection.authorised(context).await?;
        let id = user.find_id(&api, tenant).await?;
        let answer = api.send(MakeRecoveryLink::call(&id).tenant(tenant)).await?;
        let made = answer.body()?;
        context.terminal.show(&answer.json, || made.link.expose().to_owned())?;
        context.terminal.note(&format!("the link works once, and expires at {}", made.expires_at));
        if !made.notified {
            let why =
                "the user gets no notice: there is no mail server, or the email address is not confirmed";
            context.terminal.note(why);
        }
        Ok(ExitKind::Ok)
    }
}
