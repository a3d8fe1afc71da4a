//! `hellojohn admin links …`: the links of a user to providers, directories and SCIM sources.

use clap::{Args, Subcommand};
use hellojohn_control::Slug;
use serde_json::json;
use uuid::Uuid;

use crate::cli::connection::ApiConnection;
use crate::cli::context::CommandContext;
use crate::cli::error::{CommandError, ExitKind};
use crate::cli::terminal::{cell, table};

#[derive(Debug, Subcommand)]
pub enum LinksCommand {
    /// List the links of a user
    #[command(after_long_help = "Examples:
  hellojohn admin links list --tenant acme --user 6f1c2a54-0000-4000-8000-000000000001")]
    List(LinkedUser),
    /// Remove a link of a user, and the roles that were mapped from its source
    ///
    /// If the link is a login method, the user's sessions are revoked. A later login can link the user again by
    /// email address.
    #[command(after_long_help = "Examples:
  hellojohn admin links remove --tenant acme --user 6f1c2a54-0000-4000-8000-000000000001 \\
      0b9e41d7-5c3a-8f12-d6e0-7a4c19b2f835")]
    Remove {
        /// Id of the link, as 'admin links list' shows it
        #[arg(value_name = "LINK")]
        link: Uuid,
        #[command(flatten)]
        user: LinkedUser,
    },
}

#[derive(Debug, Args)]
pub struct LinkedUser {
    /// Tenant of the user
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    /// Id of the user (the claim sub)
    #[arg(long = "user", value_name = "ID", value_parser = user_id)]
    id: Uuid,
    #[command(flatten)]
    connection: ApiConnection,
}

fn user_id(text: &str) -> Result<Uuid, &'static str> {
    Uuid::try_parse(text)
        .map_err(|_| "must be the user's id, a UUID; GET /v1/admin/users?tenant_id=SLUG&q=EMAIL finds it")
}

impl LinkedUser {
    fn path(&self, below: &str) -> String {
        format!("/v1/admin/users/{}/links{below}?tenant_id={}", self.id, self.tenant)
    }
}

impl LinksCommand {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let (Self::List(user) | Self::Remove { user, .. }) = self;
        let api = user.connection.authorised(context).await?;
        if let Self::Remove { link, .. } = self {
            api.delete(&user.path(&format!("/{link}"))).await?;
            context.terminal.note(&format!("link {link} is removed; these links are left:"));
        }
        let body = api.get(&user.path("")).await?.body;
        let links = body["items"].as_array().map(Vec::as_slice).unwrap_or_default();
        let rows: Vec<_> = links
            .iter()
            .map(|link| {
                ["/id", "/kind", "/source", "/subject", "/state"].map(|field| cell(link, field)).to_vec()
            })
            .collect();
        context.terminal.show(&json!(links), || {
            table(&["LINK", "KIND", "SOURCE", "SUBJECT", "STATE"], &rows, "The user has no links.")
        })?;
        Ok(ExitKind::Ok)
    }
}
