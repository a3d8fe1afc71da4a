//! `hellojohn users …`: the commands about users.

mod access;
mod devices;
mod erase;
mod export;
mod host_secrets;
mod import;
mod invite;
mod progress;
pub(super) mod report;
mod reset_mfa;
pub(super) mod sender;

use access::CheckUserAccess;
use clap::Subcommand;
use devices::{DeviceArgs, PASSKEYS, SESSIONS};
use erase::EraseUsers;
use export::ExportUsers;
use import::Import;
use invite::InviteUserArgs;
use reset_mfa::ResetMfa;

use super::context::CommandContext;
use super::error::{CommandError, ExitKind};

/// The commands under `users`. The help of a variant without a comment is that of its type.
#[derive(Debug, Subcommand)]
pub enum UsersCommand {
    Import(Import),
    Export(ExportUsers),
    Invite(InviteUserArgs),
    Access(CheckUserAccess),
    /// List the sessions of a user, or end one
    #[command(after_long_help = "Examples:
  hellojohn users sessions --tenant acme ann@example.com")]
    Sessions(DeviceArgs),
    /// List the passkeys of a user, or remove one
    ///
    /// Removing a passkey ends all sessions of the user.
    #[command(after_long_help = "Examples:
  hellojohn users passkeys --tenant acme ann@example.com")]
    Passkeys(DeviceArgs),
    ResetMfa(ResetMfa),
    Erase(EraseUsers),
}

impl UsersCommand {
    pub async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        match self {
            UsersCommand::Import(import) => import.run(context).await,
            UsersCommand::Export(export) => Box::pin(export.run(context)).await,
            UsersCommand::Invite(invite) => invite.run(context).await,
            UsersCommand::Access(access) => access.run(context).await,
            UsersCommand::Sessions(args) => args.run(&SESSIONS, context).await,
            UsersCommand::Passkeys(args) => args.run(&PASSKEYS, context).await,
            UsersCommand::ResetMfa(reset) => reset.run(context).await,
            UsersCommand::Erase(erase) => erase.run(context).await,
        }
    }
}
