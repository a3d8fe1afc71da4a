//! The status of a node, for `/readyz`, metrics and the CLI.

use std::time::Duration;

use hellojohn_control::Timestamp;
use openraft::ServerState;

use crate::types::Metrics;

/// The role of a node, as load balancers and operators see it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// Takes writes: a quorum answered it a moment ago.
    Leader,
    /// Everything else except a learner: also a candidate, a node that forms or joins a cluster, and a leader
    /// without a recent answer of a quorum.
    Follower,
    /// Receives the log and does not vote.
    Learner,
    /// The only node, without a listener.
    Single,
}

/// A peer, as this node knows it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PeerStatus {
    /// `NODE_ID`.
    pub id: String,
    /// Configured address.
    pub addr: String,
    /// Whether `CLUSTER_LEARNERS` names it.
    pub permanent_learner: bool,
    /// Whether the Raft membership has it as a voter.
    pub votes: bool,
    /// Last entry that the leader knows to be on the peer; `null` unless this node leads.
    pub matched_index: Option<u64>,
    /// Entries that the peer lacks; `null` unless this node leads.
    pub lag: Option<u64>,
    /// For how long it has lacked the first of those; `None` unless this node leads.
    pub lag_time: Option<Duration>,
    /// Milliseconds since the last message of the peer; `null` if there was none.
    pub last_contact_ms: Option<u64>,
    /// The same, or the time since this process started if there was none.
    pub silence: Duration,
    /// Milliseconds by which the peer's clock is ahead of this node's; absent unless this node leads.
    pub clock_ahead_ms: Option<i64>,
}

/// Raft's own view of the node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RaftStatus {
    /// Members without this node.
    pub num_peers: usize,
    /// Leader, Follower, Candidate, Learner, Forming or Shutdown.
    pub state: &'static str,
    /// Last applied entry.
    pub applied_index: u64,
    /// Last entry known to be committed.
    pub commit_index: u64,
    /// Last entry in the log.
    pub last_log_index: u64,
    /// Last entry in the newest snapshot.
    pub snapshot_index: u64,
    /// Last purged entry. A follower that lacks one of those is sent a snapshot.
    pub purged_index: u64,
    /// Whether a leader with a quorum is known.
    pub quorum_ok: bool,
    pub peers: Vec<PeerStatus>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FsStatus {
    /// Log index of the state that the files show.
    pub projected_index: u64,
    /// Files that were repaired since the node started.
    pub repairs: u64,
    /// Foreign files that were moved to `quarantine/` since the node started.
    pub quarantined: u64,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeStatus {
    /// `embedded` or `off`.
    pub mode: &'static str,
    pub role: Role,
    /// Whether the node has a vote and no change of the members is in progress.
    pub voter: bool,
    /// Whether `CLUSTER_LEARNERS` names the node.
    pub permanent_learner: bool,
    /// `NODE_ID`.
    pub node_id: String,
    /// Name of the leader, if it is known.
    pub leader_id: Option<String>,
    pub term: u64,
    /// Configured nodes, this one included.
    pub peers_configured: usize,
    pub cluster_id: Option<String>,
    /// Why the node is not in a cluster yet; absent when it is.
    pub waiting: Option<String>,
    /// Why this disk seems to belong to another cluster: the node has no quorum, and most of its peers are
    /// members of another cluster.
    pub other_cluster: Option<String>,
    /// Why the peers refuse this node, if it has no quorum and knows the cause.
    pub cut_off: Option<String>,
    /// How the states of the members differ.
    pub state_differs: Option<String>,
    pub fs: FsStatus,
    pub raft: RaftStatus,
    /// When the certificate for the peer connections ends; absent without TLS.
    pub certificate_ends: Option<Timestamp>,
    /// Whether the node has applied everything that its disk knew to be committed at the start.
    pub caught_up: bool,
    /// Whether the node waits for the first comparison of its state with that of the others.
    pub awaits_comparison: bool,
    /// Whether a majority of the members contradicts this node's state.
    pub is_outvoted: bool,
    /// Why the files are behind the state; `None` if they are not.
    pub fs_degraded: Option<String>,
}

/// Whether this node leads and a quorum answered it within `silence`. `age` is the age of the metrics, whose
/// durations stand still while the core waits for its disk.
pub(crate) fn leads_quorum(metrics: &Metrics, age: Duration, silence: Duration) -> bool {
    let only_voter = metrics.membership_config.membership().voter_ids().count() == 1;
    let acknowledged = metrics.millis_since_quorum_ack.map(Duration::from_millis);
    let fresh = acknowledged.is_some_and(|ago| ago.saturating_add(age) <= silence);
    metrics.state == ServerState::Leader && (only_voter || fresh)
}

/// Name of the leader, as far as this node knows.
pub(crate) fn leader_name(metrics: &Metrics) -> Option<String> {
    name_of(metrics, metrics.current_leader?)
}

/// Name of the member with this Raft id.
pub(crate) fn name_of(metrics: &Metrics, id: u64) -> Option<String> {
    metrics.membership_config.membership().get_node(&id).map(|node| node.name.clone())
}

/// openraft's state under the names of `/readyz`.
pub(crate) fn state_name(state: ServerState) -> &'static str {
    match state {
        ServerState::Learner => "Learner",
        ServerState::Follower => "Follower",
        ServerState::Candidate => "Candidate",
        ServerState::Leader => "Leader",
        ServerState::Shutdown => "Shutdown",
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use openraft::{Membership, StoredMembership};

    use super::*;
    use crate::types::Member;

    const SILENCE: Duration = Duration::from_millis(300);

    fn leader_of(voters: BTreeSet<u64>) -> Metrics {
        let nodes: std::collections::BTreeMap<u64, Member> =
            voters.iter().map(|id| (*id, Member { name: format!("n{id}") })).collect();
        let mut metrics = Metrics::new_initial(1);
        metrics.state = ServerState::Leader;
        metrics.millis_since_quorum_ack = Some(20);
        metrics.membership_config = StoredMembership::new(None, Membership::new(vec![voters], nodes)).into();
        metrics
    }

    /// The metrics of a leader whose disk hangs, or whose process was stopped, are from before.
    #[test]
    fn a_leader_whose_core_stands_still_stops_calling_itself_leader() {
        let metrics = leader_of([1, 2, 3].into());
        assert!(leads_quorum(&metrics, Duration::from_millis(50), SILENCE));
        assert!(!leads_quorum(&metrics, Duration::from_millis(281), SILENCE));
    }

    #[test]
    fn the_only_voter_leads_however_slow_its_disk_is() {
        assert!(leads_quorum(&leader_of([1].into()), Duration::from_secs(5), SILENCE));
    }
}
