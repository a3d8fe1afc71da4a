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

/// The time limit of an append allows for this rate, which two followers get from one link of 1 Mbit/s.
const SLOWEST_BYTES_PER_MILLI: usize = 50;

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
    /// Large appends in a row that have failed.
    failed_transfers: AtomicU32,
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
            failed_transfers: AtomicU32::new(0),
            failures: LoggedReasons::default(),
            progress: watch::Sender::default(),
            acknowledged: Mutex::default(),
        }
    }

    /// Sends an append with entries. It gets time for its size on top of `within`, and a large one twice as much after
    /// each failure.
    pub(super) async fn send_entries(
        &self,
        payload: Bytes,
        within: Duration,
    ) -> Result<Bytes, PeerCallError> {
        let (bytes, failures) = (payload.len(), self.failed_transfers.load(Ordering::Relaxed));
        let limit = within
            + Duration::from_millis(u64::try_from(bytes / SLOWEST_BYTES_PER_MILLI).unwrap_or(u64::MAX));
        let answer = if is_bulk(bytes) {
            let limit = limit.saturating_mul(2_u32.saturating_pow(failures)).min(FRAME_TIMEOUT);
            self.bulk.call(RpcKind::Append, payload, limit).await
        } else {
            self.append.call(RpcKind::Append, payload, limit).await
        };
        match &answer {
            Ok(_) => self.failed_transfers.store(0, Ordering::Relaxed),
            // The heartbeats notice that.
            Err(PeerCallError::Unreachable { .. }) => {}
            Err(error) if is_bulk(bytes) => {
                if failures == 0 {
                    tracing::warn!(peer = self.bulk.name(), bytes, %error, "a large append has failed");
                }
                self.failed_transfers.store(failures.saturating_add(1), Ordering::Relaxed);
            }
            Err(_) => {}
        }
        answer
    }

    /// Whether a large append has failed since the last append that arrived.
    pub(super) fn has_failed_transfer(&self) -> bool {
        self.failed_transfers.load(Ordering::Relaxed) > 0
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
