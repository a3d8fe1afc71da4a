//! `hellojohn users reset-mfa`: help for a user who lost the second factor.

use clap::Args;
use hellojohn_api::operations::users::ResetUserMfa;
use hellojohn_control::Slug;
use serde_json::json;

use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::error::{CommandError, ExitKind};
use crate::user_argument::UserArgument;

/// Reset the MFA of a user who has lost the second factor
///
/// Verify the user's identity first. After the reset, the password alone is enough to log in.
///
/// The command removes TOTP, all passkeys, the phone number and the recovery codes. It also revokes the user's
/// sessions and trusted devices.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn users reset-mfa ann@example.com --tenant acme")]
pub struct ResetMfa {
    /// Id, email address or username of the user
    #[arg(value_name = "USER", value_parser = UserArgument::parse)]
    user: UserArgument,
    /// Tenant of the user
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    #[command(flatten)]
    connection: ApiConnection,
}

impl ResetMfa {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let Self { user, tenant, connection } = self;
        let api = connection.authorised(context).await?;
        let user = user.find_id(&api, tenant).await?;
        api.send(ResetUserMfa::call(&user).tenant(tenant)).await.map_err(|error| {
            CommandError::from(error).while_doing(format!("cannot reset the second factor of {user}"))
        })?;
        let done = json!({ "user_id": user, "mfa": "removed" });
        context.terminal.show(&done, || format!("removed the second factor of {user}\n"))?;
        Ok(ExitKind::Ok)
    }
}
