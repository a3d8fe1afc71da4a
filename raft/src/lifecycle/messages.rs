//! Messages between nodes while a cluster forms or a node joins. Unknown members are refused: a later release
//! adds a new message instead of changing one.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::settings::KeyFingerprints;

/// How far a node is bound to a cluster, as it tells its peers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "state", rename_all = "snake_case", deny_unknown_fields)]
pub(crate) enum ReportedState {
    /// Its `raft/` is empty and it is ready to found a cluster.
    Pristine,
    /// Its `raft/` is empty but `tenants/` or `keys/` are not, so it founds nothing: its control plane would be
    /// lost.
    Orphaned,
    /// It has promised to join a cluster that is being formed.
    Promised { cluster_id: Uuid },
    /// It has been given a Raft id in a cluster and has not caught up yet.
    Joining { cluster_id: Uuid },
    /// It is a member.
    Member { cluster_id: Uuid },
}

/// What a node says about itself while a cluster forms; both the question and the answer of a probe.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct FormationProbe {
    /// `NODE_ID`.
    pub(crate) name: String,
    /// How far it is bound to a cluster.
    #[serde(rename = "standing")]
    pub(crate) state: ReportedState,
    /// Whether it is set to `CLUSTER_BOOTSTRAP=1`.
    pub(crate) bootstrap: bool,
    /// Hash of its normalised `CLUSTER_NODES`.
    pub(crate) nodes_hash: String,
    /// Fingerprints of its master keys.
    pub(crate) fingerprints: KeyFingerprints,
}

/// Asks a node to promise that it will join exactly this cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PromiseRequest {
    #[serde(rename = "former")]
    pub(crate) formed_by: String,
    pub(crate) cluster_id: Uuid,
    /// Raft id of every founder by name.
    pub(crate) members: BTreeMap<String, u64>,
    /// What the node that forms the cluster says about itself, checked as in a probe.
    pub(crate) probe: FormationProbe,
}

/// The answer to a promise request. Sent only after the promise is on disk.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "answer", rename_all = "snake_case", deny_unknown_fields)]
pub(crate) enum PromiseAnswer {
    /// The node will join this cluster and no other.
    Promised,
    /// It will not.
    Refused { reason: String },
}

/// Asks the leader to admit this node. Without a Raft id it is given one; with its id it is sent the log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct JoinRequest {
    /// What the joiner says about itself.
    pub(crate) probe: FormationProbe,
    /// The Raft id on the joiner's disk.
    pub(crate) raft_id: Option<u64>,
    /// Random id of the request, drawn once for an empty disk. Asking again after a lost answer then gives
    /// the same Raft id.
    pub(crate) admission: Option<Uuid>,
}

/// The answer to a join request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "answer", rename_all = "snake_case", deny_unknown_fields)]
pub(crate) enum JoinAnswer {
    /// The node may join under this Raft id. It is a learner if it asked with that id.
    Admitted {
        cluster_id: Uuid,
        raft_id: u64,
        /// Counts how often a node of this name joined with an empty disk.
        incarnation: u64,
        /// The node must have applied this entry before it serves.
        index: u64,
    },
    /// Another node leads.
    NotLeader { leader: Option<String> },
    /// The node may not join, or not now.
    Refused { reason: String },
}
