//! Reads that wait until this node's view of the control plane is new enough.

use std::sync::Arc;
use std::time::Duration;

use hellojohn_cluster::ControlPlane;
use tokio::sync::Semaphore;

use crate::error::refusals::from_propose_error;
use crate::{Code, Error, Result};

/// Most reads that wait for an index at a time. Anybody can ask a public read to wait, so waiting reads must not use up
/// all connections.
pub const MAX_WAITING_READS: usize = 128;

/// The waiting reads of this node. Cheap to clone.
#[derive(Debug, Clone)]
pub struct WaitingReads {
    plane: ControlPlane,
    retry_after: Duration,
    places: Arc<Semaphore>,
}

impl WaitingReads {
    /// `retry_after` is the `Retry-After` of a read that finds no leader.
    pub fn new(plane: ControlPlane, retry_after: Duration) -> Self {
        Self { plane, retry_after, places: Arc::new(Semaphore::new(MAX_WAITING_READS)) }
    }

    /// Waits until this node has applied `index`, at most `within`. Returns whether it has. Does not wait when too many
    /// reads wait already.
    pub async fn wait_applied(&self, index: u64, within: Duration) -> bool {
        if self.plane.view().applied_index() >= index {
            return true;
        }
        let Ok(_place) = self.places.try_acquire() else { return false };
        self.plane.node().wait_applied(index, within).await
    }

    /// Waits until this node may answer a read that sees every acknowledged write, at most `within`.
    ///
    /// # Errors
    /// `no_leader`; `busy` where too many wait already.
    pub async fn linearize(&self, within: Duration) -> Result<()> {
        let Ok(_place) = self.places.try_acquire() else { return Err(Error::new(Code::Busy)) };
        self.plane
            .node()
            .wait_linearizable(within)
            .await
            .map_err(|error| from_propose_error(error, self.retry_after))
    }
}
