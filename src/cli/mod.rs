//! The command line, one file a command.
//!
//! A command reads its options, calls the API of a node or a part of this crate, and prints the result. It never
//! prints a credential that it was given, and never mints one without saying so.

pub mod admin;
pub mod api;
pub mod args;
pub mod backup;
pub mod certs;
pub mod changes;
pub mod cluster;
pub mod completions;
pub mod config;
pub mod connection;
pub mod context;
pub mod databases;
pub mod dev;
pub mod document;
pub mod error;
pub mod events;
pub mod explain;
pub mod files;
pub mod healthcheck;
pub mod import;
pub mod keys;
pub mod login;
mod login_file;
pub mod man;
pub mod migrate;
pub mod new;
pub mod reseal;
pub mod seed;
pub mod serve;
pub mod terminal;
pub mod tree;
mod user_argument;
pub mod users;
pub mod whoami;
mod workload;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io::{self, Write};
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;

use clap::Parser as _;
use context::CommandContext;
use error::{CommandError, ExitKind};
use hellojohn_config::env;
use hellojohn_domain::clock::SystemClock;
use hellojohn_domain::rng::OsRng;
use terminal::Terminal;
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
        // These start their own runtimes, which must not happen inside another one.
        TopCommand::Serve(serve) => serve.run(context),
        TopCommand::Dev(dev) => dev.run(context),
        TopCommand::Config(settings) => block_on(settings.run(context)),
        TopCommand::Completions(completions) => completions.run(context),
        TopCommand::Man(man) => man.run(context),
        TopCommand::New(service) => service.run(context),
        TopCommand::Healthcheck(check) => block_on(check.run(context)),
        TopCommand::Migrate(migrate) => block_on(migrate.run(context)),
        TopCommand::Seed(seed) => block_on(seed.run(context)),
        TopCommand::Backup(backup) => block_on(backup.run(context)),
        TopCommand::Restore(restore) => block_on(restore.run(context)),
        TopCommand::Databases(databases) => block_on(databases.run(context)),
        TopCommand::Tenants(tenants) => block_on(tenants.run(context)),
        TopCommand::Keys(keys) => block_on(keys.run(context)),
        TopCommand::Admin(admin) => block_on(admin.run(context)),
        TopCommand::Users(users) => block_on(users.run(context)),
        TopCommand::Import(import) => block_on(import.run(context)),
        TopCommand::Events(events) => block_on(events.run(context)),
        TopCommand::Export(export) => block_on(export.run(context)),
        TopCommand::Plan(plan) => block_on(plan.run(context)),
        TopCommand::Apply(apply) => block_on(apply.run(context)),
        TopCommand::Changes(changes) => block_on(changes.run(context)),
        TopCommand::Explain(explain) => block_on(explain.run(context)),
        TopCommand::Login(login) => block_on(login.run(context)),
        TopCommand::Logout(logout) => block_on(logout.run(context)),
        TopCommand::Whoami(whoami) => block_on(whoami.run(context)),
        TopCommand::Cluster(cluster) => block_on(cluster.run(context)),
    }
}

fn block_on(command: impl Future<Output = Result<ExitKind, CommandError>>) -> Result<ExitKind, CommandError> {
    runtime()?.block_on(command)
}

/// A small runtime for a command.
fn runtime() -> Result<tokio::runtime::Runtime, CommandError> {
    tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()
        .map_err(|error| CommandError::failed(format!("threads cannot be started: {error}")))
}
