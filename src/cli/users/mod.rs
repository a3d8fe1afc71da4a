//! `hellojohn users …`: the commands about users.

mod erase;
mod import;
mod progress;
mod report;
mod reset_mfa;
mod sender;

use clap::Subcommand;
use erase::EraseUsers;
use import::Import;
use reset_mfa::ResetMfa;

use super::context::CommandContext;
use super::error::{CommandError, ExitKind};

/// The commands under `users`. The help of a variant without a comment is that of its type.
#[derive(Debug, Subcommand)]
pub enum UsersCommand {
    Import(Import),
    ResetMfa(ResetMfa),
    Erase(EraseUsers),
}

impl UsersCommand {
    pub async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        match self {
            UsersCommand::Import(import) => import.run(context).await,
            UsersCommand::ResetMfa(reset) => reset.run(context).await,
            UsersCommand::Erase(erase) => erase.run(context).await,
        }
    }
}
