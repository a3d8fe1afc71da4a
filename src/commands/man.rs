//! `hellojohn man DIR`: manual pages, made from the help.

use std::path::PathBuf;

use clap::{Args, CommandFactory as _};
use hellojohn_cli::context::CommandContext;
use hellojohn_cli::error::{CommandError, ExitKind};

use super::tree::Cli;

/// Write a manual page for each command
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn man /usr/local/share/man/man1
  hellojohn man pages && man -l pages/hellojohn-seed.1")]
pub struct Man {
    /// Directory for the pages; created if missing
    #[arg(value_name = "DIR")]
    out: PathBuf,
}

impl Man {
    pub fn run(&self, context: &CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let directory = context.directory.join(&self.out);
        std::fs::create_dir_all(&directory)
            .and_then(|()| clap_mangen::generate_to(Cli::command(), &directory))
            .map_err(|error| {
                CommandError::failed(format!("cannot write the pages to {}: {error}", directory.display()))
                    .remedy("name a directory in which this user may write")
            })?;
        Ok(ExitKind::Ok)
    }
}
