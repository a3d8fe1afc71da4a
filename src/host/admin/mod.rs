//! `hellojohn admin …`: adds the commands that make credentials from the master keys.

mod console_link;
mod mint_token;

use clap::Subcommand;
use console_link::ConsoleLink;
use hellojohn_cli::admin::{AdminCommand, PingArgs};
use hellojohn_cli::context::CommandContext;
use hellojohn_cli::error::{CommandError, ExitKind};
use mint_token::MintToken;
pub use mint_token::{mint, mint_on_host};

#[derive(Debug, Subcommand)]
pub enum AllAdminCommands {
    Ping(PingArgs),
    MintToken(MintToken),
    ConsoleLink(ConsoleLink),
    #[command(flatten)]
    Api(Box<AdminCommand>),
}

impl AllAdminCommands {
    pub fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        match self {
            Self::Ping(command) => command.run(context),
            Self::MintToken(command) => command.run(context),
            Self::ConsoleLink(command) => command.run(context),
            Self::Api(command) => command.run(context),
        }
    }
}
