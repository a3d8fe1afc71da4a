//! `hellojohn users receipt`: how a leaver's access has ended.

use clap::Args;
use hellojohn_api::operations::receipt::{GetUserReceipt, ReceiptEntry};
use hellojohn_control::Slug;
use hellojohn_domain::accounts::user::UserStatus;

use super::devices::api_key_table;
use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::error::{CommandError, ExitKind};
use crate::terminal::{cell, pairs, table};
use crate::user_argument::UserArgument;

/// Show what is known about the end of a user's access to each application
///
/// The command changes nothing. Disable the user first, and keep the receipt before you delete the user.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn users receipt --tenant acme ann@example.com")]
pub struct ShowReceipt {
    /// Id, email address or username of the user
    #[arg(value_name = "USER", value_parser = UserArgument::parse)]
    user: UserArgument,
    /// Tenant of the user
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    #[command(flatten)]
    connection: ApiConnection,
}

impl ShowReceipt {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let Self { user, tenant, connection } = self;
        let api = connection.authorised(context).await?;
        let id = user.find_id(&api, tenant).await?;
        let answer = api.send(GetUserReceipt::call(&id).tenant(tenant)).await?;
        let receipt = answer.body()?;
        if receipt.status != UserStatus::Disabled {
            context.terminal.note("the user is not disabled");
        }
        let row = |entry: &ReceiptEntry| {
            let known = match &entry.error {
                Some(error) => format!("{} ({error})", entry.detail),
                None => entry.detail.clone(),
            };
            let (used, expires) = (cell(&entry.last_used_at), cell(&entry.tokens_expire_at));
            vec![cell(&entry.client_id), used, expires, cell(&entry.read_at), known]
        };
        let rows: Vec<_> = receipt.applications.iter().map(row).collect();
        let headings = ["APPLICATION", "LAST USED", "LAST TOKEN EXPIRES", "READ THERE", "WHAT IS KNOWN"];
        context.terminal.show(&answer.json, || {
            let head = pairs(&[
                ("user", cell(&receipt.user_id)),
                ("email address", cell(&receipt.email)),
                ("status", cell(&receipt.status)),
                ("made at", cell(&receipt.made_at)),
            ]);
            let mut parts = vec![head, table(&headings, &rows, "No use of an application is on record.")];
            parts.extend((!receipt.api_keys.is_empty()).then(|| api_key_table(&receipt.api_keys)));
            parts.join("\n")
        })?;
        Ok(ExitKind::Ok)
    }
}
