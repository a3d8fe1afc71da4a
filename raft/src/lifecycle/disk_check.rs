//! The checks of a start that need neither a lock nor a write, so that they work beside a running node.

use super::state::LifecycleState;
use crate::identity::{data_in, master_keys, read_own_marker};
use crate::raft_instance::NodeStartError;
use crate::settings::NodeSettings;

/// Checks that the disk is unused, or belongs to this node and its master keys. Blocks on the disk.
///
/// # Errors
/// The error with which the node would refuse to start.
pub fn check_disk(settings: &NodeSettings) -> Result<(), NodeStartError> {
    let raft_dir = settings.root.join("raft");
    let marker = read_own_marker(&raft_dir, &settings.name)?;
    master_keys::compare(&raft_dir, &settings.fingerprints, settings.secondary_fingerprints.as_ref())?;
    let Some(marker) = marker else { return Ok(()) };
    let state = LifecycleState::of(&marker).map_err(NodeStartError::Storage)?;
    if matches!(state, LifecycleState::Member { .. }) && data_in(&raft_dir)?.is_none() {
        return Err(NodeStartError::LostLog { dir: raft_dir.display().to_string() });
    }
    Ok(())
}
