//! Replication of the control plane: openraft with a sled log, snapshots, mTLS between nodes, and the
//! projection to YAML files.
//!
//! openraft's names stay in this crate, sled's in `log`, serde_yaml's in `projection`. The product talks to
//! [`Node`] and to nothing else here.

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
