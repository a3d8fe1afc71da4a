//! Restores an archive as a new cluster with one member.

use std::fs;
use std::path::Path;

use hellojohn_control::Timestamp;
use uuid::Uuid;

use super::OfflineError;
use super::raft_dir::{NewCluster, install, path_aside, path_exists, refuse_root};
use crate::archive::{Archive, ArchiveSummary};
use crate::identity::{DirLock, DiskState, data_in, read_marker};

/// The result of a restore.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Restored {
    /// The id of the new cluster.
    pub cluster_id: Uuid,
    /// Its only member.
    pub node: String,
    /// Its Raft id.
    pub raft_id: u64,
    /// Its first state.
    pub state: ArchiveSummary,
}

/// Makes `data` the data directory of a new cluster with the state of `archive`. Its only member is `name`. `data` must
/// not exist, or have no used `raft/`. The result is durable when this returns `Ok`. After an error, `data` is
/// unchanged.
///
/// The cluster id and the Raft id are new, so members of the old cluster cannot interfere.
pub fn restore(
    archive: Archive,
    data: &Path,
    name: &str,
    cluster_id: Uuid,
    now: Timestamp,
) -> Result<Restored, OfflineError> {
    restore_with_peers(archive, data, name, &[], cluster_id, now)
}

/// As [`restore`]. The nodes in `peers` may join with empty disks, and each gets a vote when it has caught up.
pub fn restore_with_peers(
    archive: Archive,
    data: &Path,
    name: &str,
    peers: &[String],
    cluster_id: Uuid,
    now: Timestamp,
) -> Result<Restored, OfflineError> {
    let mut founded = NewCluster::new(archive, cluster_id, name, None, now)?;
    founded.archive.image.expect_voters(peers);
    let state = founded.archive.summary()?;
    let raft_dir = data.join("raft");
    let unused = path_exists(&raft_dir)?;
    // Held until the new directory is in place, so that no node starts on the old one.
    let _lock = if unused { refuse_used(&raft_dir)? } else { None };
    let aside = unused.then(|| path_aside(data, "restore", now));
    install(&founded, data, aside.as_deref())?;
    if let Some(empty) = aside
        && let Err(error) = fs::remove_dir_all(&empty)
    {
        tracing::warn!(%error, path = %empty.display(), "the empty raft/ that was there stays behind; remove it");
    }
    Ok(Restored { cluster_id, node: founded.name, raft_id: founded.raft_id, state })
}

/// Whether a node runs on the data directory `data`, or has used it. Fails if this user may not restore into it.
pub fn is_disk_in_use(data: &Path) -> Result<bool, OfflineError> {
    let raft_dir = data.join("raft");
    if path_exists(&raft_dir)? {
        match refuse_used(&raft_dir) {
            Ok(_) => {}
            Err(OfflineError::Occupied { .. } | OfflineError::Identity(_)) => return Ok(true),
            Err(error) => return Err(error),
        }
    }
    if path_exists(data)? {
        refuse_root(data)?;
    }
    Ok(false)
}

/// Refuses a `raft/` that a node has used.
fn refuse_used(raft_dir: &Path) -> Result<Option<DirLock>, OfflineError> {
    let lock = DirLock::take_to_read(raft_dir)?;
    let occupied = |what: String| OfflineError::Occupied { raft_dir: raft_dir.to_owned(), what };
    if let Some(identity) = read_marker(raft_dir)? {
        let promised = identity.promise.as_ref().map(|promise| &promise.cluster_id);
        let cluster = identity.cluster_id.as_ref().or(promised).map_or("none", String::as_str);
        let what = match identity.state {
            DiskState::Pristine => None,
            DiskState::Promised => {
                Some(format!("{} has promised to join cluster {cluster}", identity.node_name))
            }
            DiskState::Joining => Some(format!("{} is joining cluster {cluster}", identity.node_name)),
            DiskState::Member => Some(format!("{} is a member of cluster {cluster}", identity.node_name)),
        };
        if let Some(what) = what {
            return Err(occupied(what));
        }
    }
    match data_in(raft_dir)? {
        Some(data) => Err(occupied(format!("{} holds Raft data", data.display()))),
        None => Ok(lock),
    }
}
