//! Starts nodes in one process, waits for conditions and stops the nodes. With real TCP and real disks.

#![expect(clippy::unwrap_used, clippy::panic, reason = "helpers of tests fail the test")]

use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, UdpSocket};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use hellojohn_control::{Command, Envelope, Issuer, Slug, Timestamp};
use hellojohn_raft::network::AddressBook;
use hellojohn_raft::{
    EmbeddedSettings, KeyFingerprints, Node, NodeMode, NodeSettings, NodeStatus, NowFn, ProposeError,
    RaftTimers,
};

use super::links::FaultyLink;

/// The nodes of most tests.
pub(super) const NAMES: [&str; 3] = ["n1", "n2", "n3"];

/// Longer than anything here takes on a busy machine. Only a failing test waits for it.
const PATIENCE: Duration = Duration::from_secs(60);

/// Nodes in one process, each with its own disk.
pub(super) struct TestCluster {
    dir: tempfile::TempDir,
    addrs: BTreeMap<String, String>,
    /// The connections between the nodes that a test can disturb, by sender and receiver.
    pub(super) links: BTreeMap<(String, String), FaultyLink>,
    /// The nodes that run.
    pub(super) nodes: BTreeMap<String, Node>,
    /// Changes the settings of every node that starts.
    change: fn(&mut NodeSettings),
}

impl TestCluster {
    /// Nodes of these names, none of which runs yet.
    pub(super) fn new(names: &[&str]) -> Self {
        let addrs = names.iter().map(|name| ((*name).to_owned(), free_addr().to_string())).collect();
        let (dir, links, nodes) = (tempfile::tempdir().unwrap(), BTreeMap::new(), BTreeMap::new());
        Self { dir, addrs, links, nodes, change: |_| {} }
    }

    /// Nodes of these names that have formed a cluster, with the tenant `first`.
    pub(super) async fn formed(names: &[&str]) -> Self {
        Self::formed_with(names, |_| {}).await
    }

    /// As [`Self::formed`], with changed settings.
    pub(super) async fn formed_with(names: &[&str], change: fn(&mut NodeSettings)) -> Self {
        let mut cluster = Self { change, ..Self::new(names) };
        cluster.start_all().await;
        cluster.put_everywhere("first").await;
        // A node applies entries a moment before its disk says that it is a member.
        cluster
            .wait_for_all("members", |statuses| statuses.values().all(|status| status.waiting.is_none()))
            .await;
        cluster
    }

    /// Three nodes that have formed a cluster and were restarted with a link for each direction between two of
    /// them, and with changed settings.
    pub(super) async fn linked(change: fn(&mut NodeSettings)) -> Self {
        Self::linked_nodes(&NAMES, change).await
    }

    /// As [`Self::linked`], with nodes of these names.
    pub(super) async fn linked_nodes(names: &[&str], change: fn(&mut NodeSettings)) -> Self {
        // The node lists must be equal while a cluster forms.
        let mut cluster = Self::formed(names).await;
        cluster.stop_all().await;
        for (from, to) in names.iter().flat_map(|from| names.iter().map(|to| (*from, *to))) {
            if from != to {
                let link = FaultyLink::to(cluster.addrs[to].parse().unwrap()).await;
                cluster.links.insert((from.to_owned(), to.to_owned()), link);
            }
        }
        cluster.change = change;
        cluster.start_all().await;
        cluster
    }

    /// A path next to the data directories.
    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// The data directory of a node.
    pub(super) fn root(&self, name: &str) -> PathBuf {
        let root = self.path(name);
        std::fs::create_dir_all(&root).unwrap();
        root
    }

    pub(super) fn settings(&self, name: &str) -> NodeSettings {
        let mut settings = settings(name, &self.root(name), &self.addrs);
        if let NodeMode::Embedded(embedded) = &mut settings.mode {
            let mut nodes = self.addrs.clone();
            for ((_, to), link) in self.links.iter().filter(|((from, _), _)| from == name) {
                nodes.insert(to.clone(), link.addr.to_string());
            }
            embedded.nodes.replace(nodes);
        }
        (self.change)(&mut settings);
        settings
    }

    pub(super) async fn start(&mut self, name: &str) {
        self.start_with(self.settings(name)).await;
    }

    pub(super) async fn start_with(&mut self, settings: NodeSettings) {
        let name = settings.name.clone();
        self.nodes.insert(name, Node::start(settings).await.unwrap());
    }

    /// Starts all nodes that do not run.
    pub(super) async fn start_all(&mut self) {
        for name in self.addrs.clone().into_keys() {
            if !self.nodes.contains_key(&name) {
                self.start(&name).await;
            }
        }
    }

    pub(super) async fn stop(&mut self, name: &str) {
        self.nodes.remove(name).unwrap().shutdown().await;
    }

    pub(super) async fn stop_all(&mut self) {
        for (_, node) in std::mem::take(&mut self.nodes) {
            node.shutdown().await;
        }
    }

    /// The connections that `from` dials to `to`.
    pub(super) fn link(&self, from: &str, to: &str) -> &FaultyLink {
        &self.links[&(from.to_owned(), to.to_owned())]
    }

    /// Cuts or restores all links from and to a node.
    pub(super) fn connect(&self, name: &str, open: bool) {
        for (_, link) in self.links.iter().filter(|((from, to), _)| from == name || to == name) {
            link.open.send_replace(open);
        }
    }

    /// Waits for a leader.
    pub(super) async fn leader(&self) -> String {
        let mut found = None;
        wait_until("a leader", || {
            found = self.nodes.iter().find(|(_, n)| n.check_writable().is_ok()).map(|(name, _)| name.clone());
            found.is_some()
        })
        .await;
        found.unwrap()
    }

    /// Hands the leadership over until `name` leads.
    pub(super) async fn make_leader(&self, name: &str) {
        let deadline = Instant::now() + PATIENCE;
        loop {
            let leader = self.leader().await;
            if leader == name {
                return;
            }
            // Refused while `name` was not heard from recently, or has not caught up.
            let refused = self.nodes[&leader].hand_over(Some(name)).await;
            assert!(Instant::now() < deadline, "{name} never leads: {refused:?}");
        }
    }

    /// Writes a tenant through the leader, again after every error. Returns the log index.
    pub(super) async fn put(&self, slug: &str) -> u64 {
        self.put_unless(slug, |_| false).await
    }

    /// As [`Self::put`], but fails when the write may have been done, so that each tenant is written once.
    pub(super) async fn put_once(&self, slug: &str) -> u64 {
        let nothing_written = |error: &ProposeError| {
            matches!(error, ProposeError::NotLeader { .. } | ProposeError::Unavailable)
        };
        self.put_unless(slug, |error| !nothing_written(error)).await
    }

    async fn put_unless(&self, slug: &str, is_final: impl Fn(&ProposeError) -> bool) -> u64 {
        let deadline = Instant::now() + PATIENCE;
        loop {
            let leader = self.leader().await;
            match self.nodes[&leader].propose(put_tenant(slug)).await {
                Ok(written) => return written.index,
                Err(error) if is_final(&error) || Instant::now() > deadline => panic!("{leader}: {error}"),
                Err(_) => {}
            }
        }
    }

    /// Writes a tenant, and waits until every node that runs has it. Returns the log index.
    pub(super) async fn put_everywhere(&self, slug: &str) -> u64 {
        let index = self.put(slug).await;
        for (name, node) in &self.nodes {
            assert!(node.wait_applied(index, PATIENCE).await, "{name}: {:?}", node.status().await);
        }
        index
    }

    /// Waits until the status of a node fulfils a condition, and returns that status.
    pub(super) async fn wait_for(
        &self,
        name: &str,
        what: &str,
        holds: impl Fn(&NodeStatus) -> bool,
    ) -> NodeStatus {
        wait_for_status(&self.nodes[name], what, holds).await
    }

    /// Waits until the statuses of all nodes that run fulfil a condition.
    pub(super) async fn wait_for_all(
        &self,
        what: &str,
        holds: impl Fn(&BTreeMap<String, NodeStatus>) -> bool,
    ) {
        let deadline = Instant::now() + PATIENCE;
        loop {
            let mut statuses = BTreeMap::new();
            for (name, node) in &self.nodes {
                statuses.insert(name.clone(), node.status().await);
            }
            if holds(&statuses) {
                return;
            }
            assert!(Instant::now() < deadline, "waited too long for {what}: {statuses:#?}");
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    /// Waits until all nodes that run have the same state after the same entry.
    pub(super) async fn wait_for_same_state(&self) {
        let states = || self.nodes.values().map(|node| node.state_hash().unwrap()).collect::<BTreeSet<_>>();
        wait_until("the same state", || states().len() == 1).await;
    }

    /// The slugs of the tenants that a node knows.
    pub(super) fn tenants(&self, name: &str) -> BTreeSet<String> {
        self.nodes[name].view().tenants().keys().map(ToString::to_string).collect()
    }
}

/// Starts a single node, and waits until it leads.
pub(super) async fn start_single(settings: NodeSettings) -> Node {
    let node = Node::start(settings).await.unwrap();
    wait_until("the single node leads", || node.check_writable().is_ok()).await;
    node
}

pub(super) async fn wait_until(what: &str, mut holds: impl FnMut() -> bool) {
    let deadline = Instant::now() + PATIENCE;
    while !holds() {
        assert!(Instant::now() < deadline, "waited too long for {what}");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

/// Waits until the status of a node fulfils a condition, and returns that status.
pub(super) async fn wait_for_status(
    node: &Node,
    what: &str,
    holds: impl Fn(&NodeStatus) -> bool,
) -> NodeStatus {
    let deadline = Instant::now() + PATIENCE;
    loop {
        let status = node.status().await;
        if holds(&status) {
            return status;
        }
        assert!(Instant::now() < deadline, "waited too long for {what}: {status:?}");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

/// Waits until a node has failed, and returns the reason.
pub(super) async fn failure(node: &Node) -> String {
    tokio::time::timeout(PATIENCE, node.failed()).await.unwrap()
}

/// Reserves the ports that this process has handed out. A UDP socket keeps other tests from taking the
/// number; nobody here uses UDP.
static GIVEN: Mutex<Vec<UdpSocket>> = Mutex::new(Vec::new());

/// An address for a listener of this test, with a port below those that the kernel gives to outgoing connections.
pub(super) fn free_addr() -> SocketAddr {
    const PORTS: std::ops::Range<u32> = 12_000..32_000;
    let start = std::process::id().wrapping_mul(97) % (PORTS.end - PORTS.start);
    let mut ports = (PORTS.start + start..PORTS.end).chain(PORTS.start..PORTS.start + start);
    let (held, addr) = ports
        .find_map(|port| {
            let addr = SocketAddr::from((Ipv4Addr::LOCALHOST, u16::try_from(port).unwrap()));
            let held = UdpSocket::bind(addr).ok()?;
            TcpListener::bind(addr).ok().map(|_free| (held, addr))
        })
        .unwrap();
    GIVEN.lock().unwrap().push(held);
    addr
}

#[expect(clippy::disallowed_methods, reason = "a test gives its nodes the real time")]
fn now() -> Timestamp {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
    Timestamp::from_millis(i64::try_from(since.as_millis()).unwrap())
}

pub(super) fn single(root: &Path) -> NodeSettings {
    let nodes = BTreeMap::from([("solo".to_owned(), free_addr().to_string())]);
    NodeSettings { mode: NodeMode::Single, write_timeout: PATIENCE, ..settings("solo", root, &nodes) }
}

pub(super) fn settings(name: &str, root: &Path, nodes: &BTreeMap<String, String>) -> NodeSettings {
    NodeSettings {
        name: name.to_owned(),
        mode: NodeMode::Embedded(EmbeddedSettings {
            bind: nodes[name].parse().unwrap(),
            nodes: AddressBook::new(nodes.clone()),
            follow_nodes: false,
            bootstrap: false,
            allow_plaintext: false,
            tls: None,
        }),
        root: root.to_owned(),
        issuer: Issuer::new("http://localhost:8080"),
        fingerprints: KeyFingerprints { signing: "s".to_owned(), secretbox: "b".to_owned() },
        secondary_fingerprints: None,
        timers: RaftTimers {
            heartbeat: Duration::from_millis(50),
            election_min: Duration::from_millis(600),
            election_max: Duration::from_millis(900),
        },
        snapshot_every: 50,
        max_log_bytes: 1 << 20,
        write_timeout: Duration::from_secs(2),
        flush_patience: Duration::from_secs(10),
        scan_interval: Duration::from_secs(30),
        now: NowFn(Arc::new(now)),
    }
}

pub(super) fn put_tenant(slug: &str) -> Envelope {
    Envelope {
        at: now(),
        actor: "test".to_owned(),
        request_id: "r".to_owned(),
        correlation_id: None,
        ip: None,
        precondition: None,
        idempotency: None,
        command: Command::PutTenant {
            slug: Slug::parse(slug).unwrap(),
            patch: Box::default(),
            new_keys: Vec::new(),
        },
    }
}
