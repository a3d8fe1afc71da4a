//! The network between the nodes, and how it is cut.
//!
//! As root each node lives in a network namespace of its own, behind one bridge, and the packet filter parts them.
//! Otherwise all are on the loopback, and every Raft link goes through a proxy of this process that holds the bytes
//! back. Clients stand beside the bridge and always reach every node.

pub mod backlog;
pub mod frames;
pub mod links;
pub mod namespaces;
pub mod proxy;
pub mod trigger;

use std::fmt;

use links::Links;

/// Number of nodes in a named drill.
pub const NODES: usize = 3;
/// Most nodes in a random drill.
pub const MAX_NODES: usize = 5;

const HTTP_PORT: u16 = 8080;
const RAFT_PORT: u16 = 8200;
/// First of the ports on the loopback, and of those of the proxies.
const BASE: u16 = 17_100;

/// Where the nodes are.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NodePlacement {
    /// Each in a network namespace of its own.
    Namespaces,
    /// All on the loopback.
    Loopback,
}

impl fmt::Display for NodePlacement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Namespaces => "namespaces",
            Self::Loopback => "loopback",
        })
    }
}

/// The network of one cluster.
#[derive(Debug)]
pub struct Net {
    place: NodePlacement,
    nodes: usize,
    links: Links,
    filtered: bool,
    dropped: u64,
}

impl Net {
    /// Makes it. What an interrupted run left behind is removed first.
    pub async fn up(place: NodePlacement, nodes: usize) -> Result<Self, String> {
        if place == NodePlacement::Namespaces {
            namespaces::down().await;
            namespaces::up(nodes).await?;
        }
        Ok(Self { place, nodes, links: Links::default(), filtered: false, dropped: 0 })
    }

    /// Where the nodes are.
    pub fn place(&self) -> NodePlacement {
        self.place
    }

    /// State of the links, which the proxies obey.
    pub fn links(&self) -> &Links {
        &self.links
    }

    /// Host and port of a node's API.
    pub fn http(&self, node: usize) -> String {
        self.address(node, HTTP_PORT, 0)
    }

    /// Host and port of a node's peer listener.
    pub fn raft(&self, node: usize) -> String {
        self.address(node, RAFT_PORT, 10)
    }

    fn address(&self, node: usize, port: u16, offset: u16) -> String {
        match self.place {
            NodePlacement::Namespaces => format!("{}:{port}", namespaces::address(node)),
            NodePlacement::Loopback => format!("127.0.0.1:{}", BASE + offset + small(node)),
        }
    }

    /// Host and port of the proxy through which `from` reaches `to`.
    pub fn proxy(&self, from: usize, to: usize) -> String {
        let host = match self.place {
            NodePlacement::Namespaces => namespaces::OUTSIDE,
            NodePlacement::Loopback => "127.0.0.1",
        };
        format!("{host}:{}", BASE + 100 + small(from) * 10 + small(to))
    }

    /// The program with arguments that runs a command where the node is; empty where none is needed.
    pub fn runner(&self, node: usize) -> Vec<String> {
        match self.place {
            NodePlacement::Namespaces => {
                ["ip", "netns", "exec", &namespaces::name(node)].map(str::to_owned).to_vec()
            }
            NodePlacement::Loopback => Vec::new(),
        }
    }

    /// From now on nothing that `from` sends reaches `to`. `filter`: by the packet filter; else by the proxies.
    pub async fn cut(&mut self, from: usize, to: usize, filter: bool) -> Result<(), String> {
        self.links.change(|state| state.cut(from, to));
        if filter {
            self.filtered = true;
            namespaces::drop_packets(from, to, None).await?;
        }
        Ok(())
    }

    /// From now on `percent` of the packets between the nodes are lost. Needs namespaces.
    pub async fn lose(&mut self, percent: u8) -> Result<(), String> {
        self.filtered = true;
        for from in 0..self.nodes {
            for to in (0..self.nodes).filter(|to| *to != from) {
                namespaces::drop_packets(from, to, Some(percent)).await?;
            }
        }
        Ok(())
    }

    /// Undoes every cut, loss and delay.
    pub async fn heal(&mut self) -> Result<(), String> {
        self.links.change(|state| *state = links::LinkState::default());
        if self.filtered {
            self.filtered = false;
            for node in 0..self.nodes {
                self.dropped += namespaces::dropped(node).await;
                namespaces::forget_rules(node).await?;
            }
        }
        Ok(())
    }

    /// Packets that the packet filter dropped so far, until the last healing.
    pub fn dropped(&self) -> u64 {
        self.dropped
    }

    /// Removes it.
    pub async fn down(self) {
        if self.place == NodePlacement::Namespaces {
            namespaces::down().await;
        }
    }
}

fn small(node: usize) -> u16 {
    u16::try_from(node).unwrap_or(u16::MAX)
}
