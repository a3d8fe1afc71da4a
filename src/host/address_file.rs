//! The addresses of a permanent learner's peers. `site promote` needs them when the settings no longer name the first site.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::{fs, io};

use hellojohn_cluster::{ControlPlane, write_file_durably};
use hellojohn_config::Config;
use hellojohn_service::{Error, Result};

#[derive(Debug, Clone)]
pub struct AddressFile(PathBuf);

impl AddressFile {
    /// It lies in `raft/`, because the peers are those of that cluster.
    pub fn of(config: &Config) -> Self {
        Self(config.control_plane.fs_root.join("raft/peers.json"))
    }

    /// Host and port by `NODE_ID`.
    pub(crate) fn read(&self) -> BTreeMap<String, String> {
        fs::read(&self.0).ok().and_then(|bytes| serde_json::from_slice(&bytes).ok()).unwrap_or_default()
    }

    /// Forgets no peer, because the node may start once with the settings for its promotion.
    pub async fn update(&self, plane: &ControlPlane) -> Result<()> {
        let status = plane.node().status().await;
        if !status.permanent_learner {
            return Ok(());
        }
        let (file, peers) = (self.clone(), status.raft.peers);
        let write = move || -> io::Result<()> {
            let stored = file.read();
            let mut known = stored.clone();
            known.extend(
                peers.into_iter().filter(|peer| !peer.addr.is_empty()).map(|peer| (peer.id, peer.addr)),
            );
            if known == stored { Ok(()) } else { write_file_durably(&file.0, &serde_json::to_vec(&known)?) }
        };
        tokio::task::spawn_blocking(write).await.map_err(Error::internal)?.map_err(Error::internal)
    }
}
