//! `cluster`: membership, redirects, timers and protection of the replicated control plane.
//!
//! Settings that only cluster mode has are in [`EmbeddedCluster`], so that they are all there or none is.

mod nodes;
mod security;
mod settings;
mod timers;

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

pub use nodes::NodeName;
pub use security::{RaftTls, Security};
pub use settings::ClusterSettings;
pub use timers::Timers;

use crate::section_reader::SectionReader;
use crate::setting::RawValue;
use crate::value::net::{HostPort, ListenAddr};
use crate::value::url::{BaseUrl, HostPattern};
use crate::value::{Invalid, quoted};

/// Whether this node is a member of a cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ClusterMode {
    /// A single node: a one-member Raft without a Raft listener.
    Off,
    /// A member.
    Embedded,
}

/// What a follower does with a control-plane write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WriteMode {
    /// 409 with the leader's name; 307 when the request asks for a redirect.
    Reject,
    /// 307 always; 409 when `LEADER_REDIRECTS` does not name the leader.
    Redirect,
    /// The follower passes the write on to the leader and the answer back.
    Forward,
}

/// The cluster as configured.
#[derive(Debug, Clone)]
pub struct ClusterConfig {
    /// This node's name; always there in cluster mode.
    pub node_id: Option<NodeName>,
    /// `None` for a single node.
    pub embedded: Option<EmbeddedCluster>,
    /// The learners and standbys of a second site. Empty without one.
    pub second_site: Vec<String>,
    /// What a follower does with a write.
    pub write_mode: WriteMode,
    /// How long a write may take before it is answered with `outcome_unknown`.
    pub write_timeout: Duration,
    /// How long a node stays ready without a leader.
    pub max_staleness: Option<Duration>,
    /// Heartbeat and election times.
    pub timers: Timers,
    /// Log entries after which a snapshot is taken.
    pub snapshot_every: u64,
    /// Bytes of log after which a snapshot is taken.
    pub max_log_bytes: u64,
}

/// What a member of a cluster needs beyond a single node.
#[derive(Debug, Clone)]
pub struct EmbeddedCluster {
    /// This node's name, a key of `nodes`.
    pub node_id: NodeName,
    /// Where the Raft listener binds; loopback when the nodes talk without TLS on one machine.
    pub raft_addr: ListenAddr,
    /// All nodes and their addresses, this one too.
    pub nodes: BTreeMap<NodeName, HostPort>,
    /// The keys of `nodes` that serve users and have no vote.
    pub learners: BTreeSet<NodeName>,
    /// Whether `nodes`, `learners` and `leader_redirects` are read again, and the members follow them.
    pub follow_nodes: bool,
    /// Where administrators reach a node.
    pub leader_redirects: BTreeMap<NodeName, BaseUrl>,
    /// Hosts that a redirect may name; empty allows those of `leader_redirects`.
    pub allowed_hosts: Vec<HostPattern>,
    /// True on the node that forms a new cluster.
    pub bootstrap: bool,
    /// Protection of the connections between nodes.
    pub security: Security,
}

impl EmbeddedCluster {
    /// The address for redirects to the leader `id`, if `LEADER_REDIRECTS` has one and its host is allowed.
    pub fn redirect_to(&self, id: &NodeName) -> Option<&BaseUrl> {
        let target = self.leader_redirects.get(id)?;
        let allowed = self.allowed_hosts.is_empty()
            || self.allowed_hosts.iter().any(|pattern| pattern.matches(target.url()));
        allowed.then_some(target)
    }
}

impl ClusterConfig {
    /// True in cluster mode.
    pub fn is_embedded(&self) -> bool {
        self.embedded.is_some()
    }

    /// Checks the settings together; `None` when a problem was reported.
    pub(crate) fn check(settings: ClusterSettings, intake: &mut SectionReader<'_>) -> Option<Self> {
        let timers = Timers::check(&settings, intake);
        let embedded = match settings.mode {
            ClusterMode::Off => {
                warn_when_off(&settings, intake);
                None
            }
            ClusterMode::Embedded => Some(check_embedded(&settings, intake)?),
        };
        Some(Self {
            node_id: settings.node_id,
            embedded,
            second_site: settings.second_site_members.iter().map(ToString::to_string).collect(),
            write_mode: settings.write_mode,
            write_timeout: settings.write_timeout_ms,
            max_staleness: settings.max_staleness,
            timers,
            snapshot_every: settings.raft_snapshot_every,
            max_log_bytes: settings.raft_max_log_mb << 20,
        })
    }
}

/// The nodes and addresses of a `LEADER_REDIRECTS` text, for the command line.
///
/// # Errors
/// What is wrong with the text.
pub fn parse_leader_redirects(text: &str) -> Result<BTreeMap<NodeName, BaseUrl>, Invalid> {
    nodes::redirects(&RawValue::Text(text.to_owned()))
}

fn warn_when_off(settings: &ClusterSettings, intake: &mut SectionReader<'_>) {
    if settings.nodes.len() > 1 {
        intake.warn(
            "cluster.nodes",
            "names several nodes, but this one is alone because cluster.mode is off; set CLUSTER_MODE=embedded",
        );
    }
}

fn check_embedded(settings: &ClusterSettings, intake: &mut SectionReader<'_>) -> Option<EmbeddedCluster> {
    if settings.nodes.is_empty() {
        intake.missing(
            "cluster.nodes",
            "is empty, and cluster mode needs it",
            "name every node, this one too: CLUSTER_NODES=n1=10.0.0.1:8201,n2=10.0.0.2:8201,n3=10.0.0.3:8201",
        );
    }
    let Some(node_id) = &settings.node_id else {
        intake.missing(
            "cluster.node_id",
            "is not set, and cluster mode needs it",
            format!("set NODE_ID to one of: {}", names(settings)),
        );
        return None;
    };
    warn_about_redirects(settings, intake);
    let Some(own) = settings.nodes.get(node_id) else {
        intake.conflict(
            &["cluster.node_id", "cluster.nodes"],
            format!("{} is not in CLUSTER_NODES", quoted(node_id.as_str())),
            format!("set NODE_ID to one of: {}; or add this node to CLUSTER_NODES", names(settings)),
        );
        return None;
    };
    check_learners(settings, node_id, intake);
    check_second_site(settings, intake);
    let bind = security::bind_address(settings, own);
    let (security, raft_addr) = security::decide(settings, node_id, bind, intake)?;
    Some(EmbeddedCluster {
        node_id: node_id.clone(),
        raft_addr,
        nodes: settings.nodes.clone(),
        learners: settings.learners.clone(),
        follow_nodes: settings.follow_nodes,
        leader_redirects: settings.leader_redirects.clone(),
        allowed_hosts: settings.leader_redirect_allowed_hosts.clone(),
        bootstrap: settings.bootstrap,
        security,
    })
}

fn check_learners(settings: &ClusterSettings, node_id: &NodeName, intake: &mut SectionReader<'_>) {
    const KEYS: [&str; 2] = ["cluster.learners", "cluster.nodes"];
    if let Some(unknown) = settings.learners.iter().find(|name| !settings.nodes.contains_key(*name)) {
        intake.conflict(
            &KEYS,
            format!("{} is not in CLUSTER_NODES", quoted(unknown.as_str())),
            format!("name only some of: {}", names(settings)),
        );
    } else if settings.learners.len() == settings.nodes.len() {
        intake.conflict(&KEYS, "names every node, so none would vote", "leave three or five nodes out");
    } else if settings.bootstrap && settings.learners.contains(node_id) {
        intake.conflict(
            &["cluster.bootstrap", "cluster.learners"],
            "is set on a permanent learner, which forms no cluster",
            "set CLUSTER_BOOTSTRAP on a voter",
        );
    }
}

fn check_second_site(settings: &ClusterSettings, intake: &mut SectionReader<'_>) {
    let votes = |name: &&NodeName| settings.nodes.contains_key(*name) && !settings.learners.contains(*name);
    if let Some(voter) = settings.second_site_members.iter().find(votes) {
        intake.conflict(
            &["cluster.second_site_members", "cluster.learners"],
            format!("{} is a voter, and a second site has none", quoted(voter.as_str())),
            "name it in CLUSTER_LEARNERS, or take it out of SECOND_SITE_MEMBERS",
        );
    }
}

fn names(settings: &ClusterSettings) -> String {
    settings.nodes.keys().map(NodeName::as_str).collect::<Vec<_>>().join(", ")
}

fn warn_about_redirects(settings: &ClusterSettings, intake: &mut SectionReader<'_>) {
    const KEY: &str = "cluster.leader_redirects";
    for (id, target) in &settings.leader_redirects {
        // Members may be added while running, so this is no error.
        if !settings.nodes.contains_key(id) {
            intake.warn(KEY, format!("{id} is not in CLUSTER_NODES"));
        }
        let hosts = &settings.leader_redirect_allowed_hosts;
        if !hosts.is_empty() && !hosts.iter().any(|pattern| pattern.matches(target.url())) {
            intake.warn(KEY, format!("the host of {id} is not in LEADER_REDIRECT_ALLOWED_HOSTS"));
        }
    }
    if settings.write_mode == WriteMode::Redirect && settings.leader_redirects.is_empty() {
        intake.warn("cluster.write_mode", "redirect without LEADER_REDIRECTS redirects nobody");
    }
}

fn mode(raw: &RawValue) -> Result<ClusterMode, Invalid> {
    match raw.text()? {
        "embedded" | "on" | "1" | "true" => Ok(ClusterMode::Embedded),
        "" | "off" | "0" | "false" => Ok(ClusterMode::Off),
        other => {
            Err(Invalid::new(format!("{} is not a cluster mode", quoted(other)), "write embedded or off"))
        }
    }
}

fn write_mode(raw: &RawValue) -> Result<WriteMode, Invalid> {
    match raw.text()? {
        "reject" => Ok(WriteMode::Reject),
        "redirect" => Ok(WriteMode::Redirect),
        "forward" => Ok(WriteMode::Forward),
        other => {
            let what = format!("{} is not a write mode", quoted(other));
            Err(Invalid::new(what, "write reject, redirect or forward"))
        }
    }
}
