//! Asks before an election whether this node could win it (PreVote, Ongaro's dissertation, section 9.6).
//!
//! A candidate raises the term, and a leader that sees a higher term steps down. So a node that only missed
//! heartbeats, because it was cut off, stopped or short of processor time, would end a working leadership. It
//! therefore asks first, which changes nothing, and starts an election only if a majority has not heard from
//! a leader either. openraft 0.9 has no PreVote.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use futures::stream::FuturesUnordered;
use futures::{FutureExt as _, StreamExt as _};
use openraft::ServerState;
use serde::{Deserialize, Serialize};

use super::election::{last_heard, process_has_ended};
use crate::network::{Dialer, PeerCallError, PeerClient, RpcFailure, RpcKind};
use crate::raft_instance::RaftInstance;
use crate::settings::RaftTimers;
use crate::status;
use crate::types::{LogId, Raft};

/// Asks whether the peer would vote for a candidate with this log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PreVote {
    /// The candidate's last entry.
    pub(crate) last_log_id: Option<LogId>,
}

/// The answer. It does not bind the peer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PreVoteAnswer {
    /// Whether the peer has no leader either and the candidate's log is as good as its own.
    pub(crate) granted: bool,
}

/// Asks the other voters for their PreVotes.
pub(crate) struct PreVoteClient {
    raft: Raft,
    dialer: Arc<Dialer>,
    timers: RaftTimers,
    /// Kept for the next election; a connection without traffic closes by itself.
    clients: HashMap<(String, u64), PeerClient>,
}

impl PreVoteClient {
    pub(crate) fn new(raft: Raft, dialer: Arc<Dialer>, timers: RaftTimers) -> Self {
        Self { raft, dialer, timers, clients: HashMap::new() }
    }

    /// Whether a majority, including this node, would vote for it.
    pub(crate) async fn could_win(&mut self) -> bool {
        self.ask_majority(|_, answer| answer.granted).await
    }

    /// Whether a majority, including this node, responds at all. The voters `without` do not count.
    pub(crate) async fn reaches_majority(&mut self, without: &BTreeSet<u64>) -> bool {
        self.ask_majority(|id, _| !without.contains(&id)).await
    }

    async fn ask_majority(&mut self, counts: impl Fn(u64, &PreVoteAnswer) -> bool) -> bool {
        let counts = &counts;
        let last_log_id = self.raft.data_metrics().borrow().last_log;
        let (configs, own, others) = self.voters();
        let question = PreVote { last_log_id };
        for (name, id) in &others {
            let key = (name.clone(), *id);
            self.clients.entry(key).or_insert_with(|| self.dialer.member_client(name, *id));
        }
        let peers = others.iter().filter_map(|peer| Some((peer.1, self.clients.get(peer)?)));
        let mut answers: FuturesUnordered<_> = peers
            .map(|(id, peer)| {
                self.ask(peer, &question)
                    .map(move |answer| (id, answer.is_some_and(|answer| counts(id, &answer))))
            })
            .collect();
        let mut granted = BTreeSet::from([own]);
        while !wins(&configs, &granted) {
            match answers.next().await {
                Some((id, true)) => {
                    granted.insert(id);
                }
                Some((_, false)) => {}
                None => return false,
            }
        }
        true
    }

    /// The voters of each configuration, this node's Raft id, and the others' names and ids.
    fn voters(&self) -> (Vec<BTreeSet<u64>>, u64, Vec<(String, u64)>) {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow();
        let membership = metrics.membership_config.membership();
        let others = membership
            .voter_ids()
            .filter(|id| *id != metrics.id)
            .filter_map(|id| membership.get_node(&id).map(|node| (node.name.clone(), id)))
            .collect();
        (membership.get_joint_config().clone(), metrics.id, others)
    }

    /// A response counts only if it is as quick as a leader needs it. Otherwise a node with slow links would keep
    /// starting elections that it cannot use, and each would delay those of the others.
    async fn ask(&self, peer: &PeerClient, question: &PreVote) -> Option<PreVoteAnswer> {
        let within = self.timers.leader_silence();
        match peer.call_json::<_, PreVoteAnswer>(RpcKind::PreVote, question, within).await {
            Ok(answer) => Some(answer),
            // A release without PreVote counts as willing.
            Err(PeerCallError::Remote(RpcFailure::UnknownKind { .. })) => {
                Some(PreVoteAnswer { granted: true })
            }
            Err(error) => {
                tracing::debug!(peer = peer.name(), %error, "no answer to the question before an election");
                None
            }
        }
    }
}

/// Whether these voters are a majority of every configuration: during a change of the members there are two.
fn wins(configs: &[BTreeSet<u64>], granted: &BTreeSet<u64>) -> bool {
    configs.iter().all(|voters| voters.intersection(granted).count() > voters.len() / 2)
}

/// Answers a PreVote. This node would vote for the peer if it does not lead a quorum itself, has not heard
/// from a leader or candidate for the election minimum, and has no newer entries. Half the election minimum
/// is enough if that leader's process has ended, or if it is the peer itself.
pub(crate) async fn answer(
    running: &RaftInstance,
    peer: &str,
    question: &PreVote,
    timers: RaftTimers,
    dialer: &Dialer,
) -> Result<PreVoteAnswer, RpcFailure> {
    let raft = &running.raft;
    let last_sign = Arc::clone(&running.last_heartbeat);
    // The core may be waiting for its disk. Everything else is read when it answers.
    let asked = raft.with_raft_state(move |state| {
        let leading = state.server_state == ServerState::Leader;
        let heard = state.vote_last_modified().max(last_sign.at());
        let silence = heard.map_or(Duration::MAX, |at| at.elapsed());
        if leading { (Duration::MAX, None) } else { (silence, last_heard(state.vote_ref())) }
    });
    let (silence, last) =
        asked.await.map_err(|error| RpcFailure::Unavailable { detail: error.to_string() })?;
    let willing = if silence >= timers.election_min {
        true
    } else if silence >= timers.lease() {
        match last {
            // The last leader or candidate was the peer, or this node.
            Some(last) if status::name_of(&raft.metrics().borrow(), last.id).as_deref() == Some(peer) => true,
            Some(last) if last.id == raft.metrics().borrow().id => true,
            Some(last) => process_has_ended(raft, dialer, last.id, timers).await,
            None => true,
        }
    } else {
        false
    };
    let leads =
        status::leads_quorum(&raft.metrics().borrow(), running.core_watch.age(), timers.leader_silence());
    let as_new = raft.data_metrics().borrow().last_log <= question.last_log_id;
    Ok(PreVoteAnswer { granted: willing && as_new && !leads })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Member 3 lost its disk and is being replaced by 4. Neither answers.
    #[test]
    fn a_majority_of_each_configuration_is_enough_while_members_change() {
        let joint = [BTreeSet::from([1, 2, 3]), BTreeSet::from([1, 2, 4])];
        assert!(wins(&joint, &[1, 2].into()));
        assert!(!wins(&joint, &[1, 4].into()), "one of three");
        assert!(wins(&joint[..1], &[1, 3].into()));
        assert!(!wins(&joint[..1], &[1].into()));
    }
}
