//! Notification of new entries before they are on the disk.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use openraft::LogId;

/// An appended entry.
#[derive(Debug, Clone)]
pub struct AppendedEntry {
    /// Its id.
    pub log_id: LogId<u64>,
    /// The entry as JSON, which is also its form on the network.
    pub json: Bytes,
    /// Whether it changes the Raft membership.
    pub is_membership: bool,
}

/// Is told about each entry that this node appends, in order, as soon as it can be read from the log.
pub trait AppendListener: fmt::Debug + Send + Sync {
    /// Called after these entries were appended, before they are durable. Raft's core waits for it, so it must not
    /// block.
    fn appended(self: Arc<Self>, entries: Vec<AppendedEntry>);
}
