//! Decides when a node without a quorum leaves traffic, because its state may be old.
//!
//! By default it stays, so that users can log in. An expired certificate does not heal, though. Such a node leaves if
//! PostgreSQL shows that the others go on without it.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use hellojohn_cluster::{ControlPlane, NodeStatus, ProposeError};
use hellojohn_store::Pools;

use crate::health::ReadinessFailure;
use crate::{Error, Result};

/// A sign must be this much later than this node's loss of the quorum. When all certificates expire together, the
/// leader's last sign must drive no node out.
const MARGIN: Duration = Duration::from_secs(5);
/// How long a sign counts. It outlasts an election among the others.
const SIGN_LIFE: Duration = Duration::from_secs(15);

/// What this node knows about the quorum of its cluster.
#[derive(Debug)]
pub struct QuorumWatch {
    plane: ControlPlane,
    pools: Arc<Pools>,
    max_staleness: Option<Duration>,
    started: Instant,
    last_contact: Mutex<Option<Instant>>,
    others_go_on: AtomicBool,
}

impl QuorumWatch {
    /// `max_staleness` is `CLUSTER_MAX_STALENESS`.
    pub fn new(plane: ControlPlane, pools: Arc<Pools>, max_staleness: Option<Duration>) -> Self {
        let (last_contact, others_go_on) = (Mutex::default(), AtomicBool::new(false));
        Self { plane, pools, max_staleness, started: Instant::now(), last_contact, others_go_on }
    }

    /// Notes whether this node leads a quorum or hears a leader. Returns how long ago it last did, if ever.
    pub fn observe(&self) -> Option<Duration> {
        let writable = self.plane.node().check_writable();
        let mut last = self.last_contact.lock().unwrap_or_else(PoisonError::into_inner);
        if matches!(writable, Ok(()) | Err(ProposeError::NotLeader { leader: Some(_) })) {
            *last = Some(Instant::now());
            return Some(Duration::ZERO);
        }
        last.as_ref().map(Instant::elapsed)
    }

    /// For how long this process has been without a leader.
    pub fn silence(&self) -> Duration {
        self.observe().unwrap_or_else(|| self.started.elapsed())
    }

    /// The leader writes its sign to the global database, and a node with an expired certificate looks for it.
    ///
    /// # Errors
    /// `storage_unavailable`; the last finding stays.
    pub async fn exchange_signs(&self) -> Result<()> {
        let node = self.plane.node();
        let cluster = self.plane.view().formation().map(|formation| formation.cluster_id);
        let (Some(database), Some(cluster), Some(expiry)) =
            (self.pools.global(), cluster, node.certificate_ends())
        else {
            return Ok(());
        };
        // A node that has started with an expired certificate was cut off before its start.
        let silence = self.observe().unwrap_or(Duration::MAX);
        let others_go_on = match sign_window(silence, self.plane.now().since(expiry)) {
            Some(within) => {
                database.has_quorum_sign(cluster, within).await.map_err(Error::storage_unavailable)?
            }
            None => false,
        };
        self.others_go_on.store(others_go_on, Ordering::Relaxed);
        if node.check_writable().is_ok() {
            database.write_quorum_sign(cluster).await.map_err(Error::storage_unavailable)?;
        }
        Ok(())
    }

    /// Why this node must leave traffic.
    pub(crate) fn failure(&self, cluster: &NodeStatus) -> Option<ReadinessFailure> {
        if let Some(detail) = &cluster.cut_off
            && self.others_go_on.load(Ordering::Relaxed)
        {
            return Some(ReadinessFailure { code: "certificate_expired", detail: detail.clone() });
        }
        let limit = self.max_staleness?;
        // The state on the disk of a starting node can be of any age.
        self.observe().is_none_or(|silence| silence > limit).then(|| ReadinessFailure {
            code: "state_stale",
            detail: format!("no contact with a leader within CLUSTER_MAX_STALENESS ({} s)", limit.as_secs()),
        })
    }
}

/// How recent a sign must be to show that the others have a quorum without this node. `None` if no sign can.
fn sign_window(silence: Duration, expired_for: Duration) -> Option<Duration> {
    Some(silence.min(expired_for).checked_sub(MARGIN)?.min(SIGN_LIFE))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_recent_sign_from_after_the_expiry_drives_a_node_out() {
        let secs = Duration::from_secs;
        let leaves = |silence, expired_for, age_of_sign| {
            sign_window(secs(silence), secs(expired_for)).is_some_and(|window| secs(age_of_sign) <= window)
        };
        assert!(leaves(8, 8, 2));
        assert!(!leaves(600, 0, 0), "a partition with a valid certificate");
        assert!(!leaves(1, 600, 0), "an election under an expired CA");
        assert!(!leaves(600, 600, 60), "the others have lost their quorum, too");
        for since in 2..60 {
            assert!(!leaves(since, since, since - 2), "all certificates expired together");
            assert!(!leaves(u64::MAX, since, since - 2), "a node has started after that");
        }
    }
}
