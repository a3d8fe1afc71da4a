//! `hellojohn users demand-password`: a new password at the next login.

use clap::Args;
use hellojohn_api::operations::users::{EditUser, UserPatch};
use hellojohn_control::Slug;
use hellojohn_control::documents::Patch;

use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::error::{CommandError, ExitKind};
use crate::user_argument::UserArgument;

/// Demand a new password of a user at the next login
///
/// The next login with the password must replace it. The user's sessions and other login methods continue to work.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn users demand-password --tenant acme ann@example.com
  hellojohn users demand-password --tenant acme ann@example.com --withdraw")]
pub struct DemandPasswordArgs {
    /// Id, email address or username of the user
    #[arg(value_name = "USER", value_parser = UserArgument::parse)]
    user: UserArgument,
    /// Let the user keep the present password
    #[arg(long)]
    withdraw: bool,
    /// Tenant of the user
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    #[command(flatten)]
    connection: ApiConnection,
}

impl DemandPasswordArgs {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let Self { user, withdraw, tenant, connection } = self;
        let api = connection.authorised(context).await?;
        let id = user.find_id(&api, tenant).await?;
        let patch = UserPatch { must_change_password: Patch::Set(!*withdraw), ..UserPatch::default() };
        let answer = api.send(EditUser::call(&id).tenant(tenant).body(&patch)).await?;
        let state = if *withdraw {
            "can keep the present password"
        } else {
            "must choose a new password at the next login"
        };
        context.terminal.show(&answer.json, || format!("the user {id} {state}\n"))?;
        Ok(ExitKind::Ok)
    }
}
