//! The settings of a node: its name, its peers, and its timers.

use std::fmt;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use hellojohn_control::{Issuer, Timestamp};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::consensus::process_heartbeat;
use crate::network::raft_network::FRESHNESS_DIVISOR;
use crate::network::{AddressBook, PeerTls, PeerTlsError, TlsMaterial};

/// Longer than a write takes on any working disk.
pub const FLUSH_PATIENCE: Duration = Duration::from_secs(10);

/// The clock of the node.
#[derive(Clone)]
pub struct NowFn(pub Arc<dyn Fn() -> Timestamp + Send + Sync>);

impl NowFn {
    pub fn now(&self) -> Timestamp {
        (self.0)()
    }
}

impl fmt::Debug for NowFn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("NowFn")
    }
}

/// Keyed fingerprints of the master keys. They are equal on all nodes of a cluster and reveal nothing about
/// the keys.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KeyFingerprints {
    /// Of `SIGNING_MASTER_KEY`.
    pub signing: String,
    /// Of `SECRETBOX_MASTER_KEY`.
    pub secretbox: String,
}

/// Whether the node is part of a cluster.
#[derive(Debug, Clone)]
pub enum NodeMode {
    /// One-member Raft without a listener (`CLUSTER_MODE=off`).
    Single,
    /// A member of a cluster (`CLUSTER_MODE=embedded`).
    Embedded(EmbeddedSettings),
}

/// Settings that only a member of a cluster has.
#[derive(Debug, Clone)]
pub struct EmbeddedSettings {
    /// Where the peer listener binds.
    pub bind: SocketAddr,
    /// Address (`host:port`) of every node by name, this one included, and the permanent learners.
    pub nodes: AddressBook,
    /// Whether the members follow `nodes` without an operator's commands (`CLUSTER_FOLLOW_NODES`).
    pub follow_nodes: bool,
    /// Whether this node is the one that forms the cluster (`CLUSTER_BOOTSTRAP`).
    pub bootstrap: bool,
    /// Whether plain TCP may leave this machine (`RAFT_ALLOW_PLAINTEXT`).
    pub allow_plaintext: bool,
    /// Certificates; `None` for plain TCP.
    pub tls: Option<PeerPem>,
}

/// PEM texts of the peer certificates.
#[derive(Clone)]
pub struct PeerPem {
    pub cert_pem: String,
    pub key_pem: String,
    pub ca_pem: String,
    /// Name that all certificates carry instead of the node's (`RAFT_TLS_SERVER_NAME`).
    pub server_name: Option<String>,
}

impl PeerPem {
    /// Parses and checks the texts.
    pub(crate) fn parse(&self, now: Timestamp) -> Result<TlsMaterial, PeerTlsError> {
        TlsMaterial::parse(self.cert_pem.as_bytes(), self.key_pem.as_bytes(), self.ca_pem.as_bytes(), now)
    }

    /// The TLS identity with which the node `name` starts. Its certificate may have expired, because logins need no
    /// peers.
    ///
    /// # Errors
    /// [`PeerTlsError`] names the setting.
    pub fn identity(&self, name: &str, now: Timestamp) -> Result<PeerTls, PeerTlsError> {
        let [cert, key, ca] = [&self.cert_pem, &self.key_pem, &self.ca_pem].map(String::as_bytes);
        let material = TlsMaterial::parse_even_if_expired(cert, key, ca, now)?;
        PeerTls::new(material, name, self.server_name.as_deref())
    }
}

impl fmt::Debug for PeerPem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PeerPem").field("server_name", &self.server_name).finish_non_exhaustive()
    }
}

#[derive(Debug, Clone)]
pub struct NodeSettings {
    /// `NODE_ID`.
    pub name: String,
    /// Whether the node is part of a cluster.
    pub mode: NodeMode,
    /// `CONTROL_PLANE_FS_ROOT`.
    pub root: PathBuf,
    /// Issuer that rendered documents name.
    pub issuer: Issuer,
    pub fingerprints: KeyFingerprints,
    /// Of the secondary master keys, while the keys are changed. A key that stays has its one fingerprint here too.
    pub secondary_fingerprints: Option<KeyFingerprints>,
    pub timers: RaftTimers,
    /// Entries between snapshots (`RAFT_SNAPSHOT_EVERY`).
    pub snapshot_every: u64,
    /// Bytes of log that make a snapshot due (`RAFT_MAX_LOG_MB`).
    pub max_log_bytes: u64,
    /// How long a proposal waits for its outcome (`CLUSTER_WRITE_TIMEOUT_MS`).
    pub write_timeout: Duration,
    /// How long one write of the log may run before the disk counts as hung and the process ends; see
    /// [`FLUSH_PATIENCE`].
    pub flush_patience: Duration,
    /// How often the files are compared with the state (`FS_SCAN_INTERVAL`).
    pub scan_interval: Duration,
    pub now: NowFn,
}

impl NodeSettings {
    /// Names of all nodes, this one included, in order.
    pub fn names(&self) -> Vec<String> {
        match &self.mode {
            NodeMode::Single => vec![self.name.clone()],
            NodeMode::Embedded(embedded) => embedded.nodes.entries().addresses.keys().cloned().collect(),
        }
    }

    /// Names of the nodes that are meant to vote, in order.
    pub(crate) fn voters(&self) -> Vec<String> {
        let NodeMode::Embedded(embedded) = &self.mode else { return self.names() };
        let list = embedded.nodes.entries();
        list.addresses.keys().filter(|name| list.has_voter(name)).cloned().collect()
    }

    /// Whether the node of this name is meant to stay without a vote (`CLUSTER_LEARNERS`).
    pub(crate) fn is_permanent_learner(&self, name: &str) -> bool {
        matches!(&self.mode, NodeMode::Embedded(embedded) if embedded.nodes.entries().learners.contains(name))
    }

    /// Names of the other nodes, in order.
    pub fn peers(&self) -> Vec<String> {
        self.names().into_iter().filter(|name| *name != self.name).collect()
    }

    /// Address (`host:port`) of the node of this name, where it is configured.
    pub fn address(&self, name: &str) -> Option<String> {
        match &self.mode {
            NodeMode::Single => None,
            NodeMode::Embedded(embedded) => embedded.nodes.get(name),
        }
    }

    /// Whether this is the name of another node that has an address.
    pub fn is_peer(&self, name: &str) -> bool {
        name != self.name && self.address(name).is_some()
    }

    /// Whether the members follow the node list without an operator's commands.
    pub fn follows_nodes(&self) -> bool {
        matches!(&self.mode, NodeMode::Embedded(embedded) if embedded.follow_nodes)
    }

    /// This node's part of the range of election timeouts.
    pub(crate) fn election_window(&self) -> ElectionWindow {
        self.timers.election_window(&self.name, &self.voters())
    }

    /// SHA-256 of the normalised node list. Nodes that form a cluster together must have the same one.
    pub fn nodes_hash(&self) -> String {
        let mut hash = Sha256::new();
        if let NodeMode::Embedded(embedded) = &self.mode {
            let list = embedded.nodes.entries();
            for (name, address) in &list.addresses {
                hash.update(format!("{name}={address}\n"));
            }
            for name in &list.learners {
                hash.update(format!("learner {name}\n"));
            }
        }
        hash.finalize().iter().fold(String::with_capacity(64), |hex, byte| hex + &format!("{byte:02x}"))
    }
}

/// Heartbeat and election times of the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RaftTimers {
    pub heartbeat: Duration,
    /// Shortest election timeout of any node.
    pub election_min: Duration,
    /// Longest election timeout of any node, as long as elections succeed.
    pub election_max: Duration,
}

/// The part of the election window that belongs to one node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ElectionWindow {
    /// Shortest election timeout, in milliseconds.
    pub min_ms: u64,
    /// Longest election timeout, in milliseconds.
    pub max_ms: u64,
}

impl RaftTimers {
    /// Divides `[election_min, election_max)` into one part per node, in the order of their names. With
    /// disjoint parts two nodes do not start elections at the same moment and take each other's votes.
    pub fn election_window(&self, name: &str, names: &[String]) -> ElectionWindow {
        let count = u64::try_from(names.len().max(1)).unwrap_or(1);
        let rank = names.iter().position(|other| other == name).unwrap_or(0);
        let rank = u64::try_from(rank).unwrap_or(0);
        let min = millis(self.election_min);
        let width = (millis(self.election_max).saturating_sub(min) / count).max(1);
        let min_ms = min + rank * width;
        ElectionWindow { min_ms, max_ms: min_ms + width }
    }

    /// How long a voter that heard from a leader votes for nobody else. Half the time that a silent leader
    /// gets, so that one whose process has ended can be replaced earlier (see [`crate::consensus::election`]).
    /// openraft's time limits for votes and appends are below it.
    pub fn lease(&self) -> Duration {
        self.election_min / 2
    }

    /// How long a leader without an answer of a quorum still reports itself as leader, and how long a
    /// follower without a heartbeat still names its leader. A leader counts from the time at which it sent
    /// what was acknowledged, or up to [`FRESHNESS_DIVISOR`] of the lease later. So it stops before any voter votes
    /// for another node.
    pub fn leader_silence(&self) -> Duration {
        self.lease() - self.lease() / FRESHNESS_DIVISOR
    }

    /// How long a leader goes on sending after [`Self::leader_silence`]. It ends with its process heartbeats.
    pub(crate) fn quorum_patience(&self) -> Duration {
        self.lease() + process_heartbeat::CREDIT
    }

    /// How long a leader without a quorum sends nothing at least: time for the last election timeout, and for a vote.
    pub(crate) fn shortest_silence(&self) -> Duration {
        self.election_max + self.lease()
    }

    /// Time limit for a host to refuse a connection, and how often it is tried.
    pub fn refusal_timeout(&self) -> Duration {
        self.election_min / 6
    }
}

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn election_windows_of_the_nodes_are_disjoint_and_cover_the_range() {
        let timers = RaftTimers {
            heartbeat: Duration::from_millis(50),
            election_min: Duration::from_millis(150),
            election_max: Duration::from_millis(300),
        };
        let names: Vec<String> = ["n1", "n2", "n3"].map(str::to_owned).to_vec();
        let windows: Vec<ElectionWindow> =
            names.iter().map(|name| timers.election_window(name, &names)).collect();
        assert_eq!(windows.first().unwrap().min_ms, 150);
        assert_eq!(windows.last().unwrap().max_ms, 300);
        for pair in windows.windows(2) {
            assert_eq!(pair[0].max_ms, pair[1].min_ms);
        }
    }
}
