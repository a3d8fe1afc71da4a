//! Sends entries to the followers, one append at a time for each.
//!
//! Each append runs in a task of its own, for two reasons. It can begin before openraft asks for it (see
//! [`super::early_append`]). And it can outlive openraft's call, which has only the time limit of a heartbeat (see
//! [`super::replication`]).

use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use openraft::error::RaftError;
use openraft::raft::AppendEntriesResponse;
use openraft::{LogId, Vote};
use tokio::sync::oneshot;
use tokio::time::Instant;

use super::super::client::PeerCallError;
use super::super::contacts::Contacts;
use super::super::dial::Dialer;
use super::early_append::{RecentEntries, encode};
use super::peer_connections::{PeerConnections, is_bulk};
use crate::log::{AppendListener, AppendedEntry};

/// A peer that openraft has sent nothing for this long may no longer be a follower. It gets no early appends
/// until openraft sends it something, which each heartbeat does.
const FORGOTTEN: Duration = Duration::from_secs(1);

type AppendResult = Result<Bytes, PeerCallError>;

/// What this node, as leader, knows about one follower's log.
#[derive(Debug, Default)]
pub(super) struct FollowerProgress {
    /// The vote of openraft's last append to it, and its time.
    asked: Option<(Vote<u64>, Instant)>,
    within: Duration,
    /// The last entry that it has acknowledged, and when that append was sent.
    pub(super) matched: Option<(LogId<u64>, Instant)>,
    /// The bytes of the append in progress.
    pub(super) sending: Option<usize>,
}

impl FollowerProgress {
    fn is_under(&self, vote: Vote<u64>) -> bool {
        self.asked.is_some_and(|(under, _)| under == vote)
    }

    /// When the append was sent with which it has acknowledged `last` under this vote, if it has.
    pub(super) fn acknowledged_at(&self, vote: Vote<u64>, last: LogId<u64>) -> Option<Instant> {
        self.matched.filter(|(matched, _)| self.is_under(vote) && *matched >= last).map(|(_, sent)| sent)
    }

    /// Records a call of openraft. Returns whether it is the first under this vote.
    pub(super) fn record_call(&mut self, vote: Vote<u64>, within: Duration) -> bool {
        let is_first = !self.is_under(vote);
        if is_first {
            self.matched = None;
        }
        (self.asked, self.within) = (Some((vote, Instant::now())), within);
        is_first
    }

    /// Records up to which entry an append has succeeded. After a failure, which is `None`, openraft finds out where
    /// to continue.
    pub(super) fn record_result(&mut self, vote: Vote<u64>, matched: Option<LogId<u64>>, sent: Instant) {
        let is_outdated = matched.zip(self.matched).is_some_and(|(matched, (known, _))| matched < known);
        if self.is_under(vote) && !is_outdated {
            self.matched = matched.map(|matched| (matched, sent));
        }
    }
}

/// An encoded append with entries.
pub(super) struct EncodedAppend {
    pub(super) vote: Vote<u64>,
    pub(super) last: LogId<u64>,
    pub(super) payload: Bytes,
}

/// Sends entries to the followers; see the module.
pub struct EntrySender {
    dialer: Arc<Dialer>,
    contacts: Arc<Contacts>,
    recent: Mutex<RecentEntries>,
    followers: Mutex<Vec<Arc<PeerConnections>>>,
}

impl fmt::Debug for EntrySender {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("EntrySender").finish_non_exhaustive()
    }
}

impl AppendListener for EntrySender {
    fn appended(self: Arc<Self>, entries: Vec<AppendedEntry>) {
        let Some(leader) = entries.first().map(|entry| entry.log_id.leader_id) else { return };
        let followers = lock(&self.followers);
        let led = |connections: &Arc<PeerConnections>| {
            let asked = connections.progress.borrow().asked;
            asked.is_some_and(|(vote, at)| vote.leader_id == leader && at.elapsed() <= FORGOTTEN)
        };
        let mut led = followers.iter().filter(|connections| led(connections)).peekable();
        if led.peek().is_none() {
            lock(&self.recent).clear();
            return;
        }
        {
            let mut recent = lock(&self.recent);
            entries.into_iter().for_each(|entry| recent.push(entry));
        }
        led.for_each(|connections| self.send_early(connections));
    }
}

impl EntrySender {
    pub(super) fn new(dialer: Arc<Dialer>, contacts: Arc<Contacts>) -> Self {
        Self { dialer, contacts, recent: Mutex::default(), followers: Mutex::default() }
    }

    /// Adds a possible follower.
    pub(super) fn add(&self, connections: &Arc<PeerConnections>) {
        lock(&self.followers).push(Arc::clone(connections));
    }

    /// Whether a large append is on its way to the follower of this name, who still answers heartbeats.
    pub(crate) fn is_transferring_to(&self, name: &str) -> bool {
        lock(&self.followers).iter().any(|connections| {
            connections.append.name() == name
                && connections.progress.borrow().sending.is_some_and(is_bulk)
                && connections.append.gets_answers()
                && !connections.has_failed_transfer()
        })
    }

    /// Sends the recent entries that the follower lacks, unless an append to it is in progress.
    pub(super) fn send_early(self: &Arc<Self>, connections: &Arc<PeerConnections>) {
        drop(self.start(connections, |progress| self.next_early_append(progress)));
    }

    /// Sends the append that `choose` returns, unless another is in progress. It goes on when the receiver of its
    /// result is dropped.
    pub(super) fn start(
        self: &Arc<Self>,
        connections: &Arc<PeerConnections>,
        choose: impl FnOnce(&FollowerProgress) -> Option<EncodedAppend>,
    ) -> Option<oneshot::Receiver<AppendResult>> {
        let mut append = None;
        connections.progress.send_if_modified(|progress| {
            if progress.sending.is_none() {
                append = choose(progress);
                progress.sending = append.as_ref().map(|append| append.payload.len());
            }
            append.as_ref().is_some_and(|append| is_bulk(append.payload.len()))
        });
        let (append, sent) = (append?, Instant::now());
        let (sender, connections) = (Arc::clone(self), Arc::clone(connections));
        let (result, receiver) = oneshot::channel();
        self.dialer.spawn(async move {
            let answer = sender.send(&connections, append, sent).await;
            sender.send_early(&connections);
            let _unless_late = result.send(answer);
        });
        Some(receiver)
    }

    fn next_early_append(&self, progress: &FollowerProgress) -> Option<EncodedAppend> {
        let (vote, _) = progress.asked.filter(|(_, at)| at.elapsed() <= FORGOTTEN)?;
        let (matched, _) = progress.matched?;
        let recent = lock(&self.recent);
        let mut entries = recent.after(vote, matched).peekable();
        entries.peek()?;
        let (payload, last) = encode(vote, matched, entries).ok()?;
        Some(EncodedAppend { vote, last, payload })
    }

    async fn send(
        &self,
        connections: &PeerConnections,
        append: EncodedAppend,
        sent: Instant,
    ) -> AppendResult {
        let EncodedAppend { vote, last, payload } = append;
        let mut changes = connections.progress.subscribe();
        let within = changes.borrow().within;
        let answer = tokio::select! {
            answer = connections.send_entries(payload, within) => answer,
            // A long transfer of an earlier term must not delay the first entry of the new one.
            _ = changes.wait_for(|progress| !progress.is_under(vote)) => Err(PeerCallError::Timeout),
        };
        let has_succeeded = answer.as_ref().is_ok_and(|answer| {
            self.contacts.heard(connections.append.name());
            serde_json::from_slice::<Result<AppendEntriesResponse<u64>, RaftError<u64>>>(answer)
                .is_ok_and(|answer| answer == Ok(AppendEntriesResponse::Success))
        });
        let matched = has_succeeded.then_some(last);
        connections.record_acknowledged(vote, matched.map(|id| id.index));
        connections.progress.send_modify(|progress| {
            progress.record_result(vote, matched, sent);
            progress.sending = None;
        });
        answer
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
