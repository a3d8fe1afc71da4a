//! The public URL of a cluster member that has none configured.
//!
//! In a new cluster it is the global issuer, on which all nodes agree. An older cluster keeps the URL of each node's own
//! listener, because passkeys and identity providers may have it. Only the replicated state tells which case this is,
//! so the configuration is read again after the control plane has started.

use std::sync::Arc;
use std::time::Duration;

use hellojohn_config::{Config, Flag};
use hellojohn_raft::Node;
use tokio::time::timeout;

use super::ConfigReader;

/// Time limit for a member to load its state from its disk.
const LOAD_TIMEOUT: Duration = Duration::from_secs(30);
/// Time limit for a new node to get the state of a cluster that exists. Nothing is served meanwhile.
const JOIN_TIMEOUT: Duration = Duration::from_secs(5);

/// `config`, with the global issuer as its public URL if that is the default of this node's cluster.
pub(super) async fn with_cluster_default(
    config: Arc<Config>,
    node: &Node,
    reader: Option<ConfigReader>,
) -> Arc<Config> {
    let Some(reader) = reader.filter(|_| config.lacks_public_url) else { return config };
    let Some(url) = cluster_default(node).await else { return config };
    let flags = vec![Flag { key: "server.public_url".to_owned(), value: url.clone() }];
    match reader.read(flags).await {
        Ok(completed) => {
            tracing::info!(url, "SERVER_PUBLIC_URL is not set; the public URL is the issuer of the cluster");
            Arc::new(Config { lacks_public_url: true, ..completed })
        }
        Err(reason) => {
            tracing::warn!(url, reason, "the issuer cannot be the public URL; set SERVER_PUBLIC_URL");
            config
        }
    }
}

async fn cluster_default(node: &Node) -> Option<String> {
    let is_member = node.status().await.waiting.is_none();
    let mut views = node.views();
    let formed = views.wait_for(|view| view.formation().is_some_and(|formation| !formation.is_new()));
    let waited = async {
        tokio::select! {
            _ = formed => {}
            _ = node.failed() => {}
        }
    };
    let _in_time = timeout(if is_member { LOAD_TIMEOUT } else { JOIN_TIMEOUT }, waited).await;
    let view = node.view();
    // If this guess is wrong, `/readyz` warns, and the next start has the state.
    let is_shared = view.formation().map_or(!is_member, |formation| formation.shares_public_url());
    is_shared.then(|| view.global_issuer().to_owned())
}
