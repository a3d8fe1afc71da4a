//! The node's last heartbeats on its disk, so that it notices a database that went back while the node was stopped.

use std::path::PathBuf;
use std::{fs, io};

use hellojohn_config::Config;
use hellojohn_service::health::heartbeats::RememberedHeartbeat;
use hellojohn_service::{Error, Result};

use crate::identity_file::replace_json;

#[derive(Debug, Clone)]
pub struct HeartbeatFile(PathBuf);

impl HeartbeatFile {
    /// It lies in `raft/`, because the heartbeats are those of that cluster.
    pub fn of(config: &Config) -> Self {
        Self(config.control_plane.fs_root.join("raft/heartbeats.json"))
    }

    /// An older or missing file shows no loss where there is none. So it needs no sync.
    pub fn read(&self) -> Vec<RememberedHeartbeat> {
        fs::read(&self.0).ok().and_then(|bytes| serde_json::from_slice(&bytes).ok()).unwrap_or_default()
    }

    pub async fn update(&self, remembered: Vec<RememberedHeartbeat>) -> Result<()> {
        let file = self.clone();
        let write = move || -> io::Result<()> {
            if file.read() == remembered { Ok(()) } else { replace_json(&file.0, &remembered) }
        };
        tokio::task::spawn_blocking(write).await.map_err(Error::internal)?.map_err(Error::internal)
    }
}
