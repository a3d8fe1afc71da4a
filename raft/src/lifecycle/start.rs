//! How a node starts: open the disk, open the listener, then form or join a cluster or continue as a member.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use hellojohn_control::{FORMAT, Timestamp};
use tokio_util::task::TaskTracker;

use super::disk_check::explain_other_name;
use super::state::LifecycleState;
use super::supervisor;
use crate::durable;
use crate::identity::{IdentityStore, master_keys};
use crate::machine::Views;
use crate::membership::{format_age, format_raise};
use crate::network::{AddressBook, ClientLimits, Dialer, LocalNode, PeerSecurity, PeerServer, ServerLimits};
use crate::node::Node;
use crate::node_shared::NodeShared;
use crate::peer_requests::PeerRequests;
use crate::projection::{Projector, ProjectorSettings, has_foreign_files};
use crate::raft_instance::NodeStartError;
use crate::settings::{EmbeddedSettings, NodeMode, NodeSettings, NowFn};

/// Starts a node; see [`Node::start`].
pub(crate) async fn start(settings: NodeSettings) -> Result<Node, NodeStartError> {
    let disk = open_disk(&settings).await?;
    let formats = BTreeMap::from([
        ("log".to_owned(), 1),
        ("snapshot".to_owned(), 1),
        (format_raise::STATE_FORMAT.to_owned(), u32::from(FORMAT)),
    ]);
    let local = LocalNode::new(&settings.name, env!("CARGO_PKG_VERSION"), formats);
    let local =
        Arc::new(local.with_format_known_since(disk.format_known_since).with_issuer(settings.issuer.clone()));
    local.set_member_id(disk.state.member_id(&settings.name));
    let security = security(&settings)?;
    let addresses = match &settings.mode {
        NodeMode::Single => AddressBook::default(),
        NodeMode::Embedded(embedded) => embedded.nodes.clone(),
    };
    let dialer = Dialer::new(Arc::clone(&local), security.clone(), addresses, ClientLimits::default());
    let views = Views::empty(settings.issuer.clone());
    let projector = Projector::start(
        settings.root.clone(),
        views.subscribe(),
        ProjectorSettings { scan_interval: settings.scan_interval, now: projector_clock(&settings.now) },
    )?;
    let tls = match &security {
        PeerSecurity::Tls(tls) => Some(Arc::clone(tls)),
        PeerSecurity::PlainLoopback | PeerSecurity::PlainAnywhere => None,
    };
    let shared = Arc::new(NodeShared::new(settings, disk, local, dialer, tls, views));
    let server = listen(&shared, security).await?;
    let tasks = TaskTracker::new();
    let node = Node::new(shared, projector, server, tasks.clone());
    tasks.spawn(supervisor::run(node.clone()));
    Ok(node)
}

/// The checked content of a node's disk.
pub(crate) struct OpenDisk {
    pub(crate) raft_dir: PathBuf,
    pub(crate) identity: IdentityStore,
    state: LifecycleState,
    /// Its `raft/` is empty, but it has files of a control plane.
    pub(crate) orphaned: bool,
    /// It records the fingerprints of its master keys, and they match this node's.
    pub(crate) master_keys_recorded: bool,
    /// Since when releases run on it that know this release's newest format.
    format_known_since: Timestamp,
}

async fn open_disk(settings: &NodeSettings) -> Result<OpenDisk, NodeStartError> {
    let (settings, now) = (settings.clone(), settings.now.now());
    tokio::task::spawn_blocking(move || {
        let NodeSettings { name, root, fingerprints, secondary_fingerprints: secondary, .. } = &settings;
        let raft_dir = root.join("raft");
        durable::create_dir_all_durably(&raft_dir)?;
        let recorded = format_age::read(&raft_dir, now);
        let identity = IdentityStore::load_or_create(&raft_dir, name)
            .map_err(|error| explain_other_name(error, &settings, &std::env::temp_dir()))?;
        let format_known_since = recorded.unwrap_or(now);
        format_age::write(&raft_dir, format_known_since);
        let master_keys_recorded = master_keys::check(&raft_dir, fingerprints, secondary.as_ref())?;
        let state = LifecycleState::of(identity.identity()).map_err(NodeStartError::Storage)?;
        let orphaned = state == LifecycleState::Pristine && has_foreign_files(root)?;
        Ok(OpenDisk { raft_dir, identity, state, orphaned, master_keys_recorded, format_known_since })
    })
    .await
    .map_err(|e| NodeStartError::Storage(e.to_string()))?
}

fn security(settings: &NodeSettings) -> Result<PeerSecurity, NodeStartError> {
    let NodeMode::Embedded(EmbeddedSettings { tls, allow_plaintext, .. }) = &settings.mode else {
        return Ok(PeerSecurity::PlainLoopback);
    };
    Ok(match tls {
        Some(tls) => {
            let identity = tls.identity(&settings.name, settings.now.now())?;
            identity.warn_of_expired_authorities();
            if let Some(reason) = identity.describe_expiry(settings.now.now()) {
                tracing::error!(reason, "this node starts cut off from its peers");
            }
            PeerSecurity::Tls(Arc::new(identity))
        }
        None if *allow_plaintext => PeerSecurity::PlainAnywhere,
        None => PeerSecurity::PlainLoopback,
    })
}

async fn listen(
    shared: &Arc<NodeShared>,
    security: PeerSecurity,
) -> Result<Option<PeerServer>, NodeStartError> {
    let NodeMode::Embedded(embedded) = &shared.settings.mode else { return Ok(None) };
    let handler = Arc::new(PeerRequests(Arc::clone(shared)));
    let addr = embedded.bind.to_string();
    let server =
        PeerServer::bind(&addr, Arc::clone(&shared.local), security, handler, ServerLimits::default())
            .await?;
    tracing::info!(addr = %server.local_addr(), "listening for peers");
    Ok(Some(server))
}

fn projector_clock(now: &NowFn) -> crate::projection::ProjectorClock {
    let now = now.clone();
    Arc::new(move || now.now())
}
