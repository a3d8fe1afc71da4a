//! How a node gives up its disk: because peers refuse it, or because a majority has another state.

use std::sync::Arc;

use crate::network::PeerRefusal;
use crate::node_shared::NodeShared;
use crate::raft_instance::RaftInstance;

/// Stops Raft and gives up the disk, together with the votes and acknowledgements that are on it.
pub(super) async fn replace_disk(shared: &Arc<NodeShared>, running: &RaftInstance) -> Result<(), String> {
    running.stop().await;
    shared.running.store(None);
    shared.views.hide_next_machine();
    set_disk_aside(shared).await
}

/// Moves `raft/` aside. The node then joins as with an empty disk. The files stay until the new state is there.
pub(super) async fn set_disk_aside(shared: &Arc<NodeShared>) -> Result<(), String> {
    let aside = shared.replace_raft_dir().await?;
    shared.local.forget_final_refusal();
    tracing::warn!(old = %aside.display(), "this node begins anew with the leader's state; its old raft/ is kept");
    Ok(())
}

/// Resolves when a peer has refused this disk for good.
pub(super) async fn disk_refused(shared: &NodeShared) -> PeerRefusal {
    let mut said = shared.local.final_refusal();
    let refusal = said.wait_for(Option::is_some).await.ok().and_then(|refusal| refusal.clone());
    match refusal {
        Some(refusal) => refusal,
        None => std::future::pending().await,
    }
}

/// Whether the node goes on without its refused disk; else why it ends. Where the members follow the node list, a
/// removed node may be listed again, and no operator is there to empty its disk.
pub(super) fn may_begin_anew(shared: &NodeShared, refusal: &PeerRefusal) -> Result<(), String> {
    if shared.settings.follows_nodes() && matches!(refusal, PeerRefusal::Superseded { by: None, .. }) {
        tracing::warn!(%refusal, "this node was removed; it joins again when the others list it");
        return Ok(());
    }
    Err(refused_disk_reason(refusal))
}

fn refused_disk_reason(why: &PeerRefusal) -> String {
    format!(
        "this disk is no longer one of the cluster's: {why}. To let the node in again, move its raft/ aside and start it; if \
         it was removed, run `hellojohn cluster members add` with its name besides. See docs/operate/ha.md, \"A node comes back\"."
    )
}
