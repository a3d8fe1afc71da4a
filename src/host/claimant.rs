//! The cluster for which a node, or a command on its host, uses the databases.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::{fs, io};

use hellojohn_cluster::offline::{Archive, stored_cluster_id};
use hellojohn_cluster::{ControlPlane, WritePace, remove_file_durably, write_file_durably};
use hellojohn_config::Config;
use hellojohn_store::Pools;
use hellojohn_store::ownership::{Claimant, ClusterClaim};
use uuid::Uuid;

use crate::identity_file::IdentityFile;
use crate::migrate::tenant_databases::creation_times;

struct RunningCluster {
    plane: ControlPlane,
    /// For the time in which the node applies its log.
    on_disk: Option<Uuid>,
    /// It exists while the cluster is refused, so that a start without PostgreSQL publishes no keys either.
    refusal_file: Mutex<PathBuf>,
    is_refused: AtomicBool,
}

struct ClusterOnDisk {
    cluster_id: Uuid,
    identities: IdentityFile,
    root: PathBuf,
}

/// The cluster that this host's disk belongs to.
pub fn cluster_on_disk(root: &Path) -> Option<Uuid> {
    stored_cluster_id(&root.join("raft"))
}

/// Makes a node's pools refuse the databases of other clusters.
pub fn claim_for_node(pools: &Pools, config: &Config, plane: ControlPlane) {
    let refusal_file = config.control_plane.fs_root.join("raft/refused");
    pools.claim_for(Arc::new(RunningCluster {
        plane,
        is_refused: AtomicBool::new(refusal_file.exists()),
        refusal_file: Mutex::new(refusal_file),
        on_disk: cluster_on_disk(&config.control_plane.fs_root),
    }));
}

/// The same for a command. On a host without a node's files it knows no cluster, and refuses nothing.
pub(crate) fn claim_for_host(pools: &Pools, config: &Config) {
    let root = config.control_plane.fs_root.clone();
    if let Some(cluster_id) = cluster_on_disk(&root) {
        pools.claim_for(Arc::new(ClusterOnDisk { cluster_id, identities: IdentityFile::of(config), root }));
    }
}

fn store_refusal(path: &Path, is_refused: bool) -> io::Result<()> {
    if is_refused { write_file_durably(path, &[]) } else { remove_file_durably(path, WritePace::AtOnce) }
}

impl Claimant for RunningCluster {
    fn cluster_id(&self) -> Option<Uuid> {
        self.plane.whole_view().formation().map(|formation| formation.cluster_id).or(self.on_disk)
    }

    fn claim(&self) -> Option<ClusterClaim> {
        self.plane.node().caught_up().then(|| ClusterClaim::of_view(&self.plane.whole_view()))?
    }

    fn remember_refusal(&self, is_refused: bool) {
        if self.is_refused.swap(is_refused, Ordering::Relaxed) == is_refused {
            return;
        }
        // Changes are rare, so the caller waits for the disk. Of two changes at once, the file keeps the last.
        let path = self.refusal_file.lock().unwrap_or_else(PoisonError::into_inner);
        if let Err(error) = store_refusal(&path, self.was_refused()) {
            tracing::warn!(%error, path = %path.display(), "cannot store whether the database refuses this cluster");
        }
    }

    fn was_refused(&self) -> bool {
        self.is_refused.load(Ordering::Relaxed)
    }
}

impl Claimant for ClusterOnDisk {
    fn cluster_id(&self) -> Option<Uuid> {
        Some(self.cluster_id)
    }

    fn claim(&self) -> Option<ClusterClaim> {
        let empty = || ClusterClaim { cluster_id: self.cluster_id, ..ClusterClaim::default() };
        let mut claim = self.claim_of_snapshot().unwrap_or_else(empty);
        claim.identities.extend(self.identities.read().all());
        claim.tenants.extend(creation_times(&self.root));
        Some(claim)
    }
}

impl ClusterOnDisk {
    /// A restored disk has nothing but a snapshot until its node starts.
    fn claim_of_snapshot(&self) -> Option<ClusterClaim> {
        let files = fs::read_dir(self.root.join("raft/snapshots")).ok()?.flatten();
        let mut claims =
            files.filter_map(|file| ClusterClaim::of_image(Archive::read(&file.path()).ok()?.image()));
        claims.find(|claim| claim.cluster_id == self.cluster_id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_exists_while_the_cluster_is_refused() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("refused");
        for is_refused in [false, true, true, false] {
            store_refusal(&path, is_refused).unwrap();
            assert_eq!(path.exists(), is_refused);
            assert_eq!(fs::read_dir(directory.path()).unwrap().count(), usize::from(is_refused));
        }
    }
}
