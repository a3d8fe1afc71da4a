//! `hellojohn users reset-mfa`: help for a user who lost the second factor.

use clap::Args;
use hellojohn_control::Slug;
use hellojohn_domain::user::UserId;
use serde_json::json;

use crate::cli::connection::ApiConnection;
use crate::cli::context::CommandContext;
use crate::cli::error::{CommandError, ExitKind};

/// Remove the second factor of somebody who lost it
///
/// Identify the person first: afterwards the password alone is enough to log in. The recovery codes are removed too,
/// every session of the account ends, and no device is trusted any more.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn users reset-mfa 6f1c2a54-0000-4000-8000-000000000001 --tenant acme")]
pub struct ResetMfa {
    /// Id of the account
    #[arg(value_name = "USER_ID")]
    user: UserId,
    /// Tenant of the account
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    #[command(flatten)]
    connection: ApiConnection,
}

impl ResetMfa {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let Self { user, tenant, connection } = self;
        let api = connection.authorised(context).await?;
        api.delete(&format!("/v1/admin/users/{user}/mfa?tenant_id={tenant}")).await.map_err(|error| {
            CommandError::from(error).while_doing(format!("cannot reset the second factor of {user}"))
        })?;
        let done = json!({ "user_id": user, "mfa": "removed" });
        context.terminal.show(&done, || format!("removed the second factor of {user}\n"))?;
        Ok(ExitKind::Ok)
    }
}
