//! The settings as they are written; [`super::Cluster`] is their checked form.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::nodes::{self, NodeName};
use super::{ClusterMode, WriteMode, mode, timers, write_mode};
use crate::setting::section;
use crate::value::net::{self, Host, HostPort, ListenAddr};
use crate::value::pem::{self, PemSource};
use crate::value::url::{self, BaseUrl, HostPattern};
use crate::value::{duration, switch, whole};

section! {
    /// Every cluster setting, before the checks between them.
    pub struct ClusterSettings in "cluster" {
        /// Whether the node is part of a cluster. With `embedded` (or `on`, `1`, `true`), it is a cluster member. With
        /// `off` (or `0`, `false`), it runs as a single node.
        mode: ClusterMode = Literal("off"), env ["CLUSTER_MODE"], Public, mode;
        /// The name of this node. It must be one of the names in `cluster.nodes`. It must also be a DNS name in the
        /// node's certificate, unless `cluster.raft_tls_server_name` is set.
        node_id: Option<NodeName> = Unset("needed in cluster mode"), env ["NODE_ID"], Public, nodes::node_id;
        /// Where the node listens for Raft traffic: `host:port` or `:port`.
        raft_addr: Option<ListenAddr> = Unset("the port of this node's own entry in cluster.nodes"),
            env ["RAFT_ADDR"], Public, net::listen_addr;
        /// All nodes of the cluster, including this one. Give a list of `id=host:port`, or a YAML mapping.
        nodes: BTreeMap<NodeName, HostPort> = Literal(""), env ["CLUSTER_NODES"], Public, nodes::nodes;
        /// The names in `cluster.nodes` that are permanent learners. They serve users and have no vote. Give the same
        /// list on every node.
        learners: BTreeSet<NodeName> = Literal(""), env ["CLUSTER_LEARNERS"], Public, nodes::learners;
        /// Keep the cluster's membership in step with `cluster.nodes`. The running node rereads `cluster.nodes`,
        /// `cluster.learners` and `cluster.leader_redirects` from its files. The leader adds, promotes and removes
        /// nodes until the cluster matches the list.
        follow_nodes: bool = Literal("0"), env ["CLUSTER_FOLLOW_NODES"], Public, switch;
        /// The names of a second site's permanent learners, and the `application_name` of each of its PostgreSQL
        /// standbys. The nodes report how far that site is behind, and count its standbys apart from the others.
        second_site_members: BTreeSet<NodeName> = Literal(""), env ["SECOND_SITE_MEMBERS"], Public, nodes::learners;
        /// The URL at which administrators reach each node's API. Give a list of `id=http(s)://host:port`, or a YAML
        /// mapping.
        leader_redirects: BTreeMap<NodeName, BaseUrl> = Literal(""), env ["LEADER_REDIRECTS"], Public,
            nodes::redirects;
        /// The hosts to which a follower may redirect a request, as `host` or `host:port`. An empty list allows the
        /// hosts in `cluster.leader_redirects`.
        leader_redirect_allowed_hosts: Vec<HostPattern> = Literal(""), env ["LEADER_REDIRECT_ALLOWED_HOSTS"],
            Public, url::host_patterns;
        /// Set 1 on the one node that forms a new cluster. By default, the voter with the smallest ID forms it.
        bootstrap: bool = Literal("0"), env ["CLUSTER_BOOTSTRAP"], Public, switch;
        /// What a follower does with a write to the control plane. With `reject`, it answers 409. With `redirect`, it
        /// answers 307 with the leader's URL from `cluster.leader_redirects`. With `forward`, it sends the write to the
        /// leader over the peer connections and returns the leader's response.
        write_mode: WriteMode = Literal("reject"), env ["CLUSTER_WRITE_MODE"], Public, write_mode;
        /// How long a write to the control plane may take, in milliseconds. After that, the node answers
        /// `outcome_unknown`.
        write_timeout_ms: Duration = Derived("twice raft_election_max_ms, at least 1000", timers::write_timeout),
            env ["CLUSTER_WRITE_TIMEOUT_MS"], Public, duration::millis(100, 300_000);
        /// How long a node stays ready without contact with a leader. With this limit, the loss of the quorum takes
        /// every node out of traffic.
        max_staleness: Option<Duration> = Unset("no limit"), env ["CLUSTER_MAX_STALENESS"], Public,
            duration::between(Duration::from_secs(3), Duration::from_secs(30 * 86_400));
        /// The number of log entries after which the node takes a snapshot.
        raft_snapshot_every: u64 = Literal("10000"), env ["RAFT_SNAPSHOT_EVERY"], Public, whole(10, 10_000_000);
        /// The size of the log at which the node takes a snapshot, in megabytes.
        raft_max_log_mb: u64 = Literal("256"), env ["RAFT_MAX_LOG_MB"], Public, whole(1, 65_536);
        /// The interval between the leader's heartbeats, in milliseconds.
        raft_heartbeat_ms: Duration = Literal("50"), env ["RAFT_HEARTBEAT_MS"], Public,
            duration::millis(10, 10_000);
        /// The minimum time without a leader before a node starts an election, in milliseconds. The time is halved when
        /// the leader's host reports that the process has exited. A node that has heard from a leader within half this
        /// time refuses to vote for another node.
        raft_election_min_ms: Duration = Literal("600"), env ["RAFT_ELECTION_MIN_MS"], Public,
            duration::millis(20, 60_000);
        /// The maximum time without a leader before a node starts an election, in milliseconds.
        raft_election_max_ms: Duration = Literal("900"), env ["RAFT_ELECTION_MAX_MS"], Public,
            duration::millis(30, 120_000);
        /// Use mutual TLS between the nodes.
        raft_tls_enable: bool = Literal("0"), env ["RAFT_TLS_ENABLE"], Public, switch;
        /// This node's certificate chain, as a path or inline PEM.
        raft_tls_cert: Option<PemSource> = Unset("needed with raft_tls_enable"),
            env ["RAFT_TLS_CERT_FILE", "RAFT_TLS_CERT"], PathOrSecret, pem::source;
        /// This node's private key, as a path or inline PEM.
        raft_tls_key: Option<PemSource> = Unset("needed with raft_tls_enable"),
            env ["RAFT_TLS_KEY_FILE", "RAFT_TLS_KEY"], PathOrSecret, pem::source;
        /// The cluster's CA certificates, as a path or inline PEM.
        raft_tls_ca: Option<PemSource> = Unset("needed with raft_tls_enable"),
            env ["RAFT_TLS_CA_FILE", "RAFT_TLS_CA"], PathOrSecret, pem::source;
        /// The DNS name in every node's certificate. Set it if the certificates do not contain the node IDs.
        raft_tls_server_name: Option<Host> = Unset("the node id of each node"), env ["RAFT_TLS_SERVER_NAME"],
            Public, nodes::server_name;
        /// Allow unencrypted connections between nodes over a network. Anyone on that network can then join the cluster
        /// and write to it. Signing keys stay encrypted.
        raft_allow_plaintext: bool = Literal("0"), env ["RAFT_ALLOW_PLAINTEXT"], Public, switch;
    }
}
