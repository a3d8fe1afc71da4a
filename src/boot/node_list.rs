//! Reads `CLUSTER_NODES`, `CLUSTER_LEARNERS` and `LEADER_REDIRECTS` again while the process runs (`CLUSTER_FOLLOW_NODES`).
//!
//! Every other setting counts from the next start. While the files have an error, the lists in use stay.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use hellojohn_cluster::ControlPlane;
use hellojohn_config::sections::cluster::NodeName;
use hellojohn_config::{Config, ConfigErrors, Flag};
use hellojohn_http::server::error::leader::LeaderRedirects;

use super::raft;

/// How often the files are read.
pub(super) const EVERY: Duration = Duration::from_secs(2);
/// Time limit for reading them.
pub(super) const LIMIT: Duration = Duration::from_secs(10);

/// Reads the configuration from the sources that the process was started with. The flags win over them. Blocks on the disk.
#[derive(Clone)]
pub struct ConfigReader(pub Arc<dyn Fn(Vec<Flag>) -> Result<Config, ConfigErrors> + Send + Sync>);

impl ConfigReader {
    pub(super) async fn read(self, flags: Vec<Flag>) -> Result<Config, String> {
        let read = tokio::task::spawn_blocking(move || (self.0)(flags)).await;
        read.map_err(|error| error.to_string())?.map_err(|errors| errors.to_string())
    }
}

impl fmt::Debug for ConfigReader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ConfigReader")
    }
}

/// Reads the configuration once, and uses its lists of nodes.
///
/// # Errors
/// Why the lists are not used.
pub(super) async fn reload(
    reader: ConfigReader,
    plane: &ControlPlane,
    redirects: &LeaderRedirects,
) -> Result<(), String> {
    let cluster = reader.read(Vec::new()).await?.cluster;
    let embedded = cluster.embedded.as_ref().ok_or("CLUSTER_MODE is off now, which needs a restart")?;
    if plane.node().change_node_list(raft::node_list(embedded))? {
        let nodes: Vec<&str> = embedded.nodes.keys().map(NodeName::as_str).collect();
        tracing::info!(nodes = nodes.join(","), "a new CLUSTER_NODES is in use");
    }
    redirects.reload(&cluster);
    Ok(())
}
