//! The connections to one peer, and what is known about its log.

use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use openraft::Vote;
use tokio::sync::watch;

use super::super::client::{PeerCallError, PeerClient};
use super::super::frame::FRAME_TIMEOUT;
use super::super::hedged_calls::HedgedClient;
use super::super::logged_reasons::LoggedReasons;
use super::super::rpc::RpcKind;
use super::entry_sender::FollowerProgress;

/// The largest append that shares the connections of the heartbeats. At 1 Mbit/s, it delays them by 0.13 s.
const SMALL_APPEND_BYTES: usize = 16 * 1024;

/// The time limit of a large append allows for this rate, which is a little below 1 Mbit/s.
const SLOWEST_BYTES_PER_MILLI: usize = 100;

/// Whether an append of this size goes over the connection for bulk data.
pub(super) fn is_bulk(bytes: usize) -> bool {
    bytes > SMALL_APPEND_BYTES
}

/// The connections to one peer. Snapshots and large appends have their own, so that they never delay a heartbeat,
/// and so have votes. Small appends have two: only one append to each peer is in progress, so a lost one delays all
/// that follow. A follower that gets an append twice writes its entries once.
#[derive(Debug)]
pub(super) struct PeerConnections {
    pub(super) append: HedgedClient,
    pub(super) vote: PeerClient,
    pub(super) bulk: PeerClient,
    /// Large appends in a row that have timed out.
    bulk_timeouts: AtomicU32,
    /// Why calls have failed since the peer's last answer.
    pub(super) failures: LoggedReasons,
    /// What this node, as leader, knows about the peer's log, and the append in progress.
    pub(super) progress: watch::Sender<FollowerProgress>,
    /// Index of the last entry that the peer has acknowledged under this vote. A follower never removes such
    /// an entry during the same leadership. Kept here because openraft replaces its clients.
    acknowledged: Mutex<Option<(Vote<u64>, u64)>>,
}

impl PeerConnections {
    pub(super) fn new(append: HedgedClient, vote: PeerClient, bulk: PeerClient) -> Self {
        Self {
            append,
            vote,
            bulk,
            bulk_timeouts: AtomicU32::new(0),
            failures: LoggedReasons::default(),
            progress: watch::Sender::default(),
            acknowledged: Mutex::default(),
        }
    }

    /// Sends an append with entries. A large one gets time for its size on top of `within`, and twice as much after
    /// each timeout.
    pub(super) async fn send_entries(
        &self,
        payload: Bytes,
        within: Duration,
    ) -> Result<Bytes, PeerCallError> {
        if !is_bulk(payload.len()) {
            return self.append.call(RpcKind::Append, payload, within).await;
        }
        let travel = u64::try_from(payload.len() / SLOWEST_BYTES_PER_MILLI).unwrap_or(u64::MAX);
        let timeouts = self.bulk_timeouts.swap(0, Ordering::Relaxed);
        let limit = (within + Duration::from_millis(travel)).saturating_mul(2_u32.saturating_pow(timeouts));
        let answer = self.bulk.call(RpcKind::Append, payload, limit.min(FRAME_TIMEOUT)).await;
        if answer == Err(PeerCallError::Timeout) {
            self.bulk_timeouts.store(timeouts.saturating_add(1), Ordering::Relaxed);
        }
        answer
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
