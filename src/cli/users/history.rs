//! `hellojohn users history`: the security events of one user.

use clap::Args;
use hellojohn_api::operations::audit::AuditItem;
use hellojohn_api::operations::help_desk::ListUserHistory;
use hellojohn_control::Slug;

use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::error::{CommandError, ExitKind};
use crate::terminal::{cell, table};
use crate::user_argument::UserArgument;

/// List the logins, refusals and changes of a user, newest first
///
/// The command prints one page. The role sys:tenant-support may use it.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn users history --tenant acme ann@example.com")]
pub struct ShowUserHistory {
    /// Id, email address or username of the user
    #[arg(value_name = "USER", value_parser = UserArgument::parse)]
    user: UserArgument,
    /// The cursor that the previous page has printed
    #[arg(long, value_name = "CURSOR")]
    cursor: Option<String>,
    /// Tenant of the user
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    #[command(flatten)]
    connection: ApiConnection,
}

impl ShowUserHistory {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let Self { user, cursor, tenant, connection } = self;
        let api = connection.authorised(context).await?;
        let id = user.find_id(&api, tenant).await?;
        let call = ListUserHistory::call(&id).tenant(tenant).cursor(cursor.as_deref().unwrap_or_default());
        let answer = api.send(call).await?;
        let page = answer.body()?;
        let row = |AuditItem { at, action, outcome, reason, actor, client_id, ip, .. }: &AuditItem| {
            vec![cell(at), cell(action), cell(outcome), cell(reason), cell(client_id), cell(ip), cell(actor)]
        };
        let rows: Vec<_> = page.items.iter().map(row).collect();
        let headings = ["TIME", "ACTION", "OUTCOME", "REASON", "CLIENT", "IP ADDRESS", "ACTOR"];
        context.terminal.show(&answer.json, || table(&headings, &rows, "no events"))?;
        if let Some(next) = page.next_cursor {
            context.terminal.note(&format!("for older events, add --cursor {next}"));
        }
        Ok(ExitKind::Ok)
    }
}
