//! Connects to peers: address, TCP, TLS, hello, and the pause after a failure.
//!
//! Dialling runs in its own task. A call with a short deadline over a slow link does not abort the connection
//! attempt, and the next call finds the connection ready.

use std::collections::HashMap;
use std::io;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::address::AddressBook;
use super::backoff::BackoffPolicy;
use super::client::{PeerCallError, PeerClient};
use super::connection::{self, ConnectionLimits, PeerConnection};
use super::frame::{FRAME_TIMEOUT, Frame, HELLO_LIMIT, ReadTimes, Tag, read_frame, write_frame};
use super::hello::{Hello, LocalNode, MemberId, PeerRefusal};
use super::stream::{self, PeerSecurity};
use super::tls::TlsMaterial;

/// Bounds of the dialling side.
#[derive(Debug, Clone, Copy)]
pub struct ClientLimits {
    /// Name lookup, TCP, TLS and hello together.
    pub connect: Duration,
    /// A connection without traffic for this long is closed; keep it below the server's idle limit.
    pub idle: Duration,
    /// One frame, from its first byte to its last.
    pub frame: Duration,
    /// A connection with unanswered calls that was silent for this long counts as dead.
    pub stall: Duration,
    /// Waits between attempts to reach a dead peer.
    pub backoff: BackoffPolicy,
}

impl Default for ClientLimits {
    fn default() -> Self {
        Self {
            connect: Duration::from_secs(2),
            idle: Duration::from_secs(45),
            frame: FRAME_TIMEOUT,
            stall: Duration::from_secs(1),
            backoff: BackoffPolicy::default(),
        }
    }
}

/// The configuration under which a connection was made. When it changes, the connection is replaced.
#[derive(Debug, Clone)]
pub(super) struct DialConfig {
    address: String,
    member_id: Option<Arc<MemberId>>,
    material: Option<Arc<TlsMaterial>>,
}

impl PartialEq for DialConfig {
    fn eq(&self, other: &Self) -> bool {
        let same_material = match (&self.material, &other.material) {
            (Some(a), Some(b)) => Arc::ptr_eq(a, b),
            (None, None) => true,
            (Some(_), None) | (None, Some(_)) => false,
        };
        same_material && self.address == other.address && self.member_id == other.member_id
    }
}

/// The node that is meant.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct DialTarget {
    pub(super) name: String,
    /// The Raft id that it must have. `None` accepts any node of that name.
    pub(super) raft_id: Option<u64>,
}

#[derive(Debug)]
struct DialFailures {
    count: u32,
    not_before: Instant,
    last: PeerCallError,
}

/// The state that all clients of a node share.
#[derive(Debug)]
pub struct Dialer {
    local: Arc<LocalNode>,
    security: PeerSecurity,
    addresses: AddressBook,
    limits: ClientLimits,
    failures: Mutex<HashMap<DialTarget, DialFailures>>,
    tasks: TaskTracker,
    stop: CancellationToken,
}

impl Dialer {
    /// A dialer for the node `local`. Nothing is dialled before the first call.
    pub fn new(
        local: Arc<LocalNode>,
        security: PeerSecurity,
        addresses: AddressBook,
        limits: ClientLimits,
    ) -> Arc<Self> {
        Arc::new(Self {
            local,
            security,
            addresses,
            limits,
            failures: Mutex::new(HashMap::new()),
            tasks: TaskTracker::new(),
            stop: CancellationToken::new(),
        })
    }

    /// A client with its own connection to the node `name`. Does not connect.
    pub fn client(self: &Arc<Self>, name: &str) -> PeerClient {
        PeerClient::new(Arc::clone(self), DialTarget { name: name.to_owned(), raft_id: None })
    }

    /// A client of the node `name` that only accepts the member `raft_id`. Does not connect.
    pub fn member_client(self: &Arc<Self>, name: &str, raft_id: u64) -> PeerClient {
        PeerClient::new(Arc::clone(self), DialTarget { name: name.to_owned(), raft_id: Some(raft_id) })
    }

    pub fn limits(&self) -> &ClientLimits {
        &self.limits
    }

    /// Cuts every connection and waits for their tasks, at most `within`. Later calls are `Unreachable`.
    /// False when tasks were left over.
    pub async fn shutdown(&self, within: Duration) -> bool {
        self.stop.cancel();
        self.tasks.close();
        timeout(within, self.tasks.wait()).await.is_ok()
    }

    /// The configuration for a connection to `name`.
    pub(super) fn dial_config(&self, name: &str) -> Result<DialConfig, PeerCallError> {
        let address = self.addresses.get(name).ok_or_else(|| PeerCallError::Unreachable {
            reason: format!("no address for node {name}; add it to CLUSTER_NODES"),
        })?;
        let material = self.security.tls().map(|tls| tls.material());
        Ok(DialConfig { address, member_id: self.local.member_id(), material })
    }

    /// Whether `peer` may be dialled now. Otherwise the error of the last attempt.
    pub(super) fn may_dial(&self, peer: &DialTarget) -> Result<(), PeerCallError> {
        if self.stop.is_cancelled() {
            return Err(PeerCallError::Unreachable { reason: "this node is shutting down".to_owned() });
        }
        let failures = self.failures.lock().unwrap_or_else(PoisonError::into_inner);
        match failures.get(peer) {
            Some(failed) if Instant::now() < failed.not_before => Err(failed.last.clone()),
            Some(_) | None => Ok(()),
        }
    }

    /// Whether the host of `name` refuses connections `within` the time limit, which includes the name
    /// lookup. Then no process listens there: it has ended or is about to. Silence does not count, nor does a
    /// connection that is accepted.
    pub async fn host_refuses(&self, name: &str, within: Duration) -> bool {
        let Some(address) = self.addresses.get(name) else { return false };
        let answer = timeout(within, TcpStream::connect(address)).await;
        matches!(answer, Ok(Err(error)) if error.kind() == io::ErrorKind::ConnectionRefused)
    }

    /// Spawns `task`, ended and joined by [`Self::shutdown`].
    pub(super) fn spawn(self: &Arc<Self>, task: impl Future<Output = ()> + Send + 'static) {
        let stop = self.stop.clone();
        self.tasks.spawn(async move {
            tokio::select! {
                () = task => {}
                () = stop.cancelled() => {}
            }
        });
    }

    /// Connects to `peer`, and records a failure.
    pub(super) async fn dial(
        self: &Arc<Self>,
        peer: &DialTarget,
        binding: &DialConfig,
    ) -> Result<PeerConnection, PeerCallError> {
        let result = match timeout(self.limits.connect, self.connect(peer, binding)).await {
            Ok(result) => result,
            Err(_elapsed) => Err(PeerCallError::Unreachable {
                reason: format!("no connection to {} within {:?}", binding.address, self.limits.connect),
            }),
        };
        let mut failures = self.failures.lock().unwrap_or_else(PoisonError::into_inner);
        match &result {
            Ok(_) => {
                failures.remove(peer);
            }
            Err(error) => {
                let count = failures.get(peer).map_or(1, |failed| failed.count.saturating_add(1));
                let seed = format!("{}>{}", self.local.name(), peer.name);
                let not_before = Instant::now() + self.limits.backoff.delay(count, &seed);
                tracing::debug!(peer = peer.name, address = binding.address, count, %error, "peer not reached");
                failures.insert(peer.clone(), DialFailures { count, not_before, last: error.clone() });
            }
        }
        result
    }

    async fn connect(
        self: &Arc<Self>,
        meant: &DialTarget,
        binding: &DialConfig,
    ) -> Result<PeerConnection, PeerCallError> {
        let name = &meant.name;
        let failed = |step: &str, error: &dyn std::fmt::Display| PeerCallError::Unreachable {
            reason: format!("{step} {name} at {}: {error}", binding.address),
        };
        let tcp = TcpStream::connect(&binding.address).await.map_err(|e| failed("connecting to", &e))?;
        tcp.set_nodelay(true).map_err(|e| failed("connecting to", &e))?;
        let reached = tcp.peer_addr().map_err(|e| failed("connecting to", &e))?;
        if !self.security.allows(reached.ip()) {
            return Err(failed("connecting to", &"not a loopback address; set RAFT_TLS_ENABLE=1"));
        }
        let mut stream =
            stream::connect(&self.security, tcp, name).await.map_err(|e| failed("TLS with", &e))?;

        let hello = self.local.hello(name);
        let payload = serde_json::to_vec(&hello).map_err(|e| failed("hello to", &e))?;
        let frame = Frame::control(Tag::Hello, Bytes::from(payload));
        let times = ReadTimes { idle: self.limits.connect, whole: self.limits.connect };
        write_frame(&mut stream.io, frame, HELLO_LIMIT, self.limits.connect)
            .await
            .map_err(|e| failed("hello to", &e))?;
        let answer =
            read_frame(&mut stream.io, HELLO_LIMIT, times).await.map_err(|e| failed("hello from", &e))?;
        let peer = self.check_hello(meant, &answer)?;
        if let Some(tls) = self.security.tls() {
            tls.check_peer(stream.certificates.as_deref(), &peer.from).map_err(PeerCallError::Refused)?;
        }
        tracing::debug!(peer = name, address = binding.address, software = peer.software, "peer connected");

        let limits =
            ConnectionLimits { idle: self.limits.idle, frame: self.limits.frame, stall: self.limits.stall };
        let (connection, driver) =
            connection::open_connection(stream.io, peer, limits, stream.expiry, self.stop.child_token());
        let local = Arc::clone(&self.local);
        self.tasks.spawn(async move {
            if let Some(refusal) = driver.run().await {
                local.record_refusal(&refusal);
            }
        });
        Ok(connection)
    }

    /// Checks the server's hello: it must admit this node, be the one that was meant, and be in the same
    /// cluster.
    fn check_hello(&self, meant: &DialTarget, answer: &Frame) -> Result<Hello, PeerCallError> {
        let malformed = |detail: String| PeerCallError::Refused(PeerRefusal::Malformed { detail });
        match answer.tag {
            Tag::Hello => {}
            Tag::Refusal => {
                let refusal = serde_json::from_slice(&answer.payload).unwrap_or(PeerRefusal::Unrecognised);
                self.local.record_refusal(&refusal);
                if let PeerRefusal::WrongCluster { its_cluster, .. } = &refusal {
                    self.local.record_cluster(&meant.name, Some(its_cluster));
                }
                return Err(PeerCallError::Refused(refusal));
            }
            Tag::Answer | Tag::Failure | Tag::Request(_) => {
                return Err(malformed("the first frame is not a hello".to_owned()));
            }
        }
        let peer: Hello =
            serde_json::from_slice(&answer.payload).map_err(|error| malformed(error.to_string()))?;
        if peer.from != meant.name {
            let refusal = PeerRefusal::WrongRecipient { node: peer.from, meant: meant.name.clone() };
            return Err(PeerCallError::Refused(refusal));
        }
        if let Err(refusal) = self.local.check(&peer) {
            if let PeerRefusal::WrongCluster { other_cluster, .. } = &refusal {
                self.local.record_cluster(&meant.name, Some(other_cluster));
            }
            return Err(PeerCallError::Refused(refusal));
        }
        self.local.record_cluster(&meant.name, None);
        if let Some(raft_id) = meant.raft_id.filter(|id| peer.raft_id != Some(*id)) {
            let refusal = PeerRefusal::WrongMember { node: peer.from, raft_id: peer.raft_id, meant: raft_id };
            return Err(PeerCallError::Refused(refusal));
        }
        Ok(peer)
    }
}
