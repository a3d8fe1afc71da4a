//! Answers requests of peers: Raft's messages, and those of nodes that form or join a cluster.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use tokio::time::{sleep, timeout};

use crate::consensus::handover::{self, TimeoutNow};
use crate::consensus::linearizable_reads;
use crate::consensus::prevote::{self, PreVote};
use crate::consensus::process_heartbeat::{ProcessHeartbeat, ProcessHeartbeatAnswer};
use crate::lifecycle::messages::{FormationProbe, JoinRequest, PromiseAnswer, PromiseRequest};
use crate::membership;
use crate::network::raft_network::dispatch;
use crate::network::{Hello, PeerHandler, PeerRefusal, RpcFailure, RpcKind, decode_json, encode_json};
use crate::node::AppliedIndex;
use crate::node_shared::NodeShared;
use crate::state_check::{self, StateQuestion};
use crate::status;
use crate::unknown_format;

/// How long an answered promise waits for Raft to start. Well below the time limit of the caller.
const START_TIMEOUT: Duration = Duration::from_millis(500);
/// How often to check whether it has.
const START_CHECK_INTERVAL: Duration = Duration::from_millis(5);

/// Answers peers on behalf of a node.
pub(crate) struct PeerRequests(pub(crate) Arc<NodeShared>);

impl PeerHandler for PeerRequests {
    fn admit(&self, peer: &Hello) -> Result<(), PeerRefusal> {
        self.still_admitted(peer)
    }

    fn still_admitted(&self, peer: &Hello) -> Result<(), PeerRefusal> {
        // First the disk: a removed node that is no longer listed must learn that it may not serve its old state.
        if let Some(raft_id) = peer.raft_id {
            if let Some(acknowledged) = self.0.stale_disks.recently(raft_id) {
                return Err(PeerRefusal::Reverted { name: peer.from.clone(), raft_id, acknowledged });
            }
            if let Some(refusal) = membership::replaced_disk(&self.0.views, &peer.from, raft_id) {
                return Err(refusal);
            }
        }
        if !self.0.settings.is_peer(&peer.from) {
            return Err(PeerRefusal::NotMember { name: peer.from.clone() });
        }
        Ok(())
    }

    fn call<'a>(
        &'a self,
        peer: &'a Hello,
        kind: RpcKind,
        payload: Bytes,
    ) -> BoxFuture<'a, Result<Bytes, RpcFailure>> {
        Box::pin(async move {
            // A process heartbeat shows only that the process runs, not that its node works.
            if kind != RpcKind::Alive {
                self.0.contacts.heard(&peer.from);
            }
            if matches!(kind, RpcKind::Append | RpcKind::InstallSnapshot) {
                self.0.appends.heard(&peer.from);
            }
            match kind {
                RpcKind::Append | RpcKind::Vote | RpcKind::InstallSnapshot => {
                    let running = self.0.running.load_full().ok_or_else(not_running)?;
                    let answer = dispatch(&running.raft, kind, payload.clone(), |vote, ids| {
                        state_check::check_leader_log(&self.0, &peer.from, vote, ids)
                    })
                    .await;
                    if matches!((kind, &answer), (RpcKind::Append, Err(RpcFailure::BadRequest { .. })))
                        && let Some(unknown) = unknown_format::unknown_entry(&payload)
                    {
                        self.0.fail(format!("{} sends what this node cannot follow: {unknown}", peer.from));
                    }
                    answer
                }
                RpcKind::Probe => {
                    let _asked: FormationProbe = decode_json(&payload)?;
                    encode_json(&self.0.probe())
                }
                RpcKind::Promise => {
                    let request: PromiseRequest = decode_json(&payload)?;
                    encode_json(&self.promise(peer, request).await)
                }
                RpcKind::PreVote => {
                    let running = self.0.running.load_full().ok_or_else(not_running)?;
                    let question: PreVote = decode_json(&payload)?;
                    let answer = prevote::answer(
                        &running,
                        &peer.from,
                        &question,
                        self.0.settings.timers,
                        &self.0.dialer,
                    )
                    .await?;
                    encode_json(&answer)
                }
                RpcKind::Alive => {
                    let running = self.0.running.load_full().ok_or_else(not_running)?;
                    let sign: ProcessHeartbeat = decode_json(&payload)?;
                    running.last_heartbeat.record(&running.raft.metrics().borrow(), &peer.from, &sign);
                    encode_json(&ProcessHeartbeatAnswer { now: Some(self.0.settings.now.now()) })
                }
                RpcKind::Join => {
                    let request: JoinRequest = decode_json(&payload)?;
                    encode_json(&membership::answer_join(&self.0, peer, request).await)
                }
                RpcKind::Stand => {
                    let running = self.0.running.load_full().ok_or_else(not_running)?;
                    let call: TimeoutNow = decode_json(&payload)?;
                    encode_json(&handover::start_election_now(&running, &peer.from, &call).await)
                }
                RpcKind::Forward => match self.0.forward_handler.get() {
                    Some(handler) => handler.answer(&peer.from, payload).await,
                    None => Err(not_running()),
                },
                RpcKind::ReadIndex => {
                    let running = self.0.running.load_full().ok_or_else(not_running)?;
                    encode_json(&linearizable_reads::answer(&self.0, &running).await)
                }
                RpcKind::TurnDown => {
                    let running = self.0.running.load_full().ok_or_else(not_running)?;
                    let refusal: PeerRefusal = decode_json(&payload)?;
                    let leader = status::leader_name(&running.raft.metrics().borrow());
                    if leader.as_deref() == Some(peer.from.as_str()) {
                        self.0.local.record_refusal(&refusal);
                    }
                    encode_json(&())
                }
                RpcKind::CompareState => {
                    let running = self.0.running.load_full().ok_or_else(not_running)?;
                    let question: StateQuestion = decode_json(&payload)?;
                    encode_json(&state_check::answer(&self.0, &running, question).await?)
                }
                RpcKind::AppliedIndex => {
                    let running = self.0.running.load_full().ok_or_else(not_running)?;
                    encode_json(&AppliedIndex { index: running.view().applied_index() })
                }
            }
        })
    }
}

fn not_running() -> RpcFailure {
    RpcFailure::Unavailable { detail: "this node has not joined a cluster yet".to_owned() }
}

impl PeerRequests {
    async fn promise(&self, peer: &Hello, request: PromiseRequest) -> PromiseAnswer {
        let refused = |reason: String| PromiseAnswer::Refused { reason };
        if request.formed_by != peer.from {
            return refused(format!("{} asks on behalf of {}", peer.from, request.formed_by));
        }
        if let Some(difference) = crate::lifecycle::formation_rule::differs(&self.0.probe(), &request.probe) {
            return refused(difference);
        }
        let names: Vec<String> = request.members.keys().cloned().collect();
        if names != self.0.settings.voters() {
            return refused("the founders are not the voters of CLUSTER_NODES".to_owned());
        }
        match self.0.promise(request).await {
            Ok(()) => {
                self.wait_for_raft().await;
                PromiseAnswer::Promised
            }
            Err(reason) => refused(reason),
        }
    }

    /// Waits a moment for Raft to start. The node that forms the cluster starts an election as soon as it has
    /// all promises, and would lose it.
    async fn wait_for_raft(&self) {
        let running = async {
            while self.0.running.load().is_none() {
                sleep(START_CHECK_INTERVAL).await;
            }
        };
        let _in_time = timeout(START_TIMEOUT, running).await;
    }
}
