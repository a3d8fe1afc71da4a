//! Stops the appends and snapshots of a leader. [`crate::consensus::check_quorum`] decides when.

use openraft::Vote;
use tokio::sync::watch;

/// Why the gate refuses an append.
#[derive(Debug, thiserror::Error)]
#[error("this leader has no quorum, and is silent so that the others can elect")]
pub(super) struct NoQuorum;

/// Closed for one vote, so that it is open when the node wins a later election.
#[derive(Debug, Default)]
pub(crate) struct ReplicationGate(watch::Sender<Option<Vote<u64>>>);

impl ReplicationGate {
    pub(crate) fn close(&self, vote: Vote<u64>) {
        self.0.send_replace(Some(vote));
    }

    pub(crate) fn open(&self) {
        self.0.send_replace(None);
    }

    pub(crate) fn is_closed(&self, vote: Vote<u64>) -> bool {
        *self.0.borrow() == Some(vote)
    }

    /// The caller must limit the wait.
    pub(super) async fn wait_until_open(&self, vote: Vote<u64>) {
        // The sender lives as long as the gate.
        drop(self.0.subscribe().wait_for(|closed| *closed != Some(vote)).await);
    }
}
