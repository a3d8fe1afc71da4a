//! What a change of the master keys needs of the members.

use std::time::Duration;

use tokio::time::{sleep, timeout};

use crate::lifecycle::formation_rule::keys_differ;
use crate::lifecycle::messages::FormationProbe;
use crate::network::RpcKind;
use crate::node::Node;

/// Time limit of a member's answer.
const PROBE_TIMEOUT: Duration = Duration::from_secs(3);
/// Time limit of a snapshot.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(10);
/// How often to check whether it is there.
const CHECK_INTERVAL: Duration = Duration::from_millis(20);

impl Node {
    /// Checks that every member runs, and has the primary master keys of this node.
    ///
    /// # Errors
    /// Which member is in the way.
    pub async fn check_master_keys_of_members(&self) -> Result<(), String> {
        let (view, own) = (self.view(), self.shared.probe());
        let formation = view.formation().ok_or("this node has not joined a cluster yet")?;
        for (name, member) in &formation.members {
            // A node that has not joined yet is checked when it joins.
            let Some(raft_id) = member.raft_id.filter(|_| *name != own.name) else { continue };
            let client = self.shared.dialer.member_client(name, raft_id);
            let answer = client.call_json::<_, FormationProbe>(RpcKind::Probe, &own, PROBE_TIMEOUT).await;
            let other = answer.map_err(|error| {
                format!("{name} does not answer ({error}); start it, or remove it from the cluster")
            })?;
            if let Some(difference) = keys_differ(&own, &other) {
                return Err(difference);
            }
        }
        Ok(())
    }

    /// As [`Self::record_master_keys`], after a reseal. Takes a snapshot first, so that the next start does not begin with
    /// a state that needs the former keys.
    ///
    /// # Errors
    /// A text when the disk cannot be written in time.
    pub async fn record_new_master_keys(&self) -> Result<(), String> {
        let running = self.shared.running.load_full().ok_or("this node has not joined a cluster yet")?;
        let index = running.view().applied_index();
        running.raft.trigger().snapshot().await.map_err(|error| error.to_string())?;
        let taken = async {
            while running.metrics().snapshot.is_none_or(|id| id.index < index) {
                sleep(CHECK_INTERVAL).await;
            }
        };
        timeout(SNAPSHOT_TIMEOUT, taken)
            .await
            .map_err(|_| "the snapshot after the reseal is not written yet")?;
        self.record_master_keys().await
    }
}
