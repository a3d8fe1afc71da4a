//! `hellojohn cluster snapshot restore`: makes a new cluster from an archive.

use std::path::PathBuf;

use clap::Args;
use hellojohn_cli::context::CommandContext;
use hellojohn_cli::error::{CommandError, ExitKind};
use hellojohn_cluster::offline::{Archive, Disk, restore};
use hellojohn_config::sections::cluster::NodeName;
use hellojohn_domain::runtime::rng;
use serde_json::json;

use super::disk::{lines, refused, refused_archive, scratch, state, to_json};
use super::key_check::{check_given_master_keys, key_check_line};
use super::lost_writes::LostWrites;
use crate::node::{ALONE, node_config};

/// Restore an archive as a new cluster of one node
///
/// The command verifies all data before it writes. The new cluster has the archive's tenants, clients, scopes and
/// keys. It gets a new cluster id. If master keys are configured, they must open the archive.
///
/// Stop the old cluster, because the two are not synchronised. Start the restored node with the old master keys and
/// with CLUSTER_MODE=off or embedded. Start additional nodes with empty disks.
///
/// If STORAGE_DSN is set, the command lists the writes that the database has recorded since the archive was saved.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn cluster snapshot restore today.snap --data /var/lib/hellojohn --node node1
  hellojohn cluster snapshot restore --from-dir /mnt/old-disk/raft --data /var/lib/new")]
pub struct Restore {
    /// Archive to restore
    #[arg(value_name = "FILE", required_unless_present = "from_dir", conflicts_with = "from_dir")]
    file: Option<PathBuf>,
    /// Restore from a copy of a node's raft/, using its newest snapshot and the committed log after it
    #[arg(long, value_name = "DIR")]
    from_dir: Option<PathBuf>,
    /// CONTROL_PLANE_FS_ROOT of the new node; created if missing
    #[arg(long, value_name = "NEW")]
    data: PathBuf,
    /// NODE_ID of the new node [default: the configured NODE_ID, or single]
    #[arg(long, value_name = "NAME", value_parser = node_name)]
    node: Option<NodeName>,
}

fn node_name(text: &str) -> Result<NodeName, String> {
    NodeName::parse(text)
        .ok_or_else(|| "write 1 to 253 visible ASCII characters without ',' ';' '='".to_owned())
}

impl Restore {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let archive = self.archive(context)?;
        let keys_checked = check_given_master_keys(&archive, context)?;
        let node = self.node(context)?;
        let data = context.directory.join(&self.data);
        let (cluster_id, now) = (rng::uuid(context.rng.as_ref()), context.clock.now());
        let restored =
            restore(archive, &data, node.as_str(), cluster_id, now).map_err(|error| refused(&error))?;
        let lost = LostWrites::after(restored.state.audit, context).await;
        let at = data.display().to_string();
        let json = json!({
            "data": at, "node": restored.node, "raft_id": restored.raft_id,
            "cluster_id": restored.cluster_id, "state": to_json(&restored.state)?,
            "lost": lost.to_json(), "master_keys_checked": keys_checked,
        });
        context.terminal.show(&json, || {
            let mut shown = vec![("restored into", at)];
            shown.extend(state(&restored.state));
            shown.push(key_check_line(keys_checked));
            shown.push((
                "next",
                format!(
                    "start it with NODE_ID={node} and the master keys of the old cluster; further nodes start with \
                     empty disks"
                ),
            ));
            lines(&shown) + &lost.to_text()
        })?;
        Ok(ExitKind::Ok)
    }

    fn archive(&self, context: &CommandContext<'_>) -> Result<Archive, CommandError> {
        match (&self.file, &self.from_dir) {
            (Some(file), _) => Archive::read(&context.directory.join(file)).map_err(refused_archive),
            (None, Some(dir)) => Disk::read(&context.directory.join(dir), &scratch(context))
                .and_then(|disk| disk.archive(context.clock.now()))
                .map_err(|error| refused(&error)),
            (None, None) => Err(CommandError::usage("name an archive, or a copy of raft/ with --from-dir")),
        }
    }

    /// The name under which the node will be started. The settings may still be incomplete.
    fn node(&self, context: &CommandContext<'_>) -> Result<String, CommandError> {
        if let Some(node) = &self.node {
            return Ok(node.to_string());
        }
        if let Ok(loaded) = node_config(context) {
            return Ok(loaded.config.cluster.node_id.map_or_else(|| ALONE.to_owned(), |id| id.to_string()));
        }
        match context.variables()?.get("NODE_ID") {
            Some(text) => node_name(text)
                .map(|node| node.to_string())
                .map_err(|reason| CommandError::usage(format!("NODE_ID: {reason}"))),
            None => Ok(ALONE.to_owned()),
        }
    }
}
