//! `hellojohn cluster reset-promise`: frees a node that waits for a cluster which will never form.

use std::path::PathBuf;

use clap::Args;
use hellojohn_cli::context::CommandContext;
use hellojohn_cli::error::{CommandError, ExitKind};
use hellojohn_cluster::offline::reset_promise;
use serde_json::json;

use super::disk::{refused, scratch};

/// Reset a node that waits for a cluster that will never form
///
/// While a cluster forms, each node promises to join it. Use this command if the node that was forming the cluster
/// is permanently lost. Stop every node that has promised, and run the command there as the node's system user. The
/// old raft/ is moved aside.
///
/// The command is refused on a cluster member. It is also refused if the cluster has written anything. Such a
/// cluster exists, and continues without the lost node.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn cluster reset-promise --data /var/lib/hellojohn")]
pub struct ResetPromise {
    /// CONTROL_PLANE_FS_ROOT of the node
    #[arg(long, value_name = "DIR")]
    data: PathBuf,
}

impl ResetPromise {
    pub(super) fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let data = context.directory.join(&self.data);
        let aside = reset_promise(&data, &scratch(context), context.clock.now());
        let aside = aside.map_err(|error| refused(&error))?.map(|path| path.display().to_string());
        context.terminal.show(&json!({ "reset": aside.is_some(), "aside": aside }), || match &aside {
            Some(aside) => format!("the promise is taken back; the old raft/ is at {aside}"),
            None => "nothing was promised; nothing was changed".to_owned(),
        })?;
        Ok(ExitKind::Ok)
    }
}
