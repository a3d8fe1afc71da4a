//! The state that the tasks of a node share.

use std::fmt;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use arc_swap::ArcSwapOption;
use tokio::sync::{Notify, watch};
use tokio_util::sync::CancellationToken;
use uuid::Uuid;

use crate::forward::{ForwardHandler, ForwardPools};
use crate::identity::{IdentityStore, JoinPromise, master_keys};
use crate::lifecycle::messages::{FormationProbe, PromiseRequest, ReportedState};
use crate::lifecycle::start::OpenDisk;
use crate::lifecycle::state::LifecycleState;
use crate::log;
use crate::machine::Views;
use crate::network::{Contacts, Dialer, LocalNode, PeerTls, StaleDisks};
use crate::offline;
use crate::peer_clocks::PeerClocks;
use crate::raft_instance::RaftInstance;
use crate::settings::{NodeMode, NodeSettings};
use crate::state_check::StateCheck;

/// The state that the tasks of a node share.
pub(crate) struct NodeShared {
    pub(crate) settings: NodeSettings,
    pub(crate) raft_dir: PathBuf,
    pub(crate) local: Arc<LocalNode>,
    pub(crate) dialer: Arc<Dialer>,
    /// Certificates of the peer connections; none without TLS.
    pub(crate) tls: Option<Arc<PeerTls>>,
    pub(crate) contacts: Arc<Contacts>,
    /// When each peer last sent an append or a snapshot chunk, which only a leader does.
    pub(crate) appends: Contacts,
    /// Members whose log lacks entries that they acknowledged.
    pub(crate) stale_disks: Arc<StaleDisks>,
    pub(crate) running: ArcSwapOption<RaftInstance>,
    pub(crate) stop: CancellationToken,
    /// Wakes the forming task when this node has promised to join a cluster.
    pub(crate) promised: Notify,
    /// Wakes the task that maintains the members.
    pub(crate) members_changed: Notify,
    /// Raft refuses a change of the members during another, so nodes that join together take turns.
    pub(crate) learner_turn: tokio::sync::Mutex<()>,
    /// Why the node is not in a cluster yet.
    pub(crate) waiting: ArcSwapOption<String>,
    /// Answers requests that other nodes forward.
    pub(crate) forward_handler: OnceLock<Arc<dyn ForwardHandler>>,
    /// Connections for requests that this node forwards.
    pub(crate) forward_pools: ForwardPools,
    /// The peers' clocks, while this node leads.
    pub(crate) clocks: PeerClocks,
    /// Whether this node's state is equal to that of the others.
    pub(crate) state_check: StateCheck,
    identity: std::sync::Mutex<IdentityStore>,
    orphaned: AtomicBool,
    /// Whether the disk records the fingerprints of its master keys.
    master_keys_recorded: AtomicBool,
    pub(crate) views: Views,
    pub(crate) fatal: watch::Sender<Option<String>>,
}

impl fmt::Debug for NodeShared {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("NodeShared").field("name", &self.settings.name).finish_non_exhaustive()
    }
}

impl NodeShared {
    pub(crate) fn new(
        settings: NodeSettings,
        disk: OpenDisk,
        local: Arc<LocalNode>,
        dialer: Arc<Dialer>,
        tls: Option<Arc<PeerTls>>,
        views: Views,
    ) -> Self {
        let (fatal, _) = watch::channel(None);
        Self {
            settings,
            raft_dir: disk.raft_dir,
            local,
            dialer,
            tls,
            contacts: Arc::default(),
            appends: Contacts::default(),
            stale_disks: Arc::default(),
            running: ArcSwapOption::empty(),
            stop: CancellationToken::new(),
            promised: Notify::new(),
            members_changed: Notify::new(),
            learner_turn: tokio::sync::Mutex::new(()),
            forward_handler: OnceLock::new(),
            forward_pools: ForwardPools::default(),
            clocks: PeerClocks::default(),
            state_check: StateCheck::default(),
            waiting: ArcSwapOption::empty(),
            identity: std::sync::Mutex::new(disk.identity),
            orphaned: AtomicBool::new(disk.orphaned),
            master_keys_recorded: AtomicBool::new(disk.master_keys_recorded),
            views,
            fatal,
        }
    }

    fn identity(&self) -> std::sync::MutexGuard<'_, IdentityStore> {
        self.identity.lock().unwrap_or_else(std::sync::PoisonError::into_inner)
    }

    /// How far this disk is bound to a cluster.
    ///
    /// # Errors
    /// When the marker contradicts itself.
    pub(crate) fn state(&self) -> Result<LifecycleState, String> {
        LifecycleState::of(self.identity().identity())
    }

    /// What this node tells its peers while a cluster forms.
    pub(crate) fn probe(&self) -> FormationProbe {
        let state = match self.state() {
            Ok(LifecycleState::Pristine) if !self.orphaned.load(Ordering::Relaxed) => ReportedState::Pristine,
            // A node with a contradictory marker founds nothing either.
            Ok(LifecycleState::Pristine) | Err(_) => ReportedState::Orphaned,
            Ok(LifecycleState::Promised(founding)) => {
                ReportedState::Promised { cluster_id: founding.cluster_id }
            }
            Ok(LifecycleState::Joining { cluster_id, .. }) => ReportedState::Joining { cluster_id },
            Ok(LifecycleState::Member { cluster_id, .. }) => ReportedState::Member { cluster_id },
        };
        let bootstrap = match &self.settings.mode {
            NodeMode::Single => false,
            NodeMode::Embedded(embedded) => embedded.bootstrap,
        };
        FormationProbe {
            name: self.settings.name.clone(),
            state,
            bootstrap,
            nodes_hash: self.settings.nodes_hash(),
            fingerprints: self.settings.fingerprints.clone(),
        }
    }

    /// Changes the disk on a blocking thread. Peers then see the cluster and the Raft id that it has now.
    async fn change_disk<T, F>(self: &Arc<Self>, change: F) -> Result<T, String>
    where
        T: Send + 'static,
        F: FnOnce(&Self) -> Result<T, String> + Send + 'static,
    {
        let shared = Arc::clone(self);
        let changed =
            tokio::task::spawn_blocking(move || change(&shared)).await.map_err(|e| e.to_string())??;
        self.local.set_member_id(self.state()?.member_id(&self.settings.name));
        Ok(changed)
    }

    /// Promises to join exactly this cluster. The promise is on disk when this returns `Ok`. Idempotent.
    pub(crate) async fn promise(self: &Arc<Self>, request: PromiseRequest) -> Result<(), String> {
        let promise = JoinPromise {
            cluster_id: request.cluster_id.to_string(),
            formed_by: request.formed_by,
            raft_ids: request.members,
        };
        self.change_disk(move |shared| {
            if shared.orphaned.load(Ordering::Relaxed) {
                return Err("raft/ is empty but tenants/ or keys/ are not".to_owned());
            }
            shared.identity().promise(promise).map_err(|e| e.to_string())
        })
        .await?;
        self.promised.notify_one();
        Ok(())
    }

    /// Records the Raft id that the leader gave this node. On disk when this returns `Ok`.
    pub(crate) async fn join(
        self: &Arc<Self>,
        cluster_id: Uuid,
        raft_id: u64,
        incarnation: u64,
    ) -> Result<(), String> {
        self.change_disk(move |shared| {
            shared.identity().join(&cluster_id.to_string(), raft_id, incarnation).map_err(|e| e.to_string())
        })
        .await
    }

    /// Drops the Raft id that the leader gave this node, because the log that belongs to it was lost. On disk
    /// when this returns `Ok`.
    pub(crate) async fn give_up_joining(self: &Arc<Self>) -> Result<(), String> {
        self.change_disk(|shared| shared.identity().give_up_joining().map_err(|e| e.to_string())).await
    }

    /// Records that the node is a member of this cluster. Idempotent.
    pub(crate) async fn become_member(
        self: &Arc<Self>,
        cluster_id: Uuid,
        raft_id: u64,
    ) -> Result<(), String> {
        self.change_disk(move |shared| {
            let mut identity = shared.identity();
            let incarnation = identity.identity().incarnation.max(1);
            identity.become_member(&cluster_id.to_string(), raft_id, incarnation).map_err(|e| e.to_string())
        })
        .await
    }

    /// Moves `raft/` aside and replaces it by an empty one that founds no cluster. Raft must have stopped.
    /// Returns where the old one is, when the change is on disk.
    pub(crate) async fn replace_raft_dir(self: &Arc<Self>) -> Result<PathBuf, String> {
        // Set before peers can ask: its files belong to a cluster.
        self.orphaned.store(true, Ordering::Relaxed);
        self.change_disk(|shared| {
            let (settings, now) = (&shared.settings, shared.settings.now.now());
            let _closed =
                log::lock_closed(&shared.raft_dir.join("log")).map_err(|error| error.to_string())?;
            let mut identity = shared.identity();
            let aside = offline::replace_raft_dir(&settings.root, &settings.name, "begin-anew", now)
                .map_err(|error| error.to_string())?;
            *identity = IdentityStore::load_or_create(&shared.raft_dir, &settings.name)
                .map_err(|error| error.to_string())?;
            Ok(aside)
        })
        .await
    }

    /// Whether the disk records the fingerprints of its master keys.
    pub(crate) fn master_keys_recorded(&self) -> bool {
        self.master_keys_recorded.load(Ordering::Relaxed)
    }

    /// Records the fingerprints of this node's master keys, once. On disk when this returns `Ok`.
    pub(crate) async fn record_master_keys(self: &Arc<Self>) -> Result<(), String> {
        if self.master_keys_recorded() {
            return Ok(());
        }
        self.change_disk(|shared| {
            master_keys::store(&shared.raft_dir, &shared.settings.fingerprints).map_err(|e| e.to_string())
        })
        .await?;
        self.master_keys_recorded.store(true, Ordering::Relaxed);
        Ok(())
    }

    /// Reports that the node must end. The first reason is kept.
    pub(crate) fn fail(&self, why: String) {
        self.fatal.send_if_modified(|fatal| {
            let first = fatal.is_none();
            if first {
                tracing::error!(reason = why, "this node cannot go on");
                *fatal = Some(why);
            }
            first
        });
    }

    /// Sets the reason why the node waits. Logged when it changes.
    pub(crate) fn set_waiting_reason(&self, why: Option<String>) {
        let before = self.waiting.swap(why.clone().map(Arc::new));
        match why {
            Some(why) if before.as_deref() != Some(&why) => tracing::warn!(why, "not in a cluster yet"),
            Some(_) | None => {}
        }
    }
}
