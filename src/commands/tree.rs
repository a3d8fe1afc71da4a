//! The tree of commands, their options and their help.
//!
//! What a command does is in the file of its name.

use std::path::PathBuf;
use std::sync::LazyLock;

use clap::{Args, CommandFactory as _, Parser, Subcommand};
use hellojohn_cli::admin::tenants::TenantsCommand;
use hellojohn_cli::changes::ChangesCommand;
use hellojohn_cli::events::ListEventsArgs;
use hellojohn_cli::explain::ExplainArgs;
use hellojohn_cli::files::{ApplyFiles, ExportFiles, PlanFiles};
use hellojohn_cli::healthcheck::Healthcheck;
use hellojohn_cli::import::ImportCommand;
use hellojohn_cli::keys::KeysCommand;
use hellojohn_cli::login::{LoginCommand, LogoutCommand};
use hellojohn_cli::new::NewService;
use hellojohn_cli::organizations::OrganizationsCommand;
use hellojohn_cli::terminal::Output;
use hellojohn_cli::whoami::Whoami;
use hellojohn_config::{Flag, Options};
use hellojohn_host::admin::AllAdminCommands;
use hellojohn_host::backup::{CreateBackup, RestoreBackup};
use hellojohn_host::cluster::AllClusterCommands;
use hellojohn_host::databases::AllDatabasesCommands;
use hellojohn_host::doctor::DoctorCommand;
use hellojohn_host::migrate::Migrate;
use hellojohn_host::seed::Seed;
use hellojohn_host::site::SiteCommand;
use hellojohn_host::users::AllUsersCommands;

use super::completions::Completions;
use super::config::ConfigCommand;
use super::dev::Dev;
use super::man::Man;
use super::serve::Serve;

static VERSION: LazyLock<String> = LazyLock::new(|| crate::BUILD.to_string());

/// hellojohn: a multi-tenant identity provider with a replicated control plane
///
/// Without a command, hellojohn runs a node. Administration commands call the HTTP API of a node and follow the
/// leader automatically. They read the URL and the credentials from the HELLOJOHN_* variables.
#[derive(Debug, Parser)]
#[command(
    name = "hellojohn",
    version = VERSION.as_str(),
    after_long_help = "Examples:
  hellojohn dev                               # run a node and PostgreSQL for development
  hellojohn --config config.yaml              # run a node
  hellojohn config check                      # validate the configuration
  hellojohn cluster status --all              # show the state of every node
  hellojohn doctor                            # find out what is wrong
  export HELLOJOHN_BEARER=$(hellojohn admin mint-token)
  hellojohn admin tenants put acme --name Acme

Exit codes:
  0 done    1 failed    2 usage or configuration    3 not authorised    4 conflict    5 unavailable
  6 the plan has changes"
)]
pub struct Cli {
    /// Options of every command.
    #[command(flatten)]
    pub globals: Globals,
    /// The command.
    #[command(subcommand)]
    pub command: TopCommand,
}

/// Options of every command, before or after its name.
#[derive(Debug, Clone, Default, Args)]
#[command(next_help_heading = "Configuration and output")]
pub struct Globals {
    /// Configuration file instead of config.yaml or configs/config.yaml
    #[arg(long, global = true, value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// Read the environment and skip the configuration file (also -env)
    #[arg(long = "env", global = true)]
    pub env_only: bool,
    /// File of NAME=value lines to read instead of .env (also -env-file). The environment overrides it
    #[arg(long, global = true, value_name = "FILE")]
    pub env_file: Option<PathBuf>,
    /// Override one setting, whatever its other sources say; repeatable
    #[arg(long = "set", global = true, value_name = "SECTION.KEY=VALUE", value_parser = flag)]
    pub set: Vec<Flag>,
    /// Output format
    #[arg(long, global = true, value_enum, default_value_t = Output::Human, value_name = "FORM")]
    pub output: Output,
}

/// The commands. The help of a variant without a comment is that of its type.
#[derive(Debug, Subcommand)]
pub enum TopCommand {
    #[command(alias = "service")]
    Serve(Serve),
    Dev(Dev),
    New(NewService),
    Migrate(Migrate),
    Seed(Seed),
    Backup(CreateBackup),
    Restore(RestoreBackup),
    /// List the user databases, accept a replacement, and repair them
    #[command(subcommand)]
    Databases(AllDatabasesCommands),
    /// Administer tenants, and move them between databases
    #[command(subcommand)]
    Tenants(TenantsCommand),
    /// List, rotate and retire signing keys
    #[command(subcommand)]
    Keys(KeysCommand),
    /// Administer tenants, clients, scopes and groups
    #[command(subcommand)]
    Admin(AllAdminCommands),
    /// Import, invite, help and erase users
    #[command(subcommand)]
    Users(AllUsersCommands),
    /// Administer organizations and their members
    #[command(subcommand)]
    Organizations(OrganizationsCommand),
    /// Move from another identity provider
    #[command(subcommand)]
    Import(ImportCommand),
    /// List, show and revert configuration changes
    #[command(subcommand)]
    Changes(ChangesCommand),
    Export(ExportFiles),
    Plan(PlanFiles),
    Apply(ApplyFiles),
    /// Print a tenant's events, oldest first
    ///
    /// With --output json, each event is one line of JSON. The cursor to go on from is printed to standard error.
    Events(ListEventsArgs),
    Explain(ExplainArgs),
    Login(LoginCommand),
    Logout(LogoutCommand),
    Whoami(Whoami),
    /// Show and change the cluster, back it up and recover it
    #[command(subcommand)]
    Cluster(AllClusterCommands),
    /// Promote a second site
    #[command(subcommand)]
    Site(SiteCommand),
    /// Check and show the configuration
    #[command(subcommand)]
    Config(ConfigCommand),
    Doctor(DoctorCommand),
    Healthcheck(Healthcheck),
    Completions(Completions),
    Man(Man),
}

impl Globals {
    /// The options that choose the sources of the configuration.
    pub fn options(&self) -> Options {
        Options {
            config: self.config.clone(),
            env_only: self.env_only,
            env_file: self.env_file.clone(),
            flags: self.set.clone(),
        }
    }
}

/// The options before the command's name that are followed by a value.
pub fn value_options() -> Vec<String> {
    let command = Cli::command();
    let takes_value = |arg: &&clap::Arg| arg.get_action().takes_values();
    command
        .get_arguments()
        .filter(takes_value)
        .filter_map(|arg| Some(format!("--{}", arg.get_long()?)))
        .collect()
}

fn flag(text: &str) -> Result<Flag, String> {
    Flag::parse(text).map_err(|_| "write section.key=value, for example server.addr=:8080".to_owned())
}
