//! Files and settings of the nodes of a drill.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use hellojohn_harness::cluster::{NodeCluster, NodePlace};

use crate::net::{MAX_NODES, NODES};
use crate::shell;

const NAMES: [&str; MAX_NODES] = ["node1", "node2", "node3", "node4", "node5"];

/// `NODE_ID` of a node.
pub fn name(node: usize) -> &'static str {
    NAMES.get(node).copied().unwrap_or_default()
}

/// What the nodes are started with.
#[derive(Debug)]
pub struct DrillSettings {
    /// The nodes, with their program, directory and environment.
    pub nodes: NodeCluster,
    /// File systems in memory, by directory relative to that of the nodes, with their megabytes.
    pub mounts: BTreeMap<String, u64>,
    /// Environment of the command that makes the certificates.
    pub making_certificates: BTreeMap<String, String>,
}

impl DrillSettings {
    /// Settings as they ship, for a program under test and a directory of everything.
    pub fn new(binary: &Path, work: &Path) -> Self {
        let nodes = NodeCluster::new(binary, work);
        let mut settings = Self { nodes, mounts: BTreeMap::new(), making_certificates: BTreeMap::new() };
        settings.set_node_count(NODES);
        settings
    }

    /// Replaces the nodes by this many new ones.
    pub fn set_node_count(&mut self, count: usize) {
        self.nodes.nodes = NAMES.into_iter().take(count).map(|name| (name, NodePlace::default())).collect();
    }

    /// Sets an environment variable of all nodes.
    pub fn set(&mut self, name: &str, value: &str) {
        self.nodes.set(name, value);
    }

    /// Sets an environment variable of one node.
    pub fn set_own(&mut self, node: usize, name: &str, value: &str) {
        if let Some(place) = self.nodes.nodes.get_mut(self::name(node)) {
            place.env.insert(name.to_owned(), value.to_owned());
        }
    }

    /// Directory of the certificates.
    pub fn certificates(&self) -> PathBuf {
        self.nodes.certificates()
    }

    pub(super) async fn make_certificates(&self) -> Result<(), String> {
        // An earlier run may have kept its files, or been interrupted.
        self.unmount().await;
        let work = &self.nodes.dir;
        if work.exists() {
            std::fs::remove_dir_all(work)
                .map_err(|error| format!("cannot remove {}: {error}", work.display()))?;
        }
        std::fs::create_dir_all(work).map_err(|error| format!("cannot make {}: {error}", work.display()))?;
        let names: Vec<&str> = self.nodes.nodes.keys().copied().collect();
        self.nodes.make_certificates(&names, &self.making_certificates)
    }

    /// Mounts the file systems.
    pub(super) async fn prepare(&self) -> Result<(), String> {
        // In order, so that one may lie in another.
        for (directory, megabytes) in &self.mounts {
            let path = self.nodes.dir.join(directory);
            std::fs::create_dir_all(&path)
                .map_err(|error| format!("cannot make {}: {error}", path.display()))?;
            let options = format!("size={megabytes}m,mode=700");
            shell::run("mount", &["-t", "tmpfs", "-o", &options, "hjd", &path.display().to_string()]).await?;
        }
        Ok(())
    }

    pub(super) async fn unmount(&self) {
        for directory in self.mounts.keys().rev() {
            let path = self.nodes.dir.join(directory).display().to_string();
            // Fails only if it is not mounted.
            let _gone = shell::run("umount", &["-l", &path]).await;
        }
    }
}
