//! `hellojohn admin access-review`: the access of all users to all applications.

use clap::Args;
use hellojohn_api::operations::access_lists::{ListAccessReview, ReviewedUser};
use hellojohn_api::page::MAX_LIMIT;
use hellojohn_control::Slug;
use hellojohn_domain::values::spreadsheet::{csv_head, csv_line};
use serde_json::json;

use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::error::{CommandError, ExitKind};
use crate::terminal::Output;
use crate::users::sender::BulkClient;

/// Print the access of all users to all applications as a CSV file
///
/// A row has a user, an application, the groups that give the access, its expiry and the last use. The audit log records
/// the review. The file is complete only if the exit code is 0.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn admin access-review --tenant acme > review.csv
  hellojohn admin access-review --tenant acme --output json > review.json")]
pub struct AccessReviewArgs {
    /// Tenant of the users and applications
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    #[command(flatten)]
    connection: ApiConnection,
}

impl AccessReviewArgs {
    /// Prints each page as it arrives, so the memory does not grow with the tenant.
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let mut client = BulkClient::new(&self.connection, context).await?;
        let is_json = context.terminal.output() == Output::Json;
        let mut text = if is_json { r#"{"items": ["#.to_owned() } else { csv_head(ReviewedUser::COLUMNS) };
        let (mut next, mut separator) = (Some(String::new()), "\n");
        while let Some(cursor) = next {
            let call = ListAccessReview::call(&self.tenant).limit(MAX_LIMIT).cursor(&cursor);
            let page = client.get(&call, context).await?.body()?;
            for user in &page.items {
                if is_json {
                    text.push_str(std::mem::replace(&mut separator, ",\n"));
                    text.push_str(&json!(user).to_string());
                } else {
                    text.extend(user.to_rows().into_iter().map(csv_line));
                }
            }
            context.terminal.raw(&std::mem::take(&mut text))?;
            next = page.next_cursor;
        }
        if is_json {
            context.terminal.raw("\n]}\n")?;
        }
        Ok(ExitKind::Ok)
    }
}
