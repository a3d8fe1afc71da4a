//! `hellojohn users expire`: when an account is disabled, or a membership or role expires.

use clap::Args;
use hellojohn_api::operations::rbac::{RoleExpiryChange, SetUserRoleExpiry};
use hellojohn_api::operations::users::{EditUser, UserPatch};
use hellojohn_control::Slug;
use hellojohn_control::documents::Patch;
use hellojohn_domain::roles::role::Role;

use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::error::{CommandError, ExitKind};
use crate::expiry_options::ExpiryOptions;
use crate::terminal::{cell, pairs};
use crate::user_argument::UserArgument;

/// Set or remove the expiry of a user's account, membership or role
///
/// The account is disabled at that time. A new expiry does not enable an account that is disabled.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn users expire --tenant acme ann@example.com --until 2027-03-31 --zone Europe/Madrid
  hellojohn users expire --tenant acme ann@example.com --for 90d
  hellojohn users expire --tenant acme ann@example.com --role finance --until friday
  hellojohn users expire --tenant acme ann@example.com --never")]
pub struct ExpireUserArgs {
    /// Id, email address or username of the user
    #[arg(value_name = "USER", value_parser = UserArgument::parse)]
    user: UserArgument,
    #[command(flatten)]
    expiry: ExpiryOptions,
    /// Remove the expiry
    #[arg(long, conflicts_with_all = ["until", "lifetime"])]
    never: bool,
    /// Group or role whose expiry changes in place of the account's
    #[arg(long, value_name = "ROLE", value_parser = Role::parse)]
    role: Option<Role>,
    /// Tenant of the user
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    #[command(flatten)]
    connection: ApiConnection,
}

impl ExpireUserArgs {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let Self { user, expiry, never, role, tenant, connection } = self;
        let expires_at = match expiry.resolve(context) {
            Some(end) => Patch::Set(end),
            None if *never => Patch::Clear,
            None => return Err(CommandError::usage("give --until, --for or --never")),
        };
        let api = connection.authorised(context).await?;
        let id = user.find_id(&api, tenant).await?;
        if let Some(role) = role {
            let change = RoleExpiryChange::to(expires_at.as_set().copied());
            let answer = api.send(SetUserRoleExpiry::call(&id, role).tenant(tenant).body(&change)).await?;
            let expires = change.until.map_or_else(|| "never".to_owned(), |end| end.to_string());
            let shown = [("user", cell(&id)), ("role", cell(role)), ("expires", expires)];
            context.terminal.show(&answer.json, || pairs(&shown))?;
            return Ok(ExitKind::Ok);
        }
        let patch = UserPatch { expires_at, ..UserPatch::default() };
        let answer = api.send(EditUser::call(&id).tenant(tenant).body(&patch)).await?;
        let account = answer.body()?.user;
        context.terminal.show(&answer.json, || {
            let expires = account.expires_at.map_or_else(|| "never".to_owned(), |end| end.to_string());
            pairs(&[("user", cell(&id)), ("status", cell(&account.status)), ("expires", expires)])
        })?;
        Ok(ExitKind::Ok)
    }
}
