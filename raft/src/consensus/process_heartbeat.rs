//! Heartbeats of the leader's process that do not pass through Raft's core.
//!
//! openraft's core sends no heartbeat while it waits for its own disk, and a follower's core reads none. A
//! disk that is busy for half a second would therefore cause an election, and the next leader may share that
//! disk. So the leader's process also sends heartbeats of its own.
//!
//! They only delay elections (see [`super::election`], [`super::prevote`]): they acknowledge nothing. A
//! leader sends them for at most [`CREDIT`] while no quorum acknowledges it. So a leader whose disk hangs is
//! replaced seconds later than one that died. [`super::check_quorum`] replaces one whose disk is always slow.

use std::convert::Infallible;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use hellojohn_control::Timestamp;
use openraft::ServerState;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, MissedTickBehavior, interval};
use tokio_util::sync::CancellationToken;

use crate::network::{PeerClient, RpcKind};
use crate::node_shared::NodeShared;
use crate::peer_clocks::ClockReading;
use crate::raft_instance::RaftInstance;
use crate::settings::NodeMode;
use crate::types::Metrics;

/// How long a leader sends process heartbeats after the election minimum has passed without an
/// acknowledgement of a quorum.
pub(crate) const CREDIT: Duration = Duration::from_secs(1);

/// Time limit of a call. Longer than a handshake on a busy machine.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);

/// Says that the process of this leader runs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ProcessHeartbeat {
    pub(crate) leader: u64,
    pub(crate) term: u64,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ProcessHeartbeatAnswer {
    /// The clock of the node that answers. Older releases do not send it.
    #[serde(default)]
    pub(crate) now: Option<Timestamp>,
}

/// When the last process heartbeat of this node's leader came.
#[derive(Debug, Default)]
pub(crate) struct LastProcessHeartbeat(Mutex<Option<Instant>>);

impl LastProcessHeartbeat {
    /// Records a heartbeat of `peer` if it is the leader that this node follows.
    pub(crate) fn record(&self, metrics: &Metrics, peer: &str, heartbeat: &ProcessHeartbeat) {
        let (vote, members) = (metrics.vote, metrics.membership_config.membership());
        let follows = vote.is_committed()
            && (vote.leader_id.term, vote.leader_id.node_id) == (heartbeat.term, heartbeat.leader);
        if follows && members.get_node(&heartbeat.leader).is_some_and(|leader| leader.name == peer) {
            *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(Instant::now());
        }
    }

    /// When the last heartbeat came.
    pub(crate) fn at(&self) -> Option<Instant> {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Sends process heartbeats to all nodes of the list, as it is at the time, until `stop`.
pub(crate) async fn send_process_heartbeats(
    shared: Arc<NodeShared>,
    running: Arc<RaftInstance>,
    stop: CancellationToken,
) {
    let NodeMode::Embedded(embedded) = &shared.settings.mode else { return };
    let mut list = embedded.nodes.changes();
    loop {
        let peers = shared.settings.peers().into_iter().map(|name| shared.dialer.client(&name));
        let mut senders: FuturesUnordered<_> =
            peers.map(|peer| send_to_peer(&shared, &running, peer)).collect();
        tokio::select! {
            () = stop.cancelled() => return,
            Ok(()) = list.changed() => {}
            Some(never) = senders.next() => match never {},
        }
    }
}

/// Sends the peer a process heartbeat with every heartbeat while this node leads. The answers carry the peer's
/// clock.
async fn send_to_peer(shared: &NodeShared, running: &RaftInstance, peer: PeerClient) -> Infallible {
    let timers = shared.settings.timers;
    let metrics = running.raft.metrics();
    let mut beats = interval(timers.heartbeat);
    beats.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        beats.tick().await;
        let heartbeat = {
            let metrics = metrics.borrow();
            next_heartbeat(&metrics, running.core_watch.age(), peer.name(), timers.election_min)
                .filter(|_| !running.gate.is_closed(metrics.vote))
        };
        if let Some(heartbeat) = heartbeat {
            let (asked, began) = (shared.settings.now.now(), Instant::now());
            // Errors are ignored: the next heartbeat follows soon, and an older release does not know this
            // call.
            let answer = peer
                .call_json::<_, Option<ProcessHeartbeatAnswer>>(RpcKind::Alive, &heartbeat, ANSWER_TIMEOUT)
                .await;
            if let Ok(Some(ProcessHeartbeatAnswer { now: Some(shown) })) = answer {
                shared.clocks.record(peer.name(), &ClockReading { asked, shown, took: began.elapsed() });
            }
        }
    }
}

/// The heartbeat for the peer, if it is a member, this node leads, and credit is left. `age` is that of the metrics.
fn next_heartbeat(
    metrics: &Metrics,
    age: Duration,
    peer: &str,
    election_min: Duration,
) -> Option<ProcessHeartbeat> {
    let silence = Duration::from_millis(metrics.millis_since_quorum_ack.unwrap_or(0)).saturating_add(age);
    let is_member = metrics.membership_config.membership().nodes().any(|(_, node)| node.name == peer);
    (metrics.state == ServerState::Leader && is_member && silence < election_min + CREDIT)
        .then_some(ProcessHeartbeat { leader: metrics.id, term: metrics.vote.leader_id.term })
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use openraft::{Membership, StoredMembership, Vote};

    use super::*;
    use crate::types::Member;

    const MIN: Duration = Duration::from_millis(300);
    const BEAT: Duration = Duration::from_millis(50);

    fn leader() -> Metrics {
        let nodes: BTreeMap<u64, Member> =
            (1..=3).map(|id| (id, Member { name: format!("n{id}") })).collect();
        let voters: BTreeSet<u64> = (1..=3).collect();
        let mut metrics = Metrics::new_initial(1);
        metrics.state = ServerState::Leader;
        metrics.vote = Vote::new_committed(7, 1);
        metrics.membership_config = StoredMembership::new(None, Membership::new(vec![voters], nodes)).into();
        metrics
    }

    #[test]
    fn only_a_leader_sends_heartbeats_and_only_to_members() {
        let mut metrics = leader();
        assert_eq!(next_heartbeat(&metrics, BEAT, "n2", MIN), Some(ProcessHeartbeat { leader: 1, term: 7 }));
        assert_eq!(next_heartbeat(&metrics, BEAT, "n9", MIN), None);
        metrics.state = ServerState::Candidate;
        assert_eq!(next_heartbeat(&metrics, BEAT, "n2", MIN), None);
    }

    #[test]
    fn a_core_that_stands_still_is_covered_for_a_second_beyond_the_election_minimum() {
        let mut metrics = leader();
        metrics.millis_since_quorum_ack = Some(50);
        assert!(next_heartbeat(&metrics, MIN + CREDIT - BEAT * 2, "n2", MIN).is_some());
        assert!(next_heartbeat(&metrics, MIN + CREDIT - BEAT, "n2", MIN).is_none());
    }

    #[test]
    fn an_answer_without_a_time_is_that_of_an_older_release() {
        let decode = |json: &str| serde_json::from_str::<Option<ProcessHeartbeatAnswer>>(json).unwrap();
        assert_eq!(decode("null"), None);
        assert_eq!(decode("{}"), Some(ProcessHeartbeatAnswer { now: None }));
        let now = Timestamp::from_secs(1_790_000_000);
        assert_eq!(
            decode(&format!("{{\"now\":\"{now}\",\"later\":1}}")),
            Some(ProcessHeartbeatAnswer { now: Some(now) })
        );
    }

    #[test]
    fn only_heartbeats_of_the_current_leader_count() {
        let mut follower = leader();
        follower.state = ServerState::Follower;
        let last = LastProcessHeartbeat::default();
        let good = ProcessHeartbeat { leader: 1, term: 7 };
        for (peer, heartbeat) in [
            ("n1", ProcessHeartbeat { term: 6, ..good.clone() }),
            ("n2", ProcessHeartbeat { leader: 2, ..good.clone() }),
        ] {
            last.record(&follower, peer, &heartbeat);
            assert_eq!(last.at(), None);
        }
        last.record(&follower, "n2", &good);
        assert_eq!(last.at(), None, "sent by another node");
        let elected = std::mem::replace(&mut follower.vote, Vote::new(7, 1));
        last.record(&follower, "n1", &good);
        assert_eq!(last.at(), None, "it is not elected yet");
        follower.vote = elected;
        last.record(&follower, "n1", &good);
        assert!(last.at().is_some());
    }
}
