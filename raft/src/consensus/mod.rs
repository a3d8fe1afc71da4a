//! Who leads: elections, heartbeats, planned changes of the leader, and reads that need the leader.
//!
//! openraft 0.9 decides votes and commits entries. Its own timers for heartbeats and elections are off: see
//! [`election`].

pub(crate) mod check_quorum;
pub(crate) mod core_watch;
pub(crate) mod election;
pub(crate) mod follower_lag;
pub(crate) mod handover;
mod leadership;
pub(crate) mod linearizable_reads;
pub(crate) mod prevote;
pub(crate) mod process_heartbeat;
