//! `hellojohn users access`: whether a user may open an application.

use clap::Args;
use hellojohn_api::operations::rbac::{AccessQuery, GetUserAccess};
use hellojohn_control::{ClientId, Slug};

use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::error::{CommandError, ExitKind};
use crate::terminal::{cell, pairs};
use crate::user_argument::UserArgument;

/// Show whether a user may open an application, and if not, why
///
/// The exit code is 1 if the user is refused.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn users access --tenant acme ann@example.com --client gitea")]
pub struct CheckUserAccess {
    /// Id, email address or username of the user
    #[arg(value_name = "USER", value_parser = UserArgument::parse)]
    user: UserArgument,
    /// Client id of the application
    #[arg(long, value_name = "CLIENT_ID", value_parser = ClientId::parse)]
    client: ClientId,
    /// Tenant of the user
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    #[command(flatten)]
    connection: ApiConnection,
}

impl CheckUserAccess {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let Self { user, client, tenant, connection } = self;
        let api = connection.authorised(context).await?;
        let id = user.find_id(&api, tenant).await?;
        let query = AccessQuery { client_id: client.clone() };
        let answer = api.send(GetUserAccess::call(&id).tenant(tenant).query(&query)).await?;
        let access = answer.body()?;
        context.terminal.show(&answer.json, || {
            pairs(&[
                ("allowed", cell(&access.allowed)),
                ("login methods", cell(&access.login_methods)),
                ("reason", cell(&access.detail)),
            ])
        })?;
        Ok(if access.allowed { ExitKind::Ok } else { ExitKind::Failed })
    }
}
