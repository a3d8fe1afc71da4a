//! The node: one handle for everything that the product needs from the replicated control plane.
//!
//! Owns the listener, Raft, the projector and their tasks. They run on their own runtime, so that a busy
//! product delays no heartbeat.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use hellojohn_control::{Envelope, Image, Timestamp, View};
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tokio::time::Instant;
use tokio_util::task::TaskTracker;
use uuid::Uuid;

use crate::archive::{self, Archive, ArchiveError};
use crate::lifecycle::state::LifecycleState;
use crate::network::{PeerServer, PeerTlsError, RpcKind};
use crate::node_shared::NodeShared;
use crate::projection::{Projector, ProjectorHandle};
use crate::propose::{ProposeError, Proposed};
use crate::raft_instance::{NodeStartError, RaftInstance};
use crate::settings::{NodeMode, NodeSettings, PeerPem};
use crate::status::{self, FsStatus, NodeStatus, PeerStatus, RaftStatus, Role};

/// Time limit for requests of peers when this node stops.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(2);
/// Time limit of a question to Raft's core. After it the status is reported without the answer.
const CORE_TIMEOUT: Duration = Duration::from_millis(200);

/// The answer to a request for the applied index.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct AppliedIndex {
    pub(crate) index: u64,
}

/// A node of the control plane. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Node {
    pub(crate) shared: Arc<NodeShared>,
    pub(crate) projector: ProjectorHandle,
    projection: Arc<std::sync::Mutex<Option<Projector>>>,
    server: Arc<std::sync::Mutex<Option<PeerServer>>>,
    pub(crate) tasks: TaskTracker,
}

impl Node {
    /// Starts a node: checks that the disk belongs to it, opens the listener, and begins to form or join a
    /// cluster or to continue as a member. Must be called inside the runtime that the node is to use.
    ///
    /// # Errors
    /// [`NodeStartError`] names the setting or file and what to do.
    pub fn start(settings: NodeSettings) -> BoxFuture<'static, Result<Self, NodeStartError>> {
        // As an `async fn`, it would be compiled with most of openraft in each crate that awaits it.
        Box::pin(crate::lifecycle::start::start(settings))
    }

    pub(crate) fn new(
        shared: Arc<NodeShared>,
        projector: Projector,
        server: Option<PeerServer>,
        tasks: TaskTracker,
    ) -> Self {
        Self {
            shared,
            projector: projector.handle(),
            projection: Arc::new(std::sync::Mutex::new(Some(projector))),
            server: Arc::new(std::sync::Mutex::new(server)),
            tasks,
        }
    }

    /// `NODE_ID`.
    pub fn name(&self) -> &str {
        &self.shared.settings.name
    }

    /// The newest view. Lock-free.
    pub fn view(&self) -> Arc<View> {
        self.shared.views.load()
    }

    /// A receiver that sees the newest view each time it changes.
    pub fn views(&self) -> watch::Receiver<Arc<View>> {
        self.shared.views.subscribe()
    }

    /// Whether the disk records the fingerprints of its master keys.
    pub fn master_keys_recorded(&self) -> bool {
        self.shared.master_keys_recorded()
    }

    /// Records the fingerprints of the current master keys on the disk. From then on the node refuses to
    /// start with others. To be called when one of the keys is known to be the cluster's.
    ///
    /// # Errors
    /// A text when it cannot be written.
    pub async fn record_master_keys(&self) -> Result<(), String> {
        self.shared.record_master_keys().await
    }

    /// Proposes a command and waits for its outcome.
    ///
    /// # Errors
    /// See [`ProposeError`]. A leader whose quorum is late waits for it, see [`Self::wait_until_writable`], and refuses
    /// before it proposes.
    pub async fn propose(&self, envelope: Envelope) -> Result<Proposed, ProposeError> {
        let running = self.shared.running.load_full().ok_or(ProposeError::Unavailable)?;
        self.shared.wait_until_writable(&running).await?;
        running.proposals.propose(envelope).await
    }

    /// Whether this node's state is current enough to serve users: it has applied everything that its disk
    /// knew to be committed at the start, and after a lost disk everything that the leader had when it
    /// admitted the node.
    pub fn caught_up(&self) -> bool {
        self.shared.running.load().as_ref().is_some_and(|running| running.is_ready())
    }

    /// Whether this node takes writes now.
    ///
    /// # Errors
    /// [`ProposeError::NotLeader`] names the leader if one is known, [`ProposeError::Unavailable`] says that
    /// none is.
    pub fn check_writable(&self) -> Result<(), ProposeError> {
        let running = self.shared.running.load_full().ok_or(ProposeError::Unavailable)?;
        self.shared.check_writable(&running)
    }

    /// Waits while this node leads and its quorum is late, at most until the longest election timeout after
    /// the quorum's last answer.
    pub async fn wait_until_writable(&self) -> Result<(), ProposeError> {
        let running = self.shared.running.load_full().ok_or(ProposeError::Unavailable)?;
        self.shared.wait_until_writable(&running).await
    }

    /// Waits until this node has applied `index`, at most `within`. `false` when it has not by then.
    pub async fn wait_applied(&self, index: u64, within: Duration) -> bool {
        let mut views = self.views();
        tokio::time::timeout(within, views.wait_for(|view| view.applied_index() >= index))
            .await
            .is_ok_and(|changed| changed.is_ok())
    }

    /// Waits until every voter and learner that answers within a second has applied `index`, at most `within`. A dead
    /// node delays nothing.
    pub async fn wait_applied_everywhere(&self, index: u64, within: Duration) {
        let peers = self.shared.settings.peers();
        let asked = peers.iter().map(|name| self.wait_peer_applied(name, index));
        // After the limit the caller continues without the slow ones.
        drop(tokio::time::timeout(within, futures::future::join_all(asked)).await);
    }

    async fn wait_peer_applied(&self, name: &str, index: u64) {
        let client = self.shared.dialer.client(name);
        loop {
            let answer =
                client.call_json::<_, AppliedIndex>(RpcKind::AppliedIndex, &(), Duration::from_secs(1)).await;
            match answer {
                Ok(applied) if applied.index >= index => return,
                Ok(_) => tokio::time::sleep(Duration::from_millis(5)).await,
                Err(error) => {
                    tracing::info!(peer = name, %error, "not waiting for this peer");
                    return;
                }
            }
        }
    }

    /// The applied index, and the SHA-256 of the state there. Nodes with the same index must have the same
    /// hash.
    ///
    /// # Errors
    /// A text when the state cannot be encoded.
    pub fn state_hash(&self) -> Result<(u64, String), String> {
        let applied = self.shared.views.applied_state();
        Ok((applied.view.applied_index(), applied.hash()?))
    }

    /// The applied state as an archive, with its index. Reads nothing from disk and blocks neither writes nor
    /// heartbeats.
    ///
    /// # Errors
    /// When the archive would exceed the maximum size.
    pub async fn archive(&self) -> Result<(u64, Vec<u8>), ArchiveError> {
        let (applied, now) = (self.shared.views.applied_state(), self.shared.settings.now.now());
        let built = tokio::task::spawn_blocking(move || {
            let meta = archive::meta(applied.history.last(), applied.membership.clone());
            let archive = Archive::new(meta, Image::of_view(&applied.view), now);
            let name = format!("{}.snap", archive.index());
            archive.encode(Path::new(&name)).map(|bytes| (archive.index(), bytes))
        });
        built.await.map_err(|error| ArchiveError::Write(std::io::Error::other(error)))?
    }

    /// Resolves with the reason when the node has failed. The process must then end.
    pub async fn failed(&self) -> String {
        let mut fatal = self.shared.fatal.subscribe();
        let reason = match fatal.wait_for(Option::is_some).await {
            Ok(reason) => reason.clone(),
            Err(_) => None,
        };
        reason.unwrap_or_else(|| "the node has gone".to_owned())
    }

    /// What the clocks of the peers show. Only a leader measures them.
    pub fn peer_times(&self) -> Vec<Timestamp> {
        self.shared.clocks.times()
    }

    /// Address of the peer listener, if there is one.
    pub fn peer_addr(&self) -> Option<std::net::SocketAddr> {
        let server = self.server.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
        server.as_ref().map(PeerServer::local_addr)
    }

    /// Uses these certificates from now on. Connections with older ones are replaced before their next
    /// request. Returns when the new certificate ends.
    ///
    /// # Errors
    /// [`PeerTlsError`] names the setting; the old ones stay.
    pub fn renew_certificates(&self, pem: &PeerPem) -> Result<Timestamp, PeerTlsError> {
        let Some(tls) = &self.shared.tls else {
            return Err(PeerTlsError::Certificate("the peers of this node speak plain TCP".to_owned()));
        };
        tls.swap(pem.parse(self.shared.settings.now.now())?)?;
        tls.warn_of_expired_authorities();
        Ok(tls.not_after())
    }

    /// When the first certificate of this node's chain ends, or its CA; `None` without TLS.
    pub fn certificate_ends(&self) -> Option<Timestamp> {
        self.shared.tls.as_ref().map(|tls| tls.not_after())
    }

    /// The status of the node.
    pub async fn status(&self) -> NodeStatus {
        let running = self.shared.running.load_full();
        let settings = &self.shared.settings;
        let projection = self.projector.status();
        let stage = self.shared.state().unwrap_or(LifecycleState::Pristine);
        let cluster_id = stage.cluster_id();
        let member = matches!(stage, LifecycleState::Member { .. });
        let waiting = self.shared.waiting.load_full().map(|why| why.as_ref().clone());
        let difference = self.shared.state_check.difference();
        let mut status = NodeStatus {
            mode: match settings.mode {
                NodeMode::Single => "off",
                NodeMode::Embedded(_) => "embedded",
            },
            role: Role::Follower,
            voter: false,
            permanent_learner: settings.is_permanent_learner(&settings.name),
            node_id: settings.name.clone(),
            leader_id: None,
            term: 0,
            peers_configured: settings.names().len(),
            cluster_id: cluster_id.as_ref().map(Uuid::to_string),
            waiting: if member { None } else { waiting.or_else(|| Some("starting".to_owned())) },
            other_cluster: None,
            cut_off: None,
            state_differs: difference.as_ref().map(|difference| difference.detail.clone()),
            fs: FsStatus {
                projected_index: projection.projected_index.unwrap_or(0),
                repairs: projection.repairs,
                quarantined: projection.quarantined,
            },
            raft: RaftStatus {
                num_peers: settings.peers().len(),
                state: "Forming",
                applied_index: 0,
                commit_index: 0,
                last_log_index: 0,
                snapshot_index: 0,
                purged_index: 0,
                quorum_ok: false,
                peers: self.peer_statuses(&BTreeMap::new()),
            },
            certificate_ends: self.certificate_ends(),
            caught_up: false,
            awaits_comparison: false,
            is_outvoted: difference.is_some_and(|difference| difference.is_outvoted),
            fs_degraded: projection.fs_degraded.clone(),
        };
        if let Some(running) = running {
            self.fill_raft_status(&mut status, &running, member).await;
        }
        // Reported only without a quorum: with one, it is the other nodes that are in the wrong cluster.
        if !status.raft.quorum_ok {
            status.other_cluster = self.shared.local.majority_elsewhere(&settings.voters());
            status.cut_off = self.shared.tls.as_ref().and_then(|tls| tls.describe_expiry(settings.now.now()));
        }
        status
    }

    async fn fill_raft_status(&self, status: &mut NodeStatus, running: &RaftInstance, member: bool) {
        // In this order, a node that is ready reports figures of a ready node. The metrics are empty until the core has
        // published them, which it does before it answers.
        let is_ready = running.is_ready();
        let asked = running.raft.with_raft_state(|state| state.committed.map_or(0, |id| id.index));
        let committed = tokio::time::timeout(CORE_TIMEOUT, asked).await.ok().and_then(Result::ok);
        let metrics = running.metrics();
        let age = running.core_watch.age();
        let leads = status::leads_quorum(&metrics, age, self.shared.leader_silence());
        let membership = metrics.membership_config.membership();
        let configs = membership.get_joint_config();
        let votes = !configs.is_empty() && configs.iter().all(|voters| voters.contains(&metrics.id));
        let learner = membership.get_node(&metrics.id).is_some() && !votes;
        let agreed = metrics.membership_config.log_id().is_some_and(|id| Some(id) <= metrics.last_applied);
        status.voter = votes && configs.len() == 1 && agreed;
        status.role = match (&self.shared.settings.mode, leads, learner) {
            (NodeMode::Single, _, _) => Role::Single,
            (NodeMode::Embedded(_), true, _) => Role::Leader,
            (NodeMode::Embedded(_), false, true) => Role::Learner,
            (NodeMode::Embedded(_), false, false) => Role::Follower,
        };
        status.leader_id = self.shared.current_leader(&metrics, age);
        status.term = metrics.current_term;
        let applied = metrics.last_applied.map_or(0, |id| id.index);
        let matched = metrics.replication.iter().flatten().filter_map(|(id, matched)| {
            let name = membership.get_node(id)?.name.clone();
            Some((name, matched.map_or(0, |id| id.index)))
        });
        let last_log_index = metrics.last_log_index.unwrap_or(0);
        let mut peers = self.peer_statuses(&matched.collect());
        for peer in &mut peers {
            peer.lag = peer.matched_index.map(|index| last_log_index.saturating_sub(index));
            peer.lag_time = peer.matched_index.map(|index| running.log_growth.lag(index, Instant::now()));
            peer.votes = membership
                .voter_ids()
                .filter_map(|id| membership.get_node(&id))
                .any(|voter| voter.name == peer.id);
        }
        status.raft = RaftStatus {
            num_peers: membership.nodes().count().saturating_sub(1),
            state: if member { status::state_name(metrics.state) } else { "Forming" },
            applied_index: applied,
            commit_index: committed.unwrap_or(0).max(applied),
            last_log_index,
            snapshot_index: metrics.snapshot.map_or(0, |id| id.index),
            purged_index: metrics.purged.map_or(0, |id| id.index),
            quorum_ok: status.leader_id.is_some(),
            peers,
        };
        status.caught_up = is_ready && metrics.last_applied.is_some();
        status.awaits_comparison = self.shared.state_check.is_held();
    }

    fn peer_statuses(&self, matched: &BTreeMap<String, u64>) -> Vec<PeerStatus> {
        let NodeMode::Embedded(embedded) = &self.shared.settings.mode else { return Vec::new() };
        let millis = |d: Duration| u64::try_from(d.as_millis()).unwrap_or(u64::MAX);
        self.shared
            .settings
            .peers()
            .into_iter()
            .map(|id| PeerStatus {
                addr: embedded.nodes.get(&id).unwrap_or_default(),
                permanent_learner: self.shared.settings.is_permanent_learner(&id),
                matched_index: matched.get(&id).copied(),
                votes: false,
                lag: None,
                lag_time: None,
                last_contact_ms: self.shared.contacts.age(&id).map(millis),
                silence: self.shared.contacts.silence(&id),
                clock_ahead_ms: self.shared.clocks.ahead_ms(&id),
                id,
            })
            .collect()
    }

    /// Stops everything in order: requests, Raft, files, connections.
    pub async fn shutdown(&self) {
        self.shared.stop.cancel();
        let server = {
            let mut server = self.server.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
            server.take()
        };
        if let Some(server) = server {
            server.shutdown(DRAIN_TIMEOUT).await;
        }
        if let Some(running) = self.shared.running.load_full() {
            running.stop().await;
        }
        let projection = {
            let mut projection = self.projection.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
            projection.take()
        };
        if let Some(projection) = projection {
            projection.shutdown().await;
        }
        if !self.shared.dialer.shutdown(DRAIN_TIMEOUT).await {
            tracing::warn!("peer connections were cut before they ended");
        }
        self.tasks.close();
        if tokio::time::timeout(DRAIN_TIMEOUT, self.tasks.wait()).await.is_err() {
            tracing::warn!("tasks of the control plane did not end in time");
        }
    }
}
