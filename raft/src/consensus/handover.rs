//! A planned change of the leader (leadership transfer, Ongaro's dissertation, section 3.10). The leader
//! finishes the entry in progress, waits until the successor has the whole log, and tells it to start an
//! election.
//!
//! A voter refuses to vote for others while it hears from a leader (its lease). An unplanned election waits
//! until the leases are over. Here the leader itself releases its voters: it sends them an append under the
//! vote that the successor is about to ask for. openraft saves that vote, as any higher one, before it
//! answers, and stops following the old leader; the append itself matches no log and is refused.
//!
//! This elects nobody: it only gives up a lease, and by the leader that the lease protects. The successor
//! still asks each voter, and each compares the logs. If the successor dies in between, the others elect a
//! leader as after a failure.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use openraft::Vote;
use openraft::raft::AppendEntriesRequest;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, timeout};

use crate::network::{PeerCallError, RpcFailure, RpcKind, encode_json};
use crate::node::Node;
use crate::node_shared::NodeShared;
use crate::propose::ProposeError;
use crate::raft_instance::RaftInstance;
use crate::status;
use crate::types::{LogId, Metrics, TypeConfig};

/// Time limit for the entry in progress, and for the successor to receive the rest of the log.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(1);
/// Time limit for releasing a voter.
const RELEASE_TIMEOUT: Duration = Duration::from_millis(200);
/// Time limit for the successor's answer.
const ANSWER_TIMEOUT: Duration = Duration::from_millis(500);

/// An index that no log reaches.
const NO_ENTRY: u64 = u64::MAX / 2;

/// Tells a follower to start an election now.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct TimeoutNow {
    /// The term of the leader that asks.
    pub(crate) term: u64,
}

/// The follower's answer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "answer", rename_all = "snake_case", deny_unknown_fields)]
pub(crate) enum TimeoutNowAnswer {
    /// It has started an election.
    Stands,
    /// It has not.
    Refused { reason: String },
}

/// A completed change of the leader.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Handover {
    /// Name of the new leader.
    pub leader: String,
    pub term: u64,
    /// How long no node took writes, in milliseconds.
    pub gap_ms: u64,
}

/// Why the leader was not changed, or not as asked.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum HandoverError {
    /// This node does not lead.
    #[error(transparent)]
    NotLeader(#[from] ProposeError),
    /// No node can take over. This node still leads.
    #[error("{0}")]
    NoSuccessor(String),
    /// This node no longer leads, and the successor was not elected in time. The others elect a leader as
    /// after a failure.
    #[error("{0}")]
    NotElected(String),
}

impl Node {
    /// Transfers the leadership to `to`, or to the voter with the most complete log. Succeeds at once if `to`
    /// already leads.
    pub async fn hand_over(&self, to: Option<&str>) -> Result<Handover, HandoverError> {
        let shared = &self.shared;
        let running = shared.running.load_full().ok_or(ProposeError::Unavailable)?;
        shared.check_writable(&running)?;
        if to == Some(shared.settings.name.as_str()) {
            let leader = shared.settings.name.clone();
            return Ok(Handover { leader, term: running.metrics().current_term, gap_ms: 0 });
        }
        let successor =
            choose_successor(shared, &running.metrics(), to).map_err(HandoverError::NoSuccessor)?;
        let no_successor = |why: &str| {
            HandoverError::NoSuccessor(format!(
                "{} cannot take over: {why}; this node still leads",
                successor.name
            ))
        };
        let pause = running.proposals.pause(CATCH_UP_TIMEOUT).await;
        let Some(_pause) = pause else { return Err(no_successor("a write is on its way for too long")) };
        let began = Instant::now();
        if !wait_for_whole_log(&running, successor.id).await {
            return Err(no_successor("it has not received the whole log in time"));
        }
        shared.check_writable(&running)?;
        let term = running.metrics().current_term;
        // From here on the others may vote for the successor, whether or not this node's own step succeeds.
        release_voters(shared, &running, term, &successor).await.map_err(|why| {
            HandoverError::NotElected(format!(
                "{} was not called to stand: {why}; the others elect a leader as after a failure",
                successor.name
            ))
        })?;
        self.elect_successor(&running, term, &successor, began).await
    }

    /// Tells the successor to start an election, and waits until it leads.
    async fn elect_successor(
        &self,
        running: &RaftInstance,
        term: u64,
        successor: &Successor,
        began: Instant,
    ) -> Result<Handover, HandoverError> {
        let shared = &self.shared;
        let name = &successor.name;
        let not_elected = |why: String| {
            HandoverError::NotElected(format!(
                "{name} was not elected: {why}; the others elect a leader as after a failure"
            ))
        };
        let client = shared.dialer.member_client(name, successor.id);
        match client
            .call_json::<_, TimeoutNowAnswer>(RpcKind::Stand, &TimeoutNow { term }, ANSWER_TIMEOUT)
            .await
        {
            Ok(TimeoutNowAnswer::Stands) => {}
            Ok(TimeoutNowAnswer::Refused { reason }) => return Err(not_elected(reason)),
            Err(error) => return Err(not_elected(error.to_string())),
        }
        let mut metrics = running.raft.metrics();
        let elected =
            metrics.wait_for(|metrics| metrics.current_term > term && metrics.current_leader.is_some());
        let elected = match timeout(shared.settings.timers.election_max, elected).await {
            Ok(Ok(metrics)) => status::leader_name(&metrics).map(|leader| (leader, metrics.current_term)),
            Ok(Err(_)) | Err(_) => None,
        };
        let Some((leader, term)) = elected else {
            return Err(not_elected("no leader was heard of in time".to_owned()));
        };
        let gap_ms = u64::try_from(began.elapsed().as_millis()).unwrap_or(u64::MAX);
        tracing::info!(leader, term, gap_ms, "the leadership was handed over");
        Ok(Handover { leader, term, gap_ms })
    }
}

/// The next leader.
struct Successor {
    name: String,
    id: u64,
}

/// The requested voter, or the one with the most complete log of those that were heard from recently.
fn choose_successor(shared: &NodeShared, metrics: &Metrics, to: Option<&str>) -> Result<Successor, String> {
    let membership = metrics.membership_config.membership();
    let voters: BTreeSet<u64> = membership.voter_ids().collect();
    let others = membership
        .nodes()
        .filter(|(id, _)| voters.contains(id) && **id != metrics.id)
        .map(|(id, node)| (node.name.as_str(), *id));
    let matched = |id: u64| metrics.replication.as_ref().and_then(|all| all.get(&id).copied().flatten());
    let there = |name: &str| {
        shared.contacts.age(name).is_some_and(|age| age <= shared.settings.timers.leader_silence())
    };
    match to {
        Some(to) => {
            let (name, id) = others
                .into_iter()
                .find(|(name, _)| *name == to)
                .ok_or_else(|| format!("{to} is no other voter of this cluster"))?;
            if !there(name) {
                return Err(format!("{name} was not heard from lately"));
            }
            Ok(Successor { name: name.to_owned(), id })
        }
        None => others
            .filter(|(name, _)| there(name))
            .max_by_key(|(_, id)| matched(*id))
            .map(|(name, id)| Successor { name: name.to_owned(), id })
            .ok_or_else(|| "no other voter was heard from lately".to_owned()),
    }
}

/// Waits until this member has every entry of the leader's log.
async fn wait_for_whole_log(running: &RaftInstance, id: u64) -> bool {
    let mut metrics = running.raft.metrics();
    let same = metrics.wait_for(|metrics| {
        let matched = metrics.replication.as_ref().and_then(|all| all.get(&id).copied().flatten());
        matched.map(|id| id.index) == metrics.last_log_index
    });
    timeout(CATCH_UP_TIMEOUT, same).await.is_ok_and(|same| same.is_ok())
}

/// Releases the other voters and this node from their leases, so that they can vote for the successor.
async fn release_voters(
    shared: &Arc<NodeShared>,
    running: &RaftInstance,
    term: u64,
    successor: &Successor,
) -> Result<(), String> {
    let vote = Vote::new(term + 1, successor.id);
    let leave = || AppendEntriesRequest::<TypeConfig> {
        vote,
        prev_log_id: Some(LogId::new(vote.leader_id, NO_ENTRY)),
        entries: Vec::new(),
        leader_commit: None,
    };
    let payload = encode_json(&leave()).map_err(|error: RpcFailure| error.to_string())?;
    let metrics = running.metrics();
    let membership = metrics.membership_config.membership();
    let voters: BTreeSet<u64> = membership.voter_ids().collect();
    let others = membership
        .nodes()
        .filter(|(id, _)| voters.contains(id) && **id != metrics.id && **id != successor.id)
        .map(|(id, node)| shared.dialer.member_client(&node.name, *id));
    let asked = others.map(|peer| {
        let payload = payload.clone();
        async move {
            let answer: Result<_, PeerCallError> = peer.call(RpcKind::Append, payload, RELEASE_TIMEOUT).await;
            if let Err(error) = answer {
                // This node and the successor may be a majority without it.
                tracing::info!(peer = peer.name(), %error, "a voter was not released from its lease");
            }
        }
    });
    let own = async {
        let left = running.raft.append_entries(leave());
        match timeout(ANSWER_TIMEOUT, left).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(error)) => Err(error.to_string()),
            Err(_elapsed) => Err(format!("the disk took more than {ANSWER_TIMEOUT:?}")),
        }
    };
    futures::future::join(own, futures::future::join_all(asked)).await.0
}

/// Starts an election at the request of the leader that this node follows.
pub(crate) async fn start_election_now(
    running: &RaftInstance,
    from: &str,
    call: &TimeoutNow,
) -> TimeoutNowAnswer {
    let refused = |reason: String| TimeoutNowAnswer::Refused { reason };
    let metrics = running.metrics();
    if metrics.current_term != call.term || status::leader_name(&metrics).as_deref() != Some(from) {
        return refused(format!("it does not follow {from} in term {}", call.term));
    }
    tracing::info!(from, term = call.term, "the leader hands over to this node; starting an election");
    match running.raft.trigger().elect().await {
        Ok(()) => TimeoutNowAnswer::Stands,
        Err(error) => refused(error.to_string()),
    }
}
