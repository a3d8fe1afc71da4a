//! Commands on the disk of a stopped node: inspect it, save an archive, restore an archive, recover from the permanent
//! loss of a quorum, and reset a promise.
//!
//! All of them are safe to try: they never change what they read (the log is opened in a copy, because sled writes when
//! it opens), they check everything before they change anything, and a new `raft/` is synced and then put in place by
//! one rename. All functions block on the disk.

mod disk;
mod error;
mod raft_dir;
mod recover;
mod report;
mod reset;
mod restore;
mod temporary_copy;

#[cfg(test)]
mod tests;

pub use disk::Disk;
pub use error::OfflineError;
pub use raft_dir::refuse_root;
pub(crate) use raft_dir::replace_raft_dir;
pub use recover::{RecoveredMember, recover};
pub use report::{DiskReport, LogReport, SnapshotReport, TailEntry};
pub use reset::reset_promise;
pub use restore::{Restored, is_disk_in_use, restore, restore_with_peers};
