//! A running Raft instance on this disk: log, machine, network and proposals.

use std::fmt;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use hellojohn_control::View;
use openraft::storage::RaftLogStorage as _;
use openraft::{Config, SnapshotPolicy};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::archive;
use crate::consensus::core_watch::{self, CoreWatch};
use crate::consensus::follower_lag::LogGrowth;
use crate::consensus::linearizable_reads::ReadRounds;
use crate::consensus::process_heartbeat::LastProcessHeartbeat;
use crate::flush_watchdog::{FlushWatchdog, end_process};
use crate::log::{LogDurability, LogHandle, LogStore};
use crate::machine::{SnapshotWriter, StateMachine, Views};
use crate::network::ReplicationGate;
use crate::network::raft_network::{EntrySender, PeerNetwork};
use crate::propose::ProposalQueue;
use crate::settings::NodeSettings;
use crate::snapshot::SnapshotStore;
use crate::types::{LogId, Metrics, Raft, TypeConfig};

/// A follower that lacks more entries than this is sent a snapshot. No more than are kept behind a snapshot,
/// or a follower would ask for purged entries.
const KEEP_BEHIND_SNAPSHOT: u64 = 1_000;

/// Time limit for stopping Raft's core.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// The Raft id under which a node takes part.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RaftIdentity {
    pub(crate) raft_id: u64,
    /// Whether it took part before. Then a log without a vote was lost.
    pub(crate) is_known_member: bool,
}

pub(crate) struct RaftInstance {
    pub(crate) raft: Raft,
    pub(crate) proposals: ProposalQueue,
    pub(crate) views: Views,
    pub(crate) log: LogHandle,
    /// Last entry that this disk knew to be committed when the node started. The node is ready once it has
    /// applied it.
    pub(crate) committed_at_start: Option<LogId>,
    caught_up: AtomicBool,
    /// Whether the state is current enough to serve users.
    ready: AtomicBool,
    /// When Raft's core last made progress.
    pub(crate) core_watch: Arc<CoreWatch>,
    /// When the leader's process last sent a heartbeat.
    pub(crate) last_heartbeat: Arc<LastProcessHeartbeat>,
    /// Closed while this node leads without a quorum.
    pub(crate) gate: Arc<ReplicationGate>,
    pub(crate) entry_sender: Arc<EntrySender>,
    pub(crate) log_growth: LogGrowth,
    pub(crate) read_rounds: ReadRounds,
    flushes: Mutex<Option<FlushWatchdog>>,
    snapshots: SnapshotWriter,
    /// Ends the task that writes proposals.
    end_proposals: CancellationToken,
}

impl fmt::Debug for RaftInstance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Running")
            .field("committed_at_start", &self.committed_at_start)
            .finish_non_exhaustive()
    }
}

/// Why a node cannot start.
#[derive(Debug, thiserror::Error)]
pub enum NodeStartError {
    #[error(transparent)]
    Log(#[from] crate::log::LogError),
    #[error(transparent)]
    Snapshot(#[from] crate::snapshot::SnapshotError),
    /// The disk belongs to another node.
    #[error(transparent)]
    Identity(#[from] crate::identity::IdentityError),
    #[error(transparent)]
    Bind(#[from] crate::network::PeerBindError),
    #[error(transparent)]
    Tls(#[from] crate::network::PeerTlsError),
    /// A state or vote on disk cannot be used.
    #[error("{0}")]
    Storage(String),
    /// A file or directory cannot be used.
    #[error("CONTROL_PLANE_FS_ROOT: {0}")]
    Io(#[from] std::io::Error),
    #[error("{0}")]
    Settings(String),
    /// An operator must decide first.
    #[error("{0}")]
    NeedsOperator(String),
    /// The node is a member of a cluster, but its log is lost.
    #[error(
        "{dir}/identity.json says that this node is a member of a cluster, but {dir}/log is empty: the log was lost. \
         Keep the node stopped and see docs/operate/ha.md, \"A node comes back\"."
    )]
    LostLog {
        /// The Raft directory.
        dir: String,
    },
}

impl NodeStartError {
    /// Whether the settings are wrong, so that a restart with the same ones fails too.
    pub fn is_configuration(&self) -> bool {
        use crate::identity::IdentityError;
        use crate::network::PeerTlsError;
        match self {
            // A clock that is behind at boot is corrected soon.
            Self::Tls(error) => !matches!(error, PeerTlsError::NotYetValid { .. }),
            Self::Identity(error) => {
                matches!(error, IdentityError::WrongNode { .. } | IdentityError::OtherMasterKey { .. })
            }
            Self::Settings(_) => true,
            Self::Log(_)
            | Self::Snapshot(_)
            | Self::Bind(_)
            | Self::Storage(_)
            | Self::Io(_)
            | Self::NeedsOperator(_)
            | Self::LostLog { .. } => false,
        }
    }
}

impl RaftInstance {
    /// Opens the log and snapshots below `raft_dir` and starts Raft. Its tasks run on `tasks` until
    /// [`Self::stop`].
    pub(crate) async fn start(
        settings: &NodeSettings,
        raft_dir: &Path,
        identity: RaftIdentity,
        tasks: &TaskTracker,
        network: PeerNetwork,
        views: Views,
    ) -> Result<Self, NodeStartError> {
        let (mut store, snapshots) = open(raft_dir).await?;
        if identity.is_known_member {
            refuse_lost_log(&mut store, raft_dir).await?;
        }
        store.set_owner(identity.raft_id);
        let (entry_sender, gate) = (network.entry_sender(), network.gate());
        store.set_listener(Arc::<EntrySender>::clone(&entry_sender));
        let log = store.handle();
        let storage = |e: crate::types::StorageError| NodeStartError::Storage(e.to_string());
        let committed_at_start = store.read_committed().await.map_err(storage)?;
        let writer = SnapshotWriter::new(Arc::new(snapshots), settings.now.clone());
        let machine =
            StateMachine::open(settings.issuer.clone(), writer.clone(), views.clone()).map_err(storage)?;
        check_continuity(&mut store, &machine).await?;
        purge_before_snapshot(&mut store, &machine).await.map_err(storage)?;
        let config = Arc::new(config(settings)?);
        let raft = Raft::new(identity.raft_id, config, network, store, machine)
            .await
            .map_err(|e| NodeStartError::Storage(e.to_string()))?;
        let (core_watch, end_proposals) = (Arc::new(CoreWatch::new()), CancellationToken::new());
        tasks.spawn(core_watch::follow_metrics(
            raft.metrics(),
            Arc::clone(&core_watch),
            end_proposals.clone(),
        ));
        let (proposals, writing) = ProposalQueue::new(raft.clone(), views.clone(), settings.write_timeout);
        let end = end_proposals.clone();
        tasks.spawn(async move { end.run_until_cancelled(writing).await });
        let flushes = FlushWatchdog::start(log.clone(), settings.flush_patience, end_process)?;
        let flushes = Mutex::new(Some(flushes));
        let caught_up = AtomicBool::new(false);
        Ok(Self {
            raft,
            proposals,
            views,
            log,
            committed_at_start,
            caught_up,
            ready: AtomicBool::new(false),
            core_watch,
            last_heartbeat: Arc::default(),
            gate,
            entry_sender,
            log_growth: LogGrowth::default(),
            read_rounds: ReadRounds::default(),
            flushes,
            snapshots: writer,
            end_proposals,
        })
    }

    pub(crate) fn metrics(&self) -> Metrics {
        self.raft.metrics().borrow().clone()
    }

    pub(crate) fn view(&self) -> Arc<View> {
        self.views.load()
    }

    /// Whether the state contains everything that this disk knew to be committed when the node started.
    pub(crate) fn caught_up(&self) -> bool {
        // Called by every request. Stays true once it is true.
        if self.caught_up.load(Ordering::Relaxed) {
            return true;
        }
        let applied = self.raft.metrics().borrow().last_applied;
        let caught_up = self
            .committed_at_start
            .is_none_or(|at_start| applied.is_some_and(|id| id.index >= at_start.index));
        self.caught_up.store(caught_up, Ordering::Relaxed);
        caught_up
    }

    /// Records that the state is current enough to serve users: it belongs to the right cluster and contains
    /// everything that this disk knew to be committed and, on an admitted node, everything that the leader
    /// had.
    pub(crate) fn mark_ready(&self) {
        self.ready.store(true, Ordering::Relaxed);
    }

    /// Whether [`Self::mark_ready`] was called.
    pub(crate) fn is_ready(&self) -> bool {
        self.ready.load(Ordering::Relaxed)
    }

    /// Stops Raft and its tasks. With time limits, because a disk that hangs blocks Raft's core.
    pub(crate) async fn stop(&self) {
        match tokio::time::timeout(STOP_TIMEOUT, self.raft.shutdown()).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => tracing::error!(%error, "raft did not stop cleanly"),
            Err(_) => tracing::error!("raft did not stop in time; its disk may hang"),
        }
        if tokio::time::timeout(STOP_TIMEOUT, self.snapshots.close()).await.is_err() {
            tracing::warn!("a snapshot is still being written; the next start sweeps what is left of it");
        }
        self.end_proposals.cancel();
        // Dropping it joins its thread, which ends at once.
        drop(self.flushes.lock().unwrap_or_else(PoisonError::into_inner).take());
    }
}

async fn open(raft_dir: &Path) -> Result<(LogStore<TypeConfig>, SnapshotStore), NodeStartError> {
    let dir = raft_dir.to_owned();
    tokio::task::spawn_blocking(move || {
        let snapshots = SnapshotStore::open(&dir.join("snapshots"), archive::MAX_BYTES)?;
        let log = LogStore::open_covered(&dir.join("log"), LogDurability::Synced, snapshots.covered())?;
        Ok((log, snapshots))
    })
    .await
    .map_err(|e| NodeStartError::Storage(e.to_string()))?
}

/// A member has saved a vote before it became one. Without a vote its log is lost, and with it the entries
/// that it acknowledged: the node could help to elect a leader without those writes.
async fn refuse_lost_log(store: &mut LogStore<TypeConfig>, raft_dir: &Path) -> Result<(), NodeStartError> {
    let vote = store.read_vote().await.map_err(|e| NodeStartError::Storage(e.to_string()))?;
    if vote.is_some() {
        return Ok(());
    }
    Err(NodeStartError::LostLog { dir: raft_dir.display().to_string() })
}

/// If the log begins after the end of the snapshot, entries are missing, and nothing may be served.
async fn check_continuity(
    store: &mut LogStore<TypeConfig>,
    machine: &StateMachine,
) -> Result<(), NodeStartError> {
    let state = store.get_log_state().await.map_err(|e| NodeStartError::Storage(e.to_string()))?;
    let purged = state.last_purged_log_id.map(|id| id.index);
    let applied = machine.last_applied().map(|id| id.index);
    if purged > applied {
        return Err(NodeStartError::Storage(format!(
            "raft/log was purged up to entry {} but the newest usable snapshot ends at {}; keep this node \
             stopped and see docs/operate/ha.md, \"A node comes back\"",
            purged.unwrap_or(0),
            applied.map_or_else(|| "nothing".to_owned(), |index| format!("entry {index}")),
        )));
    }
    Ok(())
}

/// If a crash left the log ending before the snapshot, the log continues after the snapshot. openraft
/// compares whole log ids instead of indexes, and would treat an entry of a later term with a smaller index
/// as the newer one.
async fn purge_before_snapshot(
    store: &mut LogStore<TypeConfig>,
    machine: &StateMachine,
) -> Result<(), crate::types::StorageError> {
    let last = store.get_log_state().await?.last_log_id;
    match machine.last_applied() {
        Some(applied) if last.is_none_or(|last| last.index < applied.index) => store.purge(applied).await,
        _ => Ok(()),
    }
}

fn config(settings: &NodeSettings) -> Result<Config, NodeStartError> {
    let millis = |d: Duration| u64::try_from(d.as_millis()).unwrap_or(u64::MAX);
    let lease = millis(settings.timers.lease());
    let config = Config {
        cluster_name: "hellojohn".to_owned(),
        // `election` triggers heartbeats and elections. These three only set the time limit of an append, the
        // time limit of a vote, and how long a voter that heard from a leader refuses to vote.
        heartbeat_interval: lease.saturating_sub(2).max(1),
        election_timeout_min: lease.saturating_sub(1),
        election_timeout_max: lease,
        enable_heartbeat: false,
        enable_elect: false,
        // For one chunk, which takes 4 s at 1 Mbit/s and may have to wait for the end of a silence.
        install_snapshot_timeout: 10_000 + millis(settings.timers.shortest_silence()),
        // The leader holds each chunk twice, beside the whole snapshot.
        snapshot_max_chunk_size: 512 * 1024,
        // See `compaction`.
        snapshot_policy: SnapshotPolicy::Never,
        max_in_snapshot_log_to_keep: KEEP_BEHIND_SNAPSHOT,
        replication_lag_threshold: settings.snapshot_every.max(KEEP_BEHIND_SNAPSHOT) * 2,
        max_payload_entries: 64,
        ..Config::default()
    };
    config.validate().map_err(|e| NodeStartError::Settings(format!("RAFT_* timers: {e}")))
}
