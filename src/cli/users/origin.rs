//! `hellojohn users origin`: whether an organization created an account.

use clap::Args;
use hellojohn_api::operations::users::{EditUser, GetUser, UserPatch};
use hellojohn_control::Slug;
use hellojohn_control::documents::Patch;
use hellojohn_domain::accounts::user_origin::UserOrigin;

use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::error::{CommandError, ExitKind};
use crate::terminal::{cell, pairs};
use crate::user_argument::UserArgument;

/// Show or correct whether an organization created a user's account
///
/// A client with --exclude-organization-accounts refuses the accounts whose origin is organization.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn users origin --tenant acme ann@example.com
  hellojohn users origin --tenant acme hank@globex.example --to organization")]
pub struct UserOriginArgs {
    /// Id, email address or username of the user
    #[arg(value_name = "USER", value_parser = UserArgument::parse)]
    user: UserArgument,
    /// The correct origin: tenant, organization or unknown
    #[arg(long, value_name = "ORIGIN", value_parser = str::parse::<UserOrigin>)]
    to: Option<UserOrigin>,
    /// Tenant of the user
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    #[command(flatten)]
    connection: ApiConnection,
}

impl UserOriginArgs {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let Self { user, to, tenant, connection } = self;
        let api = connection.authorised(context).await?;
        let id = user.find_id(&api, tenant).await?;
        let answer = match to {
            Some(origin) => {
                let patch = UserPatch { origin: Patch::Set(*origin), ..UserPatch::default() };
                api.send(EditUser::call(&id).tenant(tenant).body(&patch)).await?
            }
            None => api.send(GetUser::call(&id).tenant(tenant)).await?,
        };
        let origin = answer.body()?.user.origin;
        context.terminal.show(&answer.json, || pairs(&[("user", cell(&id)), ("origin", cell(&origin))]))?;
        Ok(ExitKind::Ok)
    }
}
