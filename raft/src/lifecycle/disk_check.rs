//! The checks of a start that need neither a lock nor a write, so that they work beside a running node.

use std::path::{Path, PathBuf};

use super::member::check_is_alone;
use super::state::LifecycleState;
use crate::identity::{IdentityError, data_in, master_keys, read_own_marker};
use crate::offline::{Disk, OfflineError};
use crate::raft_instance::NodeStartError;
use crate::settings::{NodeMode, NodeSettings};

/// Checks that the disk is unused, or belongs to this node, its master keys and its mode. Blocks on the disk.
///
/// The log of a single node is read in a copy in `scratch`. If that fails, the reason is returned, and the mode is unchecked.
///
/// # Errors
/// The error with which the node would refuse to start.
pub fn check_disk(settings: &NodeSettings, scratch: &Path) -> Result<Option<OfflineError>, NodeStartError> {
    let raft_dir = settings.root.join("raft");
    let marker = match read_own_marker(&raft_dir, &settings.name) {
        Ok(marker) => marker,
        Err(error) => return Err(explain_other_name(error, settings, scratch)),
    };
    master_keys::compare(&raft_dir, &settings.fingerprints, settings.secondary_fingerprints.as_ref())?;
    let Some(marker) = marker else { return Ok(None) };
    let state = LifecycleState::of(&marker).map_err(NodeStartError::Storage)?;
    if matches!(state, LifecycleState::Member { .. }) && data_in(&raft_dir)?.is_none() {
        return Err(NodeStartError::LostLog { dir: raft_dir.display().to_string() });
    }
    if matches!(settings.mode, NodeMode::Single) {
        check_has_one_member(state, raft_dir, scratch)
    } else {
        Ok(None)
    }
}

/// A single node on the disk of a cluster's member has the wrong name too. The right name would not help, so the mode
/// is reported first. Blocks on the disk.
pub(super) fn explain_other_name(
    error: IdentityError,
    settings: &NodeSettings,
    scratch: &Path,
) -> NodeStartError {
    let raft_dir = settings.root.join("raft");
    if let (IdentityError::WrongNode { found, .. }, NodeMode::Single) = (&error, &settings.mode)
        && let Ok(Some(marker)) = read_own_marker(&raft_dir, found)
        && let Ok(state) = LifecycleState::of(&marker)
        && let Err(of_cluster) = check_has_one_member(state, raft_dir, scratch)
    {
        return of_cluster;
    }
    error.into()
}

fn check_has_one_member(
    state: LifecycleState,
    raft_dir: PathBuf,
    scratch: &Path,
) -> Result<Option<OfflineError>, NodeStartError> {
    let members = match state {
        LifecycleState::Pristine => return Ok(None),
        LifecycleState::Promised(founding) => founding.members.into_keys().collect(),
        LifecycleState::Joining { .. } | LifecycleState::Member { .. } => {
            match Disk::read_members(raft_dir, scratch) {
                Ok(members) => members,
                Err(unread) => return Ok(Some(unread)),
            }
        }
    };
    check_is_alone(members).map_err(NodeStartError::Settings)?;
    Ok(None)
}
