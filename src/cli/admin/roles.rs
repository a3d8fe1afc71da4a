//! `hellojohn admin roles`: the roles that a tenant uses.

use clap::Args;
use hellojohn_api::operations::rbac::{CountedRole, ListRoles, RoleListQuery};
use hellojohn_control::Slug;
use serde_json::json;

use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::error::{CommandError, ExitKind};
use crate::terminal::{cell, table};

/// List the roles and groups of a tenant with their number of direct holders
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn admin roles --tenant acme")]
pub struct ListRolesArgs {
    /// Beginnings of words of the name
    #[arg(long, value_name = "WORDS")]
    search: Option<String>,
    /// Tenant of the roles
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    #[command(flatten)]
    connection: ApiConnection,
}

impl ListRolesArgs {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let api = self.connection.authorised(context).await?;
        let query = RoleListQuery { search: self.search.clone(), count_up_to: None };
        let list = api.list(ListRoles::call().tenant(&self.tenant).query(&query)).await?;
        let roles = list.body()?;
        context.terminal.show(&json!({ "items": list.json }), || role_table(&roles))?;
        Ok(ExitKind::Ok)
    }
}

fn role_table(items: &[CountedRole]) -> String {
    let row = |role: &CountedRole| vec![cell(&role.name), cell(&role.is_group), cell(&role.holders)];
    let rows: Vec<_> = items.iter().map(row).collect();
    table(&["ROLE", "GROUP", "HOLDERS"], &rows, "no roles")
}
