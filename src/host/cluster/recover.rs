//! `hellojohn cluster recover`: a surviving member becomes a new cluster after the others are lost for good.

use std::path::PathBuf;

use clap::Args;
use hellojohn_cli::context::CommandContext;
use hellojohn_cli::error::{CommandError, ExitKind};
use hellojohn_cluster::offline::{RecoveredMember, recover};
use hellojohn_domain::runtime::rng;
use serde_json::json;

use super::disk::{lines, refused, scratch, state, to_json};
use super::inspect::{disk, tail};
use super::lost_writes::LostWrites;

/// Create a new cluster from one surviving node, after a permanent loss of quorum
///
/// Choose the survivor with the newest log (see 'cluster snapshot inspect'), and stop it. Run the command on its
/// host, as the node's system user. The survivor becomes the only member of a new cluster. Its old raft/ is moved
/// aside.
///
/// Writes that the lost nodes acknowledged after the survivor's last entry are lost. If STORAGE_DSN is set, the
/// command lists the lost writes that the database has recorded.
///
/// Make sure that the lost nodes cannot start again. Together they would continue as the old cluster.
///
/// Without --i-accept-data-loss, the command only shows what it would do.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn cluster snapshot inspect /var/lib/hellojohn    # on each disk that is left
  hellojohn cluster recover --data /var/lib/hellojohn --cluster-id 6f1c…
  hellojohn cluster recover --data /var/lib/hellojohn --cluster-id 6f1c… --i-accept-data-loss")]
pub struct Recover {
    /// CONTROL_PLANE_FS_ROOT of the survivor
    #[arg(long, value_name = "DIR")]
    data: PathBuf,
    /// Id of the cluster that lost its quorum. It confirms that you chose the right disk
    #[arg(long, value_name = "ID")]
    cluster_id: String,
    /// Recover the cluster. Without this flag, the command only shows what it would do
    #[arg(long)]
    i_accept_data_loss: bool,
}

impl Recover {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let data = context.directory.join(&self.data);
        let (cluster_id, now) = (rng::uuid(context.rng.as_ref()), context.clock.now());
        let done = self.i_accept_data_loss;
        let recovered = recover(&data, self.cluster_id.trim(), cluster_id, &scratch(context), now, done)
            .map_err(|error| refused(&error))?;
        let lost = LostWrites::after(recovered.state.audit, context).await;
        let json = json!({
            "changed": done,
            "before": to_json(&recovered.before)?,
            "node": recovered.node,
            "raft_id": recovered.raft_id,
            "cluster_id": done.then_some(recovered.cluster_id),
            "state": to_json(&recovered.state)?,
            "lost": lost.to_json(),
            "aside": done.then(|| recovered.aside.display().to_string()),
        });
        context.terminal.show(&json, || render_recovery(&recovered, &lost, done))?;
        if done {
            return Ok(ExitKind::Ok);
        }
        Err(CommandError::usage("nothing was changed: --i-accept-data-loss is not given")
            .remedy("make sure that the other nodes can never come back, then repeat it with the flag"))
    }
}

fn render_recovery(recovered: &RecoveredMember, lost: &LostWrites, done: bool) -> String {
    let before = &recovered.before;
    let kept = match tail(&before.log.uncommitted) {
        none if none.is_empty() => none,
        tail => format!("kept: {tail}"),
    };
    let mut after = Vec::new();
    if done {
        after.extend(state(&recovered.state));
        after.push(("old raft/", recovered.aside.display().to_string()));
        after.push((
            "next",
            format!(
                "start {}; empty the disks of the other nodes before any of them is started again",
                recovered.node
            ),
        ));
    }
    format!("{}{}{kept}{}", lines(&disk(before)), lost.to_text(), lines(&after))
}
