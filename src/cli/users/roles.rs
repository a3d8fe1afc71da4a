//! `hellojohn users roles`: the roles and groups of one user.

use clap::Args;
use hellojohn_api::operations::rbac::{ChangeUserRoles, GetUserRoles, RoleChange, RolesAnswer};
use hellojohn_control::Slug;
use hellojohn_domain::roles::role::Role;

use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::error::{CommandError, ExitKind};
use crate::expiry_options::ExpiryOptions;
use crate::terminal::{cell, table};
use crate::user_argument::UserArgument;

/// List, add and remove the roles and groups of a user
///
/// Without --until or --for, the added roles become permanent, unless you add --keep-expiry.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn users roles --tenant acme ann@example.com
  hellojohn users roles --tenant acme ann@example.com --add sys:tenant-admin --for 4h")]
pub struct UserRolesArgs {
    /// Id, email address or username of the user
    #[arg(value_name = "USER", value_parser = UserArgument::parse)]
    user: UserArgument,
    /// Role or group to add; repeatable
    #[arg(long, value_name = "ROLE", value_parser = Role::parse)]
    add: Vec<Role>,
    /// Role or group to remove; repeatable
    #[arg(long, value_name = "ROLE", value_parser = Role::parse)]
    remove: Vec<Role>,
    #[command(flatten)]
    expiry: ExpiryOptions,
    /// Leave an existing expiry as it is
    #[arg(long, requires = "add")]
    keep_expiry: bool,
    /// Tenant of the user
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    #[command(flatten)]
    connection: ApiConnection,
}

impl UserRolesArgs {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let Self { user, add, remove, expiry, keep_expiry, tenant, connection } = self;
        let until = expiry.resolve(context);
        if until.is_some() && add.is_empty() {
            return Err(CommandError::usage(
                "--until and --for apply to the roles of --add; name at least one",
            ));
        }
        let api = connection.authorised(context).await?;
        let id = user.find_id(&api, tenant).await?;
        let answer = if add.is_empty() && remove.is_empty() {
            api.send(GetUserRoles::call(&id).tenant(tenant)).await?
        } else {
            let by_email = user.may_name_a_stranger();
            let change = RoleChange {
                add: add.clone(),
                remove: remove.clone(),
                until,
                keep_expiry: *keep_expiry,
                by_email,
            };
            api.send(ChangeUserRoles::call(&id).tenant(tenant).body(&change)).await?
        };
        let RolesAnswer { roles, expires_at } = answer.body()?;
        let row = |role: &Role| vec![cell(role), cell(&expires_at.get(role.as_str()))];
        let rows: Vec<_> = roles.iter().map(row).collect();
        context.terminal.show(&answer.json, || table(&["ROLE", "EXPIRES"], &rows, "no roles"))?;
        Ok(ExitKind::Ok)
    }
}
