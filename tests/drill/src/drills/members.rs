//! F15: a member is taken out, comes back with an empty disk, and is given its vote again, all under load.

use futures::FutureExt as _;
use futures::future::LocalBoxFuture;
use tokio::time::sleep;

use super::crashes::BREATH;
use crate::cluster::PATIENCE;
use crate::net::NODES;
use crate::run::{DrillRun, Setup};

/// Snapshots in short order, so that there is one to begin with.
#[expect(clippy::unnecessary_wraps, reason = "one of several functions of one type")]
pub(super) fn prepare(setup: &mut Setup) -> Result<(), String> {
    setup.settings.set("RAFT_SNAPSHOT_EVERY", "200");
    Ok(())
}

/// Twice, so that the second time the old place of the first is another's.
pub(super) fn replace(run: &mut DrillRun) -> LocalBoxFuture<'_, Result<(), String>> {
    async {
        for turn in 0..2 {
            let leader = run.leader().await?;
            let gone = (leader + 1 + turn) % NODES;
            run.cluster.remove_member(gone).await?;
            let status = run.cluster.ended(gone, PATIENCE).await?;
            run.expect(
                !status.success(),
                &format!("the removed node ends with a failing code, not {status}"),
            );
            run.load.flows(50).await?;
            run.cluster.add_member_again(gone).await?;
            run.load.flows(50).await?;
            sleep(BREATH).await;
        }
        let elections = run.elections();
        run.expect(elections == 0, &format!("no election by a change of members, not {elections}"));
        Ok(())
    }
    .boxed_local()
}
