//! `hellojohn import …`: moves a whole realm of another identity provider into a tenant.

mod keycloak;
mod organizations;
mod proxy_rules;
mod realm_files;
mod report;

use clap::Subcommand;
use keycloak::ImportKeycloak;

use super::context::CommandContext;
use super::error::{CommandError, ExitKind};
use crate::runtime::block_on;

#[derive(Debug, Subcommand)]
pub enum ImportCommand {
    Keycloak(ImportKeycloak),
}

impl ImportCommand {
    pub fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let Self::Keycloak(import) = self;
        block_on(import.run(context))
    }
}
