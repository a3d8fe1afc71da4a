//! `control_plane`: the directory of the control plane's files, and how long rotated keys stay published.

use std::path::PathBuf;
use std::time::Duration;

use crate::section_reader::SectionReader;
use crate::setting::section;
use crate::value::{duration, path};

section! {
    /// The replicated configuration and its files.
    pub struct ControlPlaneConfig in "control_plane" {
        /// The data directory, which holds `tenants/`, `keys/` and `raft/`. Every node needs its own.
        fs_root: PathBuf = Literal("data/hellojohn"), env ["CONTROL_PLANE_FS_ROOT"], Public, path;
        /// How often the node compares its files with the replicated state. It repairs files that differ.
        fs_scan_interval: Duration = Literal("30s"), env ["FS_SCAN_INTERVAL"], Public,
            duration::between(Duration::from_millis(100), Duration::from_secs(86_400));
        /// How long the old signing key stays in the JWKS after a rotation. With 0, it is removed at once. A rotation
        /// request can override this value.
        key_rotation_grace_seconds: Option<Duration> = Unset("as long as its tokens live; 60 seconds for a key that is replaced at once"),
            env ["KEY_ROTATION_GRACE_SECONDS"], Public,
            duration::between(Duration::ZERO, Duration::from_secs(366 * 86_400));
    }
}

impl ControlPlaneConfig {
    /// `access_ttl` is the lifetime of access tokens. With a shorter grace, tokens outlive their key.
    pub(crate) fn validate(&self, access_ttl: Duration, intake: &mut SectionReader<'_>) {
        if let Some(grace) = self.key_rotation_grace_seconds.filter(|grace| *grace < access_ttl) {
            intake.warn(
                "control_plane.key_rotation_grace_seconds",
                format!(
                    "{} is shorter than the life of an access token ({}): after a rotation, tokens signed with \
                     the old key stop verifying before they expire",
                    duration::show(grace),
                    duration::show(access_ttl)
                ),
            );
        }
    }
}
