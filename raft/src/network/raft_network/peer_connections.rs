//! The connections to one peer, and what is known about its log.

use std::sync::{Mutex, PoisonError};

use openraft::Vote;
use tokio::sync::watch;

use super::super::client::PeerClient;
use super::super::hedged_calls::HedgedClient;
use super::super::logged_reasons::LoggedReasons;
use super::early_append::FollowerProgress;

/// The connections to one peer. Each kind of request has its own, so that a snapshot chunk never delays a
/// heartbeat, nor a large append a vote. Appends have two: openraft has one append to each peer in progress,
/// so a lost one delays all that follow. A follower that gets an append twice writes its entries once.
#[derive(Debug)]
pub(super) struct PeerConnections {
    pub(super) append: HedgedClient,
    pub(super) vote: PeerClient,
    pub(super) snapshot: PeerClient,
    /// Why calls have failed since the peer's last answer.
    pub(super) failures: LoggedReasons,
    /// What this node, as leader, knows about the peer's log, and its appends in progress.
    pub(super) progress: watch::Sender<FollowerProgress>,
    /// Index of the last entry that the peer has acknowledged under this vote. A follower never removes such
    /// an entry during the same leadership. Kept here because openraft replaces its clients.
    acknowledged: Mutex<Option<(Vote<u64>, u64)>>,
}

impl PeerConnections {
    pub(super) fn new(append: HedgedClient, vote: PeerClient, snapshot: PeerClient) -> Self {
        Self {
            append,
            vote,
            snapshot,
            failures: LoggedReasons::default(),
            progress: watch::Sender::default(),
            acknowledged: Mutex::default(),
        }
    }

    /// Index of the last entry that the peer has acknowledged under this vote.
    pub(super) fn acknowledged(&self, vote: Vote<u64>) -> Option<u64> {
        self.with_acknowledged(|word| {
            word.filter(|(under, _)| *under == vote).map(|(_, acknowledged)| acknowledged)
        })
    }

    /// Records what the peer has acknowledged. A late answer does not lower it.
    pub(super) fn record_acknowledged(&self, vote: Vote<u64>, acknowledged: Option<u64>) {
        let Some(acknowledged) = acknowledged else { return };
        self.with_acknowledged(|known| match known {
            Some((under, known)) if *under == vote => *known = acknowledged.max(*known),
            Some((under, _)) if *under > vote => {}
            Some(_) | None => *known = Some((vote, acknowledged)),
        });
    }

    fn with_acknowledged<T>(&self, use_it: impl FnOnce(&mut Option<(Vote<u64>, u64)>) -> T) -> T {
        use_it(&mut self.acknowledged.lock().unwrap_or_else(PoisonError::into_inner))
    }
}
