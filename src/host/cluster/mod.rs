//! `hellojohn cluster …`: adds the commands for the nodes' certificates, snapshots and disks.

mod certs;
pub mod disk;
mod inspect;
pub(crate) mod key_check;
pub(crate) mod lost_writes;
mod recover;
mod reset_promise;
mod restore;
pub(crate) mod snapshot;

use clap::Subcommand;
use hellojohn_cli::cluster::ClusterCommand;
use hellojohn_cli::context::CommandContext;
use hellojohn_cli::error::{CommandError, ExitKind};
use hellojohn_cli::runtime::block_on;

#[derive(Debug, Subcommand)]
pub enum AllClusterCommands {
    #[command(flatten)]
    Api(ClusterCommand),
    /// Create a private CA and a certificate for each node
    ///
    /// The DNS names of a certificate are the node's name and the names from --san. Each certificate is valid for
    /// both client and server authentication. If the directory already contains a CA, the command reuses it, so you
    /// can add nodes later.
    ///
    /// Keep ca-key.pem away from the nodes, because anyone with that key can join the cluster.
    #[command(after_long_help = "Examples:
  hellojohn cluster certs --out .local/certs --node node1 --node node2 --node node3
  hellojohn cluster certs --out certs --node n4 --san raft.example.com")]
    Certs(certs::Certs),
    /// Save, inspect and restore the control plane
    #[command(subcommand)]
    Snapshot(snapshot::SnapshotCommand),
    Recover(recover::Recover),
    ResetPromise(reset_promise::ResetPromise),
}

impl AllClusterCommands {
    pub fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        match self {
            Self::Api(command) => command.run(context),
            Self::Certs(command) => command.run(context),
            Self::Snapshot(command) => block_on(command.run(context)),
            Self::Recover(command) => block_on(command.run(context)),
            Self::ResetPromise(command) => command.run(context),
        }
    }
}
