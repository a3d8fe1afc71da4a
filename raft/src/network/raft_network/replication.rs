//! Answers openraft's calls that append entries or send a heartbeat.
//!
//! openraft gives each call the time limit of a heartbeat, and repeats it unchanged after a timeout. On a slow
//! link, a large append would never arrive. So the entries travel in a task (see [`super::entry_sender`]), and a
//! repeated call sends only what the follower has not acknowledged since.
//!
//! openraft makes one call at a time to each follower, so a long transfer would cost the leader its quorum. While it
//! lasts, each call is therefore answered with the result of a heartbeat, as a partial success.

use std::time::Duration;

use openraft::error::{PayloadTooLarge, RPCError, RaftError, Unreachable};
use openraft::network::RPCTypes;
use openraft::raft::{AppendEntriesRequest, AppendEntriesResponse};
use openraft::{LogId, Node, RaftLogId as _, RaftTypeConfig};
use tokio::time::{Instant, sleep};

use super::super::client::PeerCallError;
use super::super::hello::PeerRefusal;
use super::super::rpc::{RpcKind, encode_json};
use super::entry_sender::{EncodedAppend, FollowerProgress};
use super::peer_connections::is_bulk;
use super::{PeerLink, fewer_entries};

/// An early acknowledgement answers an append of openraft only if that follows within this fraction of its
/// time limit. openraft takes the time of its own append as the time at which the follower heard from its
/// leader.
pub const FRESHNESS_DIVISOR: u32 = 12;

/// During a transfer, a call takes at least this fraction of its time limit, because openraft repeats it at once.
const PAUSE_DIVISOR: u32 = 6;

/// Time limit for telling a peer that it is refused.
const TURN_DOWN_TIMEOUT: Duration = Duration::from_millis(200);

type AppendOutcome<N> = Result<AppendEntriesResponse<u64>, RPCError<u64, N, RaftError<u64>>>;

impl PeerLink {
    /// Carries out one call of openraft, whose time limit is `within`.
    pub(super) async fn append<C>(
        &self,
        mut rpc: AppendEntriesRequest<C>,
        within: Duration,
    ) -> AppendOutcome<C::Node>
    where
        C: RaftTypeConfig<NodeId = u64>,
    {
        self.connections.progress.send_if_modified(|progress| progress.record_call(rpc.vote, within));
        // A partial success needs an entry that the follower has, so the first one of the log travels alone.
        let is_cut = rpc.prev_log_id.is_none() && rpc.entries.drain(rpc.entries.len().min(1)..).count() > 0;
        let ids: Vec<LogId<u64>> = rpc.entries.iter().map(|entry| *entry.get_log_id()).collect();
        let Some(last) = ids.last().copied() else { return self.send_heartbeat(rpc, within).await };
        let heartbeat = AppendEntriesRequest::<C> { entries: Vec::new(), ..rpc };
        tokio::select! {
            biased;
            outcome = self.replicate(rpc, last, within) => match outcome? {
                AppendEntriesResponse::Success if is_cut => Ok(AppendEntriesResponse::PartialSuccess(Some(last))),
                response => Ok(response),
            },
            outcome = self.send_heartbeat_during_transfer(heartbeat, &ids, within) => outcome,
        }
    }

    /// Sends the entries up to `last` that the follower has not acknowledged.
    async fn replicate<C>(
        &self,
        mut rpc: AppendEntriesRequest<C>,
        last: LogId<u64>,
        within: Duration,
    ) -> AppendOutcome<C::Node>
    where
        C: RaftTypeConfig<NodeId = u64>,
    {
        let (vote, called) = (rpc.vote, Instant::now());
        let mut may_have_some =
            rpc.entries.iter().any(|entry| entry.get_log_id().leader_id != vote.leader_id);
        // Repeats once after the probes, and if an early append has begun in between.
        loop {
            self.wait_for(|progress| {
                progress.sending.is_none() || progress.acknowledged_at(vote, last).is_some()
            })
            .await;
            let sent = self.connections.progress.borrow().acknowledged_at(vote, last);
            if sent.is_some_and(|sent| sent + within / FRESHNESS_DIVISOR >= called) {
                return Ok(AppendEntriesResponse::Success);
            }
            let acknowledged = self.connections.acknowledged(vote);
            let known = rpc.entries.partition_point(|entry| Some(entry.get_log_id().index) <= acknowledged);
            let before = rpc.entries.drain(..known).next_back().map(|entry| *entry.get_log_id());
            rpc.prev_log_id = before.or(rpc.prev_log_id);
            if rpc.entries.is_empty() {
                return self.send_heartbeat(rpc, within).await;
            }
            let payload = encode_json(&rpc).map_err(|failure| Unreachable::new(&failure))?;
            if is_bulk(payload.len()) && std::mem::take(&mut may_have_some) {
                self.probe_earlier_terms(&rpc, within).await;
                continue;
            }
            if let Some(hint) = fewer_entries(payload.len(), rpc.entries.len()) {
                return Err(RPCError::PayloadTooLarge(PayloadTooLarge::new_entries_hint(hint)));
            }
            if let Some(result) =
                self.sender.start(&self.connections, |_| Some(EncodedAppend { vote, last, payload }))
            {
                // The task ends without a result only when this node shuts down.
                let answer = result.await.map_err(|ended| Unreachable::new(&ended))?;
                let response = self.decode_answer(answer, RPCTypes::AppendEntries, within)?;
                return self.check_conflict(response, rpc.prev_log_id, acknowledged).await;
            }
        }
    }

    /// Asks whether the follower has the last entry of each earlier term in `rpc`. A new leader searches for the end of
    /// the follower's log by sending entries, and would fill a narrow link with a large one that is there already.
    async fn probe_earlier_terms<C>(&self, rpc: &AppendEntriesRequest<C>, within: Duration)
    where
        C: RaftTypeConfig<NodeId = u64>,
    {
        let ids: Vec<LogId<u64>> = rpc.entries.iter().map(|entry| *entry.get_log_id()).collect();
        let ends = ids.chunk_by(|one, next| one.leader_id == next.leader_id).filter_map(<[_]>::last);
        let probes = ends.filter(|id| id.leader_id != rpc.vote.leader_id).map(|id| {
            let probe = AppendEntriesRequest::<C> { prev_log_id: Some(*id), entries: Vec::new(), ..*rpc };
            self.send_heartbeat(probe, within)
        });
        // A success is recorded as an acknowledgement. After anything else, the entries are sent.
        futures::future::join_all(probes).await;
    }

    /// Waits until a large append to the follower is in progress, and then reports how many of `ids` it has so far.
    async fn send_heartbeat_during_transfer<C>(
        &self,
        mut heartbeat: AppendEntriesRequest<C>,
        ids: &[LogId<u64>],
        within: Duration,
    ) -> AppendOutcome<C::Node>
    where
        C: RaftTypeConfig<NodeId = u64>,
    {
        self.wait_for(|progress| progress.sending.is_some_and(is_bulk)).await;
        let acknowledged = self.connections.acknowledged(heartbeat.vote);
        let matched =
            ids.iter().rfind(|id| Some(id.index) <= acknowledged).copied().or(heartbeat.prev_log_id);
        heartbeat.prev_log_id = matched;
        let (response, ()) =
            tokio::join!(self.send_heartbeat(heartbeat, within), sleep(within / PAUSE_DIVISOR));
        match response? {
            // A leader whose entries do not get through must lose its quorum, although its heartbeats do.
            AppendEntriesResponse::Success if matched.is_none() || self.connections.has_failed_transfer() => {
                Err(self.rpc_error(&PeerCallError::Timeout, RPCTypes::AppendEntries, within))
            }
            AppendEntriesResponse::Success => Ok(AppendEntriesResponse::PartialSuccess(matched)),
            refusal => Ok(refusal),
        }
    }

    /// Sends an append without entries.
    async fn send_heartbeat<C>(
        &self,
        rpc: AppendEntriesRequest<C>,
        within: Duration,
    ) -> AppendOutcome<C::Node>
    where
        C: RaftTypeConfig<NodeId = u64>,
    {
        let (acknowledged, sent) = (self.connections.acknowledged(rpc.vote), Instant::now());
        let payload = encode_json(&rpc).map_err(|failure| Unreachable::new(&failure))?;
        let answer = self.connections.append.call(RpcKind::Append, payload, within).await;
        let response = self.decode_answer(answer, RPCTypes::AppendEntries, within)?;
        let matched = rpc.prev_log_id.filter(|_| response == AppendEntriesResponse::Success);
        self.connections.record_acknowledged(rpc.vote, matched.map(|id| id.index));
        self.connections.progress.send_modify(|progress| progress.record_result(rpc.vote, matched, sent));
        self.sender.send_early(&self.connections);
        self.check_conflict(response, rpc.prev_log_id, acknowledged).await
    }

    /// Has no limit of its own, because every append in progress has one, and so has openraft's call.
    async fn wait_for(&self, holds: impl FnMut(&FollowerProgress) -> bool) {
        // The sender lives as long as the connections.
        drop(self.connections.progress.subscribe().wait_for(holds).await);
    }

    /// Refuses a follower that lacks the entry `before`, although it has acknowledged it. `acknowledged` must be from
    /// before the request was sent, because a later request over another connection can overtake the response.
    async fn check_conflict<N: Node>(
        &self,
        response: AppendEntriesResponse<u64>,
        before: Option<LogId<u64>>,
        acknowledged: Option<u64>,
    ) -> AppendOutcome<N> {
        match (&response, before, acknowledged) {
            (AppendEntriesResponse::Conflict, Some(before), Some(acknowledged))
                if before.index <= acknowledged =>
            {
                Err(self.refuse_stale_disk(acknowledged).await)
            }
            _ => Ok(response),
        }
    }

    /// Tells the peer that its disk is an older copy, and returns the error for openraft.
    async fn refuse_stale_disk<N: Node>(&self, acknowledged: u64) -> RPCError<u64, N, RaftError<u64>> {
        let (name, raft_id) = (self.connections.append.name().to_owned(), self.target);
        if self.stale_disks.recently(raft_id).is_none() {
            tracing::error!(
                peer = name,
                raft_id,
                acknowledged,
                "a member lacks entries that it acknowledged"
            );
        }
        self.stale_disks.record(raft_id, acknowledged);
        let refusal = PeerRefusal::Reverted { name, raft_id, acknowledged };
        // A follower makes no requests that could be refused, so the leader tells it. Repeated with each
        // append that it answers like this.
        let told =
            self.connections.vote.call_json::<_, ()>(RpcKind::TurnDown, &refusal, TURN_DOWN_TIMEOUT).await;
        if let Err(error) = told {
            tracing::debug!(raft_id, %error, "the member could not be told that its disk is stale");
        }
        RPCError::Unreachable(Unreachable::new(&refusal))
    }
}

#[cfg(test)]
mod tests;
