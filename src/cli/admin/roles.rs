//! `hellojohn admin roles`: the roles that a tenant uses.

use clap::Args;
use hellojohn_control::Slug;
use serde_json::json;

use crate::cli::connection::ApiConnection;
use crate::cli::context::CommandContext;
use crate::cli::error::{CommandError, ExitKind};
use crate::cli::terminal::table_of;

/// List the roles and groups of a tenant with their number of direct holders
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn admin roles --tenant acme")]
pub struct ListRoles {
    /// Tenant of the roles
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    #[command(flatten)]
    connection: ApiConnection,
}

impl ListRoles {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let path = format!("/v1/admin/rbac/roles?tenant_id={}", self.tenant);
        let items = self.connection.authorised(context).await?.list(&path).await?;
        let columns = [("ROLE", "/name"), ("GROUP", "/is_group"), ("HOLDERS", "/holders")];
        context.terminal.show(&json!({ "items": items }), || table_of(&items, &columns, "no roles"))?;
        Ok(ExitKind::Ok)
    }
}
