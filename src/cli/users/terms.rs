//! `hellojohn users terms`: which terms a user has accepted.

use clap::Args;
use hellojohn_api::operations::help_desk::ListUserTerms;
use hellojohn_control::Slug;
use hellojohn_domain::accounts::terms::TermsAcceptance;

use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::error::{CommandError, ExitKind};
use crate::terminal::{cell, printable, table};
use crate::user_argument::UserArgument;

/// List the terms that a user has accepted
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn users terms --tenant acme ann@example.com")]
pub struct ShowUserTerms {
    /// Id, email address or username of the user
    #[arg(value_name = "USER", value_parser = UserArgument::parse)]
    user: UserArgument,
    /// Tenant of the user
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    #[command(flatten)]
    connection: ApiConnection,
}

impl ShowUserTerms {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let Self { user, tenant, connection } = self;
        let api = connection.authorised(context).await?;
        let id = user.find_id(&api, tenant).await?;
        let answer = api.send(ListUserTerms::call(&id).tenant(tenant)).await?;
        let terms = answer.body()?;
        if let Some(version) = &terms.pending_version {
            context.terminal.note(&format!("the next login asks for version {}", printable(version)));
        }
        let row = |TermsAcceptance { version, url, accepted_at }: &TermsAcceptance| {
            vec![cell(accepted_at), cell(version), cell(url)]
        };
        let rows: Vec<_> = terms.items.iter().map(row).collect();
        let headings = ["ACCEPTED", "VERSION", "URL"];
        context.terminal.show(&answer.json, || table(&headings, &rows, "No terms were accepted."))?;
        Ok(ExitKind::Ok)
    }
}
