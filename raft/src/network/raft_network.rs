//! openraft's network traits over [`PeerClient`], and the decoding of its messages.
//!
//! The only module here that uses openraft. Append, Vote and InstallSnapshot are openraft's own messages in
//! JSON, except that a snapshot chunk follows its JSON head as raw bytes (JSON would write every byte as a
//! number). Answers are `Result<Response, RaftError>` in JSON.

use std::collections::HashMap;
use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Buf as _, BufMut as _, Bytes, BytesMut};
use openraft::error::{
    Fatal, InstallSnapshotError, NetworkError, RPCError, RaftError, RemoteError, ReplicationClosed,
    StreamingError, Timeout, Unreachable,
};
use openraft::network::snapshot_transport::{Chunked, SnapshotTransport as _};
use openraft::network::{Backoff, RPCOption, RPCTypes, RaftNetwork, RaftNetworkFactory};
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, InstallSnapshotRequest, InstallSnapshotResponse,
    SnapshotResponse, VoteRequest, VoteResponse,
};
use openraft::{LogId, Node, Raft, RaftLogId as _, RaftTypeConfig, Snapshot, SnapshotMeta, Vote};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::time::{sleep, timeout};

use super::backoff::BackoffPolicy;
use super::client::{PeerCallError, PeerClient};
use super::contacts::Contacts;
use super::dial::Dialer;
use super::hedged_calls::HedgedClient;
use super::replication_gate::{NoQuorum, ReplicationGate};
use super::rpc::{RpcFailure, RpcKind, decode_json, encode_json};
use super::stale_disks::StaleDisks;

mod early_append;
mod entry_sender;
mod peer_connections;
mod replication;

pub use entry_sender::EntrySender;
use peer_connections::PeerConnections;
pub use replication::FRESHNESS_DIVISOR;

/// Longest wait for a peer that needs a snapshot. openraft then reads the snapshot again, and the wait starts anew.
const RETURN_TIMEOUT: Duration = Duration::from_secs(60 * 60);

/// A member of the cluster with a node name (`NODE_ID`).
pub trait PeerNamed {
    /// The name to dial, which its certificate must carry.
    fn peer_name(&self) -> &str;
}

/// Creates openraft's clients. openraft asks for new ones at every election and every read index; all clients
/// of one peer share their connections.
#[derive(Debug)]
pub struct PeerNetwork {
    own_id: u64,
    dialer: Arc<Dialer>,
    contacts: Arc<Contacts>,
    stale_disks: Arc<StaleDisks>,
    sender: Arc<EntrySender>,
    gate: Arc<ReplicationGate>,
    connections: HashMap<(String, u64), Arc<PeerConnections>>,
}

impl PeerNetwork {
    /// The network of the member with the Raft id `own_id`. Does not connect. Records in `contacts` which
    /// peers answer, and in `stale_disks` which ones lost entries that they acknowledged.
    pub fn new(
        own_id: u64,
        dialer: Arc<Dialer>,
        contacts: Arc<Contacts>,
        stale_disks: Arc<StaleDisks>,
    ) -> Self {
        let sender = Arc::new(EntrySender::new(Arc::clone(&dialer), Arc::clone(&contacts)));
        Self {
            own_id,
            dialer,
            contacts,
            stale_disks,
            sender,
            gate: Arc::default(),
            connections: HashMap::new(),
        }
    }

    /// The gate through which this node sends its appends and snapshots.
    pub(crate) fn gate(&self) -> Arc<ReplicationGate> {
        Arc::clone(&self.gate)
    }

    /// The listener for entries that this node appends before they are on its disk.
    pub fn entry_sender(&self) -> Arc<EntrySender> {
        Arc::clone(&self.sender)
    }
}

impl<C> RaftNetworkFactory<C> for PeerNetwork
where
    C: RaftTypeConfig<NodeId = u64>,
    C::Node: PeerNamed,
{
    type Network = PeerLink;

    async fn new_client(&mut self, target: u64, node: &C::Node) -> PeerLink {
        let name = node.peer_name();
        let dialer = &self.dialer;
        let connections = self.connections.entry((name.to_owned(), target)).or_insert_with(|| {
            let append =
                HedgedClient::new([dialer.member_client(name, target), dialer.member_client(name, target)]);
            let connections = Arc::new(PeerConnections::new(
                append,
                dialer.member_client(name, target),
                dialer.member_client(name, target),
            ));
            self.sender.add(&connections);
            connections
        });
        PeerLink {
            own_id: self.own_id,
            target,
            contacts: Arc::clone(&self.contacts),
            stale_disks: Arc::clone(&self.stale_disks),
            sender: Arc::clone(&self.sender),
            gate: Arc::clone(&self.gate),
            connections: Arc::clone(connections),
            backoff: dialer.limits().backoff,
        }
    }
}

/// openraft's client of one peer.
#[derive(Debug)]
pub struct PeerLink {
    own_id: u64,
    target: u64,
    contacts: Arc<Contacts>,
    stale_disks: Arc<StaleDisks>,
    sender: Arc<EntrySender>,
    gate: Arc<ReplicationGate>,
    connections: Arc<PeerConnections>,
    backoff: BackoffPolicy,
}

impl PeerLink {
    async fn call<N, Res, E>(
        &self,
        (client, kind, action): (&PeerClient, RpcKind, RPCTypes),
        payload: Result<Bytes, RpcFailure>,
        option: &RPCOption,
    ) -> Result<Res, RPCError<u64, N, RaftError<u64, E>>>
    where
        N: Node,
        Res: DeserializeOwned,
        E: Error + DeserializeOwned,
    {
        let within = option.hard_ttl();
        let answer = match payload {
            Ok(payload) => client.call(kind, payload, within).await,
            Err(failure) => Err(PeerCallError::Remote(failure)),
        };
        self.decode_answer(answer, action, within)
    }

    /// Translates the peer's answer, or its silence `within` the time limit, for openraft.
    fn decode_answer<N, Res, E>(
        &self,
        answer: Result<Bytes, PeerCallError>,
        action: RPCTypes,
        within: Duration,
    ) -> Result<Res, RPCError<u64, N, RaftError<u64, E>>>
    where
        N: Node,
        Res: DeserializeOwned,
        E: Error + DeserializeOwned,
    {
        let (peer, failures) = (self.connections.append.name(), &self.connections.failures);
        if let Err(error) = &answer {
            let reason = error.to_string();
            if failures.note(&reason) {
                tracing::warn!(peer, reason, "a peer is unavailable");
            }
        } else {
            self.contacts.heard(peer);
            if failures.clear() {
                tracing::info!(peer, "a peer is available again");
            }
        }
        let decoded = answer.and_then(|answer| {
            serde_json::from_slice::<Result<Res, RaftError<u64, E>>>(&answer)
                .map_err(|error| PeerCallError::BadAnswer(error.to_string()))
        });
        match decoded {
            Ok(Ok(response)) => Ok(response),
            Ok(Err(raft)) => Err(RPCError::RemoteError(RemoteError::new(self.target, raft))),
            Err(error) => Err(self.rpc_error(&error, action, within)),
        }
    }

    /// Waits until the peer accepts a connection, at most [`RETURN_TIMEOUT`]. `within` limits each attempt.
    async fn wait_for_connection(&self, within: Duration) {
        let connected = async {
            for pause in self.pauses() {
                sleep(pause).await;
                if self.connections.bulk.hello(within).await.is_ok() {
                    return;
                }
            }
        };
        // With jitter, so that the reads for several stopped peers do not follow each other.
        let limit = BackoffPolicy { first: RETURN_TIMEOUT, max: RETURN_TIMEOUT }.delay(1, &self.seed());
        if timeout(limit, connected).await.is_err() {
            tracing::debug!(raft_id = self.target, "a member that needs a snapshot is still unavailable");
        }
    }

    /// The pauses between attempts to reach the peer.
    fn pauses(&self) -> Backoff {
        let (policy, seed) = (self.backoff, self.seed());
        Backoff::new((1..=u32::MAX).map(move |failures| policy.delay(failures, &seed)))
    }

    fn seed(&self) -> String {
        format!("{}>{}", self.own_id, self.target)
    }

    /// Chooses openraft's reaction: it pauses after `Unreachable`, and retries after `Timeout` and `Network`.
    fn rpc_error<N, E>(
        &self,
        error: &PeerCallError,
        action: RPCTypes,
        timeout: Duration,
    ) -> RPCError<u64, N, RaftError<u64, E>>
    where
        N: Node,
        E: Error,
    {
        match error {
            PeerCallError::Timeout => {
                RPCError::Timeout(Timeout { action, id: self.own_id, target: self.target, timeout })
            }
            PeerCallError::Disconnected { .. } => RPCError::Network(NetworkError::new(error)),
            PeerCallError::Unreachable { .. }
            | PeerCallError::Refused(_)
            | PeerCallError::Remote(_)
            | PeerCallError::TooLarge { .. }
            | PeerCallError::BadAnswer(_) => RPCError::Unreachable(Unreachable::new(error)),
        }
    }
}

impl<C> RaftNetwork<C> for PeerLink
where
    C: RaftTypeConfig<NodeId = u64>,
    C::Node: PeerNamed,
{
    async fn append_entries(
        &mut self,
        rpc: AppendEntriesRequest<C>,
        option: RPCOption,
    ) -> Result<AppendEntriesResponse<u64>, RPCError<u64, C::Node, RaftError<u64>>> {
        if self.gate.is_closed(rpc.vote) {
            return Err(RPCError::Unreachable(Unreachable::new(&NoQuorum)));
        }
        self.append(rpc, option.hard_ttl()).await
    }

    async fn install_snapshot(
        &mut self,
        rpc: InstallSnapshotRequest<C>,
        option: RPCOption,
    ) -> Result<InstallSnapshotResponse<u64>, RPCError<u64, C::Node, RaftError<u64, InstallSnapshotError>>>
    {
        // Waits instead of failing, because openraft would read the whole snapshot again and again.
        self.gate.wait_until_open(rpc.vote).await;
        let payload = encode_chunk(rpc);
        let call = (&self.connections.bulk, RpcKind::InstallSnapshot, RPCTypes::InstallSnapshot);
        self.call(call, payload, &option).await
    }

    /// After each failure openraft reads and checks the whole snapshot again, and applies no entry meanwhile. So the
    /// failure for a stopped peer is reported only when that peer is back.
    async fn full_snapshot(
        &mut self,
        vote: Vote<u64>,
        snapshot: Snapshot<C>,
        cancel: impl Future<Output = ReplicationClosed> + Send + 'static,
        option: RPCOption,
    ) -> Result<SnapshotResponse<u64>, StreamingError<C, Fatal<u64>>> {
        let Err(error) = self.connections.bulk.hello(option.hard_ttl()).await else {
            return Chunked::send_snapshot(self, vote, snapshot, cancel, option).await;
        };
        // It is as large as the state, and may be out of date when the peer returns.
        drop(snapshot);
        tokio::select! {
            closed = cancel => Err(closed.into()),
            () = self.wait_for_connection(option.hard_ttl()) => Err(Unreachable::new(&error).into()),
        }
    }

    async fn vote(
        &mut self,
        rpc: VoteRequest<u64>,
        option: RPCOption,
    ) -> Result<VoteResponse<u64>, RPCError<u64, C::Node, RaftError<u64>>> {
        let payload = encode_json(&rpc);
        let call = (&self.connections.vote, RpcKind::Vote, RPCTypes::Vote);
        self.call(call, payload, &option).await
    }

    fn backoff(&self) -> Backoff {
        self.pauses()
    }
}

/// How many of `entries` to send instead, if their encoding of `size` bytes exceeds a frame and there is more
/// than one.
fn fewer_entries(size: usize, entries: usize) -> Option<u64> {
    let limit = super::frame::MAX_FRAME - super::frame::HEAD;
    if size <= limit || entries < 2 {
        return None;
    }
    let share = entries / (size / limit + 2);
    Some(u64::try_from(share.max(1)).unwrap_or(1))
}

/// A snapshot chunk without its bytes.
#[derive(Serialize, Deserialize)]
#[serde(bound = "")]
struct ChunkHead<C: RaftTypeConfig<NodeId = u64>> {
    vote: Vote<u64>,
    meta: SnapshotMeta<u64, C::Node>,
    offset: u64,
    done: bool,
}

/// Body of InstallSnapshot: u32 length of the JSON head, the head, the bytes of the chunk.
fn encode_chunk<C>(request: InstallSnapshotRequest<C>) -> Result<Bytes, RpcFailure>
where
    C: RaftTypeConfig<NodeId = u64>,
{
    let InstallSnapshotRequest { vote, meta, offset, data, done } = request;
    let head = encode_json(&ChunkHead::<C> { vote, meta, offset, done })?;
    let length = u32::try_from(head.len())
        .map_err(|_| RpcFailure::Internal { detail: "snapshot head of 4 GiB".to_owned() })?;
    let mut body = BytesMut::with_capacity(4 + head.len() + data.len());
    body.put_u32(length);
    body.put(head);
    body.put_slice(&data);
    Ok(body.freeze())
}

fn decode_chunk<C>(mut body: Bytes) -> Result<InstallSnapshotRequest<C>, RpcFailure>
where
    C: RaftTypeConfig<NodeId = u64>,
{
    let short = || RpcFailure::BadRequest { detail: "snapshot chunk shorter than its head".to_owned() };
    let length = body.try_get_u32().map_err(|_| short())?;
    let length = usize::try_from(length).map_err(|_| short())?;
    if length > body.len() {
        return Err(short());
    }
    let head: ChunkHead<C> = decode_json(&body.split_to(length))?;
    let ChunkHead { vote, meta, offset, done } = head;
    Ok(InstallSnapshotRequest { vote, meta, offset, data: body.into(), done })
}

/// Carries out an Append, Vote or InstallSnapshot on `raft`; other kinds fail as unknown. Before Raft sees
/// the request, `check` gets the leader's vote and the log ids that it names, and may refuse it.
pub async fn dispatch<C>(
    raft: &Raft<C>,
    kind: RpcKind,
    payload: Bytes,
    check: impl FnOnce(&Vote<u64>, &mut dyn Iterator<Item = LogId<u64>>) -> Result<(), RpcFailure> + Send,
) -> Result<Bytes, RpcFailure>
where
    C: RaftTypeConfig<NodeId = u64>,
{
    match kind {
        RpcKind::Append => {
            let request: AppendEntriesRequest<C> = decode_json(&payload)?;
            let entries = request.entries.iter().map(|entry| *entry.get_log_id());
            check(&request.vote, &mut request.prev_log_id.into_iter().chain(entries))?;
            encode_json(&raft.append_entries(request).await)
        }
        RpcKind::Vote => encode_json(&raft.vote(decode_json(&payload)?).await),
        RpcKind::InstallSnapshot => {
            let request: InstallSnapshotRequest<C> = decode_chunk(payload)?;
            check(&request.vote, &mut request.meta.last_log_id.into_iter())?;
            encode_json(&raft.install_snapshot(request).await)
        }
        RpcKind::Probe
        | RpcKind::Promise
        | RpcKind::AppliedIndex
        | RpcKind::PreVote
        | RpcKind::Alive
        | RpcKind::Join
        | RpcKind::Stand
        | RpcKind::ReadIndex
        | RpcKind::Forward
        | RpcKind::TurnDown
        | RpcKind::CompareState => Err(RpcFailure::UnknownKind { kind: kind.number() }),
    }
}

#[cfg(test)]
mod message_tests;
#[cfg(test)]
mod tests;
