//! `hellojohn users data`: everything that is stored of one user.

use clap::Args;
use hellojohn_api::operations::data_export::ExportUserData;
use hellojohn_control::Slug;

use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::error::{CommandError, ExitKind};
use crate::user_argument::UserArgument;

/// Print everything that is stored of a user, as JSON
///
/// Secrets and their hashes are left out. The audit log records each export.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn users data --tenant acme ann@example.com")]
pub struct UserDataArgs {
    /// Id, email address or username of the user
    #[arg(value_name = "USER", value_parser = UserArgument::parse)]
    user: UserArgument,
    /// Tenant of the user
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    #[command(flatten)]
    connection: ApiConnection,
}

impl UserDataArgs {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let Self { user, tenant, connection } = self;
        let api = connection.authorised(context).await?;
        let id = user.find_id(&api, tenant).await?;
        let response = api.send(ExportUserData::call(&id).tenant(tenant)).await?;
        context.terminal.show(&response.json, || format!("{:#}", response.json))?;
        Ok(ExitKind::Ok)
    }
}
