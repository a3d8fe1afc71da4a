//! `hellojohn users mails`: what became of the emails to a user, or how many of a tenant have failed.

use clap::Args;
use hellojohn_api::operations::help_desk::{GetMailFailures, ListUserMails};
use hellojohn_control::Slug;
use hellojohn_domain::delivery::mail_log::{LoggedMail, MailFailures};

use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::error::{CommandError, ExitKind};
use crate::terminal::{cell, table};
use crate::user_argument::UserArgument;

/// Show what became of the emails to a user
///
/// Without a user, the command counts the tenant's emails that have failed in the last 24 hours.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn users mails --tenant acme ann@example.com
  hellojohn users mails --tenant acme")]
pub struct ShowMails {
    /// Id, email address or username of the user
    #[arg(value_name = "USER", value_parser = UserArgument::parse)]
    user: Option<UserArgument>,
    /// Tenant of the user
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    #[command(flatten)]
    connection: ApiConnection,
}

impl ShowMails {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let Self { user, tenant, connection } = self;
        let api = connection.authorised(context).await?;
        let Some(user) = user else {
            let answer = api.send(GetMailFailures::call(tenant)).await?;
            let MailFailures { retrying, dropped } = answer.body()?;
            context.terminal.show(&answer.json, || format!("retrying: {retrying}\ndropped: {dropped}"))?;
            return Ok(ExitKind::Ok);
        };
        let id = user.find_id(&api, tenant).await?;
        let answer = api.send(ListUserMails::call(&id).tenant(tenant)).await?;
        let mails = answer.body()?;
        if !mails.has_mail_server {
            context.terminal.note("there is no mail server: set settings.smtp of the tenant, or SMTP_HOST");
        }
        let row = |LoggedMail { kind, state, problem, created_at, tried_at }: &LoggedMail| {
            vec![cell(created_at), cell(kind), cell(state), cell(problem), cell(tried_at)]
        };
        let rows: Vec<_> = mails.items.iter().map(row).collect();
        let headings = ["CREATED", "KIND", "STATE", "PROBLEM", "LAST ATTEMPT"];
        context.terminal.show(&answer.json, || table(&headings, &rows, "No emails in the last 30 days."))?;
        Ok(ExitKind::Ok)
    }
}
