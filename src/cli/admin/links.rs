//! `hellojohn admin links …`: the links of a user to providers, directories and SCIM sources.

use clap::{Args, Subcommand};
use hellojohn_api::Operation as _;
use hellojohn_api::operations::users::{AccountLink, ListUserLinks, RemoveUserLink, SearchUsers, UserLinks};
use hellojohn_control::{Slug, field};
use uuid::Uuid;

use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::error::{CommandError, ExitKind};
use crate::terminal::{cell, table};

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

fn user_id(text: &str) -> Result<Uuid, String> {
    let search = SearchUsers::SPEC.path;
    Uuid::try_parse(text)
        .map_err(|_| format!("must be the user's id, a UUID; GET {search}?tenant_id=SLUG&q=EMAIL finds it"))
}

impl LinksCommand {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let (Self::List(user) | Self::Remove { user, .. }) = self;
        let api = user.connection.authorised(context).await?;
        if let Self::Remove { link, .. } = self {
            api.send(RemoveUserLink::call(&user.id, link).tenant(&user.tenant)).await?;
            context.terminal.note(&format!("link {link} is removed; these links are left:"));
        }
        let answer = api.send(ListUserLinks::call(&user.id).tenant(&user.tenant)).await?;
        let links = answer.body()?.items;
        context.terminal.show(field!(UserLinks.items).of(&answer.json), || link_table(&links))?;
        Ok(ExitKind::Ok)
    }
}

fn link_table(items: &[AccountLink]) -> String {
    let row = |link: &AccountLink| {
        vec![cell(&link.id), cell(&link.kind), cell(&link.source), cell(&link.subject), cell(&link.state)]
    };
    let rows: Vec<_> = items.iter().map(row).collect();
    table(&["LINK", "KIND", "SOURCE", "SUBJECT", "STATE"], &rows, "The user has no links.")
}
