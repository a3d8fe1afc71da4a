//! `hellojohn completions SHELL`: completion scripts.

use clap::{Args, CommandFactory as _};
use clap_complete::Shell;
use hellojohn_cli::context::CommandContext;
use hellojohn_cli::error::{CommandError, ExitKind};

use super::tree::Cli;

/// Print the completion script for a shell
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn completions bash > /etc/bash_completion.d/hellojohn
  hellojohn completions zsh > \"${fpath[1]}/_hellojohn\"
  hellojohn completions fish > ~/.config/fish/completions/hellojohn.fish")]
pub struct Completions {
    /// Shell that will load the script
    shell: Shell,
}

impl Completions {
    pub fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let mut script = Vec::new();
        clap_complete::generate(self.shell, &mut Cli::command(), "hellojohn", &mut script);
        context.terminal.raw(&String::from_utf8_lossy(&script))?;
        Ok(ExitKind::Ok)
    }
}
