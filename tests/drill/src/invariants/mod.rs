//! What must hold after every drill, when all faults are repaired.

pub mod documents;
pub mod sameness;
pub mod secrets;

use std::time::Duration;

use crate::cluster::DrillCluster;
use hellojohn_harness::until;

/// How long the nodes may take until all have applied and written the same.
const SETTLE: Duration = Duration::from_secs(60);

/// Waits until all nodes are ready, have applied the same, at least `index`, and have written it to their files.
pub async fn settle(cluster: &DrillCluster, index: u64) -> Result<u64, String> {
    let mut last = String::new();
    let settled = until("all nodes at the same index", SETTLE, async || {
        let mut found = Vec::new();
        for node in cluster.nodes() {
            found.push(cluster.clients.status(node).await);
        }
        last = format!("{found:?}");
        let found: Vec<_> = found.into_iter().flatten().collect();
        let applied = found.first()?.applied;
        let same = found.len() == cluster.nodes().len()
            && applied >= index
            && found.iter().all(|status| {
                status.ready
                    && !status.fs_degraded
                    && status.applied == applied
                    && status.projected >= applied
            });
        same.then_some(applied)
    })
    .await;
    settled.map_err(|error| format!("{error}; last {last}"))
}
