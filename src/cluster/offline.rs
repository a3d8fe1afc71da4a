//! Archives, and commands on the disk of a stopped node.

pub use hellojohn_raft::archive::{
    Archive, ArchiveError, ArchiveFile, ArchiveSummary, MAX_BYTES, MemberSummary, write_new,
};
pub use hellojohn_raft::identity::{stored_cluster_id, stored_fingerprints};
pub use hellojohn_raft::offline::{
    Disk, DiskReport, OfflineError, RecoveredMember, Restored, TailEntry, is_disk_in_use, recover,
    refuse_root, reset_promise, restore, restore_with_peers,
};
