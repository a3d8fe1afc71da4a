//! `hellojohn users …`: adds the commands that open a user database.

mod erase;
mod export;
mod host_secrets;

use clap::Subcommand;
use erase::EraseUsers;
use export::ExportUsersArgs;
use hellojohn_cli::context::CommandContext;
use hellojohn_cli::error::{CommandError, ExitKind};
use hellojohn_cli::runtime::block_on;
use hellojohn_cli::users::{Import, UsersCommand};

#[derive(Debug, Subcommand)]
pub enum AllUsersCommands {
    Import(Import),
    Export(ExportUsersArgs),
    #[command(flatten)]
    Api(UsersCommand),
    Erase(EraseUsers),
}

impl AllUsersCommands {
    pub fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        match self {
            Self::Import(command) => command.run(context),
            Self::Export(command) => block_on(command.run(context)),
            Self::Api(command) => command.run(context),
            Self::Erase(command) => block_on(command.run(context)),
        }
    }
}
