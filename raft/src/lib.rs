//! Replication of the control plane: openraft with a sled log, snapshots, mTLS between nodes, and the
//! projection to YAML files.
//!
//! openraft's names stay in this crate, sled's in `log`, serde_yaml's in `projection`. The product talks to
//! [`Node`] and to nothing else here.
//!
//! A log entry is a batch of commands. Each command carries the leader's time, the actor, the request id and the
//! precondition. Applying the same log gives the same state on every node. Raft has its own runtime, so a high request load
//! delays no heartbeat.
//!
//! | Module | Content |
//! |---|---|
//! | `node` | the handle that the product uses: propose, view, wait, status |
//! | `lifecycle/` | how a node starts, forms or joins a cluster, and discards a disk that its peers refuse |
//! | `consensus/` | elections, transfer of leadership, and linearizable reads |
//! | `propose`, `forward` | the queue that batches writes; forwarding from a follower to the leader |
//! | `log/` | sled, with one writer thread and a sync before each acknowledgement |
//! | `machine`, `replica` | applies entries to the state machine and publishes the view |
//! | `snapshot/`, `archive/` | snapshots, and backups in the same file format |
//! | `network/` | frames over TCP with mutual TLS, bound to node names |
//! | `membership/` | changes of cluster members, by command or by the node list; raising the format |
//! | `identity/` | the node and the master keys that a disk belongs to |
//! | `state_check` | compares this node's state with that of its peers |
//! | `projection/` | writes and repairs the YAML files |
//! | `offline/` | commands on a stopped node's disk: inspect, save, restore, recover |

pub mod archive;
mod background;
mod compaction;
mod consensus;
pub mod durable;
mod flush_watchdog;
mod forward;
pub mod identity;
mod lifecycle;
pub mod log;
mod log_history;
pub mod machine;
mod membership;
pub mod network;
pub mod node;
mod node_shared;
pub mod offline;
mod peer_clocks;
mod peer_requests;
pub mod projection;
pub mod propose;
mod raft_instance;
mod replica;
pub mod settings;
pub mod snapshot;
pub mod snapshot_coverage;
mod state_check;
pub mod status;
pub mod types;
mod unknown_format;

pub use consensus::handover::{Handover, HandoverError};
pub use forward::{ForwardError, ForwardHandler};
pub use lifecycle::disk_check::check_disk;
pub use membership::{MemberRefusal, MemberStatus, RaisableFormat};
pub use node::Node;
pub use propose::{ProposeError, Proposed};
pub use raft_instance::NodeStartError;
pub use settings::{
    EmbeddedSettings, FLUSH_PATIENCE, KeyFingerprints, NodeMode, NodeSettings, NowFn, PeerPem, RaftTimers,
};
pub use status::{NodeStatus, Role};
