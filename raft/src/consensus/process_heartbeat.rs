//! Heartbeats of the leader's process that do not pass through Raft's core.
//!
//! openraft's core sends no heartbeat while it waits for its own disk, and a follower's core reads none. A
//! disk that is busy for half a second would therefore cause an election, and the next leader may share that
//! disk. So the leader's process also sends heartbeats of its own.
//!
//! They only delay elections (see [`super::election`], [`super::prevote`]): they acknowledge nothing. A
//! leader may send them for at most [`CREDIT`] while no quorum acknowledges it. A leader whose disk hangs is
//! replaced seconds later than one that died, and one whose disk is always slow is replaced too.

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

/// Spent credit is restored this many times slower than it was spent, while a quorum acknowledges the leader.
const CREDIT_RECOVERY: u32 = 30;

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
    let mut allowance = None;
    let mut beats = interval(timers.heartbeat);
    beats.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        beats.tick().await;
        let heartbeat = {
            let metrics = metrics.borrow();
            let seen =
                CoreObservation { metrics: &metrics, age: running.core_watch.age(), now: Instant::now() };
            next_heartbeat(&mut allowance, &seen, peer.name(), timers.election_min)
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

/// What this process last saw of Raft's core.
struct CoreObservation<'a> {
    metrics: &'a Metrics,
    /// How old the metrics are.
    age: Duration,
    now: Instant,
}

/// The allowance of a leader in one term.
#[derive(Debug)]
struct HeartbeatAllowance {
    term: u64,
    since: Instant,
    seen: Instant,
    credit: Duration,
}

impl HeartbeatAllowance {
    fn new(term: u64, now: Instant) -> Self {
        Self { term, since: now, seen: now, credit: CREDIT }
    }
}

/// The heartbeat for the peer, if it is a member, this node leads, and credit is left. Called with every
/// heartbeat.
fn next_heartbeat(
    allowance: &mut Option<HeartbeatAllowance>,
    seen: &CoreObservation<'_>,
    peer: &str,
    election_min: Duration,
) -> Option<ProcessHeartbeat> {
    let &CoreObservation { metrics, age, now } = seen;
    if metrics.state != ServerState::Leader {
        *allowance = None;
        return None;
    }
    let term = metrics.vote.leader_id.term;
    let allowance = match allowance {
        Some(allowance) if allowance.term == term => allowance,
        other => other.insert(HeartbeatAllowance::new(term, now)),
    };
    let acknowledged = metrics.millis_since_quorum_ack.map(Duration::from_millis);
    let silence = acknowledged.map_or_else(|| now - allowance.since, |ago| ago.saturating_add(age));
    let passed = now - std::mem::replace(&mut allowance.seen, now);
    allowance.credit = if silence <= election_min {
        CREDIT.min(allowance.credit + passed / CREDIT_RECOVERY)
    } else {
        // No more than the silence itself: this call may come late, because the peer answered the one before
        // slowly.
        allowance.credit.saturating_sub(passed.min(silence - election_min))
    };
    let member = metrics.membership_config.membership().nodes().any(|(_, node)| node.name == peer);
    (member && !allowance.credit.is_zero()).then_some(ProcessHeartbeat { leader: metrics.id, term })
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

    /// A leader that sends one heartbeat after the other.
    struct LeaderHeartbeats {
        allowance: Option<HeartbeatAllowance>,
        metrics: Metrics,
        now: Instant,
    }

    impl LeaderHeartbeats {
        fn new() -> Self {
            Self { allowance: None, metrics: leader(), now: Instant::now() }
        }

        fn beat(&mut self, acknowledged: u64, age: Duration) -> Option<ProcessHeartbeat> {
            self.now += BEAT;
            self.metrics.millis_since_quorum_ack = Some(acknowledged);
            next_heartbeat(
                &mut self.allowance,
                &CoreObservation { metrics: &self.metrics, age, now: self.now },
                "n2",
                MIN,
            )
        }

        /// How long a stall lasts before the heartbeats end, at most `longest`.
        fn stall(&mut self, longest: Duration) -> Duration {
            let mut age = Duration::ZERO;
            while age < longest && self.beat(0, age).is_some() {
                age += BEAT;
            }
            age
        }
    }

    #[test]
    fn only_a_leader_sends_heartbeats_and_only_to_members() {
        let mut beats = LeaderHeartbeats::new();
        assert_eq!(beats.beat(10, BEAT), Some(ProcessHeartbeat { leader: 1, term: 7 }));
        let seen = CoreObservation { metrics: &beats.metrics, age: BEAT, now: beats.now };
        assert_eq!(next_heartbeat(&mut beats.allowance, &seen, "n9", MIN), None);
        beats.metrics.state = ServerState::Candidate;
        assert_eq!(beats.beat(10, BEAT), None);
    }

    #[test]
    fn a_core_that_stands_still_is_covered_for_a_second_beyond_the_election_minimum() {
        let mut beats = LeaderHeartbeats::new();
        assert!(beats.beat(10, BEAT).is_some());
        assert_eq!(beats.stall(Duration::from_secs(60)), MIN + CREDIT);
    }

    /// Otherwise a leader whose disk takes 700 ms for every write would never be replaced.
    #[test]
    fn stalls_add_up_and_credit_comes_back_slowly() {
        let mut beats = LeaderHeartbeats::new();
        let long = Duration::from_millis(700);
        let mut stalls = 0;
        while beats.stall(long) == long {
            stalls += 1;
            assert!(stalls < 10, "a leader that always stalls is never replaced");
        }
        assert_eq!(stalls, 2);
        for _ in 0..20 * 30 {
            beats.beat(10, BEAT);
        }
        assert_eq!(beats.stall(long), long, "half a minute later the credit is back");
    }

    #[test]
    fn a_peer_that_answers_late_costs_no_more_than_the_silence() {
        let mut beats = LeaderHeartbeats::new();
        assert!(beats.beat(10, BEAT).is_some());
        beats.now += ANSWER_TIMEOUT;
        assert!(
            beats.beat(0, MIN + BEAT).is_some(),
            "a second passed, 50 ms of it silent beyond the minimum"
        );
        assert_eq!(beats.allowance.unwrap().credit, CREDIT - BEAT);
    }

    #[test]
    fn a_new_leader_has_as_long_to_find_its_quorum() {
        let mut beats = LeaderHeartbeats::new();
        let mut sent = 0;
        loop {
            beats.now += BEAT;
            let seen = CoreObservation { metrics: &beats.metrics, age: Duration::ZERO, now: beats.now };
            if next_heartbeat(&mut beats.allowance, &seen, "n2", MIN).is_none() {
                break;
            }
            sent += 1;
            assert!(sent < 1000, "a leader without a quorum is never replaced");
        }
        assert_eq!(BEAT * sent, MIN + CREDIT);
        beats.metrics.vote = Vote::new_committed(9, 1);
        assert!(beats.beat(10, BEAT).is_some(), "elected again");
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
