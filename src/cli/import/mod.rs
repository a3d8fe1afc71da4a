//! `hellojohn import …`: moves a whole realm of another identity provider into a tenant.

mod keycloak;
mod proxy_rules;
mod realm_files;
mod report;

use clap::Subcommand;
use keycloak::ImportKeycloak;

use super::context::CommandContext;
use super::error::{CommandError, ExitKind};

#[derive(Debug, Subcommand)]
pub enum ImportCommand {
    Keycloak(ImportKeycloak),
}

impl ImportCommand {
    pub async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let Self::Keycloak(import) = self;
        Box::pin(import.run(context)).await
    }
}
