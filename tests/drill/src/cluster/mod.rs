//! A cluster of processes with mutual TLS between them, without PostgreSQL.

pub mod members;
pub mod node_clients;
pub mod settings;
pub mod status;

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::ExitStatus;
use std::sync::Arc;
use std::time::Duration;

use hellojohn_harness::process::NodeProcess;
use hellojohn_harness::until;
use nix::sys::signal::Signal;

use crate::net::frames;
use crate::net::proxy::{ProxiedLink, Proxy};
use crate::net::{Net, NodePlacement};

use node_clients::NodeClients;
use settings::{DrillSettings, name};

pub use hellojohn_harness::cluster::PATIENCE;

/// What connects the nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Wiring {
    /// The bridge, without a proxy.
    Direct,
    /// A proxy on each link, which moves bytes.
    Proxied,
    /// A proxy before each node, which moves messages and can lose single ones.
    Messages,
}

/// The nodes of a drill.
#[derive(Debug)]
pub struct DrillCluster {
    /// The network between the nodes.
    pub net: Net,
    /// HTTP clients of the nodes.
    pub clients: Arc<NodeClients>,
    settings: DrillSettings,
    wiring: Wiring,
    proxies: Vec<Proxy>,
}

impl DrillCluster {
    /// Makes certificates, configuration and network below `work`, forms the cluster directly, and restarts it on the
    /// wanted wiring: nodes that form a cluster must agree on the addresses, and a proxy of bytes has one for each link.
    pub async fn start(
        mut settings: DrillSettings,
        place: NodePlacement,
        wiring: Wiring,
    ) -> Result<Self, String> {
        settings.make_certificates().await?;
        let count = settings.nodes.nodes.len();
        let net = Net::up(place, count).await?;
        let clients =
            NodeClients::new((0..count).map(|node| format!("http://{}", net.http(node))).collect())?;
        for node in 0..count {
            if let Some(place) = settings.nodes.nodes.get_mut(name(node)) {
                (place.http, place.raft, place.runner) = (net.http(node), net.raft(node), net.runner(node));
            }
        }
        let clients = Arc::new(clients);
        let mut cluster = Self { net, clients, settings, wiring: Wiring::Direct, proxies: Vec::new() };
        cluster.settings.prepare().await?;
        cluster.start_all()?;
        cluster.healthy().await?;
        if wiring != Wiring::Direct {
            for node in 0..count {
                cluster.terminate(node).await?;
            }
            cluster.wire(wiring).await?;
            cluster.start_all()?;
            cluster.healthy().await?;
        }
        Ok(cluster)
    }

    async fn wire(&mut self, wiring: Wiring) -> Result<(), String> {
        self.wiring = wiring;
        for to in self.nodes() {
            let mut to_node = Vec::new();
            for from in self.nodes() {
                let listen = self.net.proxy(if wiring == Wiring::Messages { to } else { from }, to);
                if let Some(place) = self.settings.nodes.nodes.get_mut(name(to)) {
                    place.seen_at.insert(name(from), listen.clone());
                }
                to_node.push(ProxiedLink { from, to, listen, target: self.net.raft(to) });
            }
            let links = self.net.links();
            if wiring == Wiring::Messages {
                self.proxies.push(frames::proxy(to_node, links, &self.settings.certificates()).await?);
            } else {
                for link in &to_node {
                    self.proxies.push(Proxy::of_bytes(link, links).await?);
                }
            }
        }
        Ok(())
    }

    /// The numbers of all nodes.
    pub fn nodes(&self) -> Range<usize> {
        self.clients.nodes()
    }

    /// Whether the packet filter can part the nodes; else the proxies do.
    pub fn filters(&self) -> bool {
        self.wiring == Wiring::Direct && self.net.place() == NodePlacement::Namespaces
    }

    /// The settings, to be changed for nodes that are started from now on.
    pub fn settings_mut(&mut self) -> &mut DrillSettings {
        &mut self.settings
    }

    /// Directory of a node's control plane.
    pub fn root(&self, node: usize) -> PathBuf {
        self.settings.nodes.root(name(node))
    }

    /// Directory of everything of this cluster.
    pub fn work(&self) -> &Path {
        &self.settings.nodes.dir
    }

    /// Starts a node, unless it runs.
    pub fn start_node(&mut self, node: usize) -> Result<(), String> {
        if self.runs(node) {
            return Ok(());
        }
        let nodes = &mut self.settings.nodes;
        nodes.start(name(node), &nodes.binary.clone())?;
        self.clients.restarted(node);
        Ok(())
    }

    /// Starts every node that does not run.
    pub fn start_all(&mut self) -> Result<(), String> {
        self.nodes().try_for_each(|node| self.start_node(node))
    }

    /// The process of a node.
    pub fn process(&mut self, node: usize) -> Result<&mut NodeProcess, String> {
        let process = self.settings.nodes.processes.get_mut(name(node));
        process.ok_or_else(|| format!("node{} was not started", node + 1))
    }

    /// Whether a node's process is there.
    pub fn runs(&self, node: usize) -> bool {
        self.settings.nodes.processes.get(name(node)).is_some_and(|process| !process.has_ended())
    }

    /// Kills a node with SIGKILL.
    pub fn kill9(&mut self, node: usize) -> Result<(), String> {
        self.settings.nodes.kill9(name(node))
    }

    /// Sends a signal to a node.
    pub fn signal(&mut self, node: usize, signal: Signal) -> Result<(), String> {
        self.process(node)?.signal(signal)
    }

    /// Waits until a node's process has ended.
    pub async fn ended(&mut self, node: usize, within: Duration) -> Result<ExitStatus, String> {
        let process = self.process(node)?;
        let what = format!("the end of node{}", node + 1);
        let status = until(&what, within, async || process.wait(Duration::ZERO)).await?;
        self.settings.nodes.processes.remove(name(node));
        Ok(status)
    }

    /// Stops a node in order.
    pub async fn terminate(&mut self, node: usize) -> Result<(), String> {
        self.signal(node, Signal::SIGTERM)?;
        let status = self.ended(node, Duration::from_secs(30)).await?;
        if status.success() {
            Ok(())
        } else {
            Err(format!("node{} ended on SIGTERM with {status}", node + 1))
        }
    }

    /// Waits until every node is ready and one leads; makes fresh tokens.
    pub async fn healthy(&mut self) -> Result<usize, String> {
        for node in self.nodes() {
            self.settings.nodes.ready(name(node)).await?;
        }
        let leader = self.leader(PATIENCE).await?;
        self.refresh_tokens().await?;
        Ok(leader)
    }

    /// Waits until a node says that it leads.
    pub async fn leader(&self, within: Duration) -> Result<usize, String> {
        self.leader_other_than(None, within).await
    }

    /// Waits until a node other than `not` says that it leads.
    pub async fn leader_other_than(&self, not: Option<usize>, within: Duration) -> Result<usize, String> {
        until("a leader", within, async || {
            for node in self.nodes().filter(|node| Some(*node) != not) {
                if self.clients.status(node).await.is_some_and(|status| status.leads) {
                    return Some(node);
                }
            }
            None
        })
        .await
    }

    /// Makes fresh tokens at every node; a token lives for ten minutes.
    pub async fn refresh_tokens(&self) -> Result<(), String> {
        for node in self.nodes() {
            // The files follow the state; a node that has just come back may not have written its keys yet.
            let mint = || self.settings.nodes.mint_token(name(node));
            let token = until("a token", PATIENCE, async || mint().ok()).await;
            self.clients.set_token(node, &token.or_else(|_| mint())?);
        }
        Ok(())
    }

    /// Reconnects the nodes.
    pub async fn heal(&mut self) -> Result<(), String> {
        self.net.heal().await
    }

    /// Cuts what `from` sends to `to`.
    pub async fn cut(&mut self, from: usize, to: usize) -> Result<(), String> {
        let filter = self.filters();
        self.net.cut(from, to, filter).await
    }

    /// Cuts two nodes from each other.
    pub async fn part(&mut self, one: usize, other: usize) -> Result<(), String> {
        self.cut(one, other).await?;
        self.cut(other, one).await
    }

    /// Ends everything: processes, proxies, network, mounts.
    pub async fn end(mut self) {
        for node in self.nodes() {
            // A node that does not run needs no kill.
            let _gone = self.kill9(node);
        }
        for proxy in self.proxies {
            proxy.stop().await;
        }
        self.settings.unmount().await;
        self.net.down().await;
    }
}
