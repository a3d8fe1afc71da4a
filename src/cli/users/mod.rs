//! `hellojohn users …`: people; many at once, and one who is locked out.

mod import;
mod progress;
mod report;
mod reset_mfa;
mod sender;

use clap::Subcommand;
use import::Import;
use reset_mfa::ResetMfa;

use super::context::CommandContext;
use super::error::{CommandError, ExitKind};

/// The commands under `users`. The help of a variant without a comment is that of its type.
#[derive(Debug, Subcommand)]
pub enum UsersCommand {
    Import(Import),
    ResetMfa(ResetMfa),
}

impl UsersCommand {
    pub async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        match self {
            UsersCommand::Import(import) => import.run(context).await,
            UsersCommand::ResetMfa(reset) => reset.run(context).await,
        }
    }
}
