//! Access to the replicated control plane. Only this crate and `boot` use `hellojohn-raft`.
//!
//! Proposes commands with time and actor, reads views, and makes, hashes or seals secrets before a proposal. Knows no
//! requests; the services decide what may be written.

mod control_plane;
pub mod offline;
mod resealing;
mod sealing;

pub use control_plane::{AppliedWrite, ControlPlane, WriteOrigin};
pub use hellojohn_raft::durable::{WritePace, remove_file_durably, write_file_durably};
pub use hellojohn_raft::network::RpcFailure;
pub use hellojohn_raft::status::{FsStatus, PeerStatus, RaftStatus};
pub use hellojohn_raft::{
    ForwardError, ForwardHandler, Handover, HandoverError, MemberRefusal, MemberStatus, NodeStatus, PeerPem,
    ProposeError, Role,
};
pub use sealing::{SealFailure, Sealing};
