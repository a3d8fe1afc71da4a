//! The tree of all commands, and the commands that need the whole tree or the start of a node.
//!
//! A command has one file, with its options, its help and its work. `tree` lists the top-level commands.
//!
//! `src/host/` has the commands that need a node's disk, databases or master keys, such as `backup`. `src/cli/` has the
//! others, such as `apply` and `new`. `hellojohn-cli` depends on neither the services nor the store, so it compiles beside them.
//! The groups `admin`, `users`, `cluster` and `databases` have commands in both crates.
//! The group's enum in `host` includes the one in `cli`, so a new command of a group changes only its own crate.

pub mod args;
pub mod completions;
pub mod config;
pub mod dev;
pub mod man;
pub mod serve;
pub mod tree;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io::{self, Write};
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;

use clap::Parser as _;
use hellojohn_cli::admin::AdminCommand;
use hellojohn_cli::context::CommandContext;
use hellojohn_cli::error::{CommandError, ExitKind};
use hellojohn_cli::runtime::block_on;
use hellojohn_cli::terminal::Terminal;
use hellojohn_config::env;
use hellojohn_domain::runtime::clock::SystemClock;
use hellojohn_domain::runtime::rng::OsRng;
use hellojohn_host::admin::mint_on_host;
use tree::{Cli, TopCommand};

/// The program: this process's command line, environment, directory and streams.
pub fn main() -> ExitCode {
    let directory = match std::env::current_dir() {
        Ok(directory) => directory,
        Err(error) => {
            let failure = CommandError::usage(format!("the working directory cannot be used: {error}"))
                .remedy("change to a directory that exists");
            drop(writeln!(io::stderr(), "{failure}"));
            return ExitCode::from(failure.exit.code());
        }
    };
    let (mut out, mut err) = (io::stdout(), io::stderr());
    ExitCode::from(run(std::env::args_os(), env::process(), directory, &mut out, &mut err))
}

/// Runs a command line, which begins with the program's name; gives the exit code.
pub fn run(
    args: impl IntoIterator<Item = OsString>,
    env: BTreeMap<String, String>,
    directory: PathBuf,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> u8 {
    let value_options = tree::value_options();
    let value_options: Vec<&str> = value_options.iter().map(String::as_str).collect();
    let cli = match Cli::try_parse_from(args::normalize(args, &value_options)) {
        Ok(cli) => cli,
        Err(error) => return refuse(&error, out, err),
    };
    let mut context = CommandContext {
        options: cli.globals.options(),
        env,
        directory,
        terminal: Terminal::new(cli.globals.output, out, err),
        build: crate::BUILD,
        clock: Arc::new(SystemClock),
        rng: Arc::new(OsRng),
    };
    match dispatch(cli.command, &mut context) {
        Ok(exit) => exit.code(),
        Err(error) => {
            context.terminal.fail(&error);
            error.exit.code()
        }
    }
}

/// Prints help and version to the output, and mistakes on the command line to the error stream.
fn refuse(error: &clap::Error, out: &mut dyn Write, err: &mut dyn Write) -> u8 {
    let text = error.render();
    if error.use_stderr() {
        drop(write!(err, "{text}"));
        return ExitKind::Usage.code();
    }
    match write!(out, "{text}").and_then(|()| out.flush()) {
        Ok(()) => ExitKind::Ok.code(),
        Err(_) => ExitKind::Failed.code(),
    }
}

fn dispatch(command: TopCommand, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
    match command {
        TopCommand::Serve(serve) => serve.run(context),
        TopCommand::Dev(dev) => dev.run(context),
        TopCommand::Config(settings) => block_on(settings.run(context)),
        TopCommand::Completions(completions) => completions.run(context),
        TopCommand::Man(man) => man.run(context),
        TopCommand::New(service) => service.run(context),
        TopCommand::Doctor(doctor) => doctor.run(context),
        TopCommand::Healthcheck(check) => check.run(context),
        TopCommand::Migrate(migrate) => migrate.run(context),
        TopCommand::Seed(seed) => seed.run(context),
        TopCommand::Backup(backup) => backup.run(context),
        TopCommand::Restore(restore) => restore.run(context),
        TopCommand::Databases(databases) => databases.run(context),
        TopCommand::Tenants(tenants) => AdminCommand::Tenants(tenants).run(context),
        TopCommand::Keys(keys) => keys.run(context),
        TopCommand::Admin(admin) => admin.run(context),
        TopCommand::Users(users) => users.run(context),
        TopCommand::Organizations(organizations) => organizations.run(context),
        TopCommand::Import(import) => import.run(context),
        TopCommand::Events(events) => events.run(context),
        TopCommand::Export(export) => export.run(context),
        TopCommand::Plan(plan) => plan.run(context),
        TopCommand::Apply(apply) => apply.run(mint_on_host, context),
        TopCommand::Changes(changes) => changes.run(context),
        TopCommand::Explain(explain) => explain.run(context),
        TopCommand::Login(login) => login.run(context),
        TopCommand::Logout(logout) => logout.run(context),
        TopCommand::Whoami(whoami) => whoami.run(context),
        TopCommand::Cluster(cluster) => cluster.run(context),
        TopCommand::Site(site) => site.run(context),
    }
}
