//! From the configuration to the settings of the replicated control plane.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener};
use std::sync::Arc;

use hellojohn_config::Config;
use hellojohn_config::sections::cluster::{EmbeddedCluster, RaftTls, Security};
use hellojohn_config::value::net::ListenAddr;
use hellojohn_config::value::url::BaseUrl;
use hellojohn_control::{Issuer, Timestamp};
use hellojohn_crypto::sealed::Sealer;
use hellojohn_domain::runtime::clock::Clock;
use hellojohn_host::node::node_name;
use hellojohn_raft::network::{AddressBook, NodeList, PeerTls};
use hellojohn_raft::{
    EmbeddedSettings, FLUSH_PATIENCE, KeyFingerprints, NodeMode, NodeSettings, NodeStartError, NowFn,
    PeerPem, RaftTimers,
};

use super::BootError;

/// The settings of this node.
pub(super) async fn settings(
    config: &Config,
    signing: &Sealer,
    secretbox: &Sealer,
    clock: Arc<dyn Clock>,
) -> Result<NodeSettings, BootError> {
    let cluster = &config.cluster;
    let mode = match &cluster.embedded {
        None => NodeMode::Single,
        Some(embedded) => NodeMode::Embedded(member(embedded).await?),
    };
    Ok(NodeSettings {
        name: node_name(config),
        mode,
        root: config.control_plane.fs_root.clone(),
        issuer: issuer(config),
        fingerprints: KeyFingerprints { signing: signing.fingerprint(), secretbox: secretbox.fingerprint() },
        secondary_fingerprints: signing.secondary().or(secretbox.secondary()).map(|_| KeyFingerprints {
            signing: signing.secondary().unwrap_or(signing).fingerprint(),
            secretbox: secretbox.secondary().unwrap_or(secretbox).fingerprint(),
        }),
        timers: RaftTimers {
            heartbeat: cluster.timers.heartbeat,
            election_min: cluster.timers.election_min,
            election_max: cluster.timers.election_max,
        },
        snapshot_every: cluster.snapshot_every,
        max_log_bytes: cluster.max_log_bytes,
        write_timeout: cluster.write_timeout,
        flush_patience: FLUSH_PATIENCE,
        scan_interval: config.control_plane.fs_scan_interval,
        now: NowFn(Arc::new(move || clock.now())),
    })
}

/// Who this node is to its peers, by its certificate; `None` without TLS.
pub(super) fn identity(config: &Config, now: Timestamp) -> Result<Option<PeerTls>, BootError> {
    let Some(Security::Tls(tls)) = config.cluster.embedded.as_ref().map(|embedded| &embedded.security) else {
        return Ok(None);
    };
    Ok(Some(peer_pem(tls).identity(&node_name(config), now).map_err(NodeStartError::from)?))
}

fn issuer(config: &Config) -> Issuer {
    let own = config.jwt.issuer.as_str();
    let smallest =
        config.cluster.embedded.as_ref().and_then(|embedded| embedded.leader_redirects.values().next());
    match smallest.map(BaseUrl::as_str) {
        smallest if config.issuer_is_default => Issuer::unset(own, smallest),
        // Then this node agrees with those that have none configured.
        Some(smallest) if smallest == own => Issuer::proposed(own),
        _ => Issuer::new(own),
    }
}

fn peer_pem(tls: &RaftTls) -> PeerPem {
    PeerPem {
        cert_pem: tls.cert.text.expose().to_owned(),
        key_pem: tls.key.text.expose().to_owned(),
        ca_pem: tls.ca.text.expose().to_owned(),
        server_name: tls.server_name.clone(),
    }
}

async fn member(embedded: &EmbeddedCluster) -> Result<EmbeddedSettings, BootError> {
    let (tls, allow_plaintext) = match &embedded.security {
        Security::Tls(tls) => (Some(peer_pem(tls)), false),
        Security::LoopbackPlaintext => (None, false),
        Security::AllowedPlaintext => {
            tracing::warn!(
                "RAFT_ALLOW_PLAINTEXT: connections between nodes are not encrypted; anybody on their network can join"
            );
            (None, true)
        }
    };
    Ok(EmbeddedSettings {
        bind: bind_address(&embedded.raft_addr).await?,
        nodes: AddressBook::new(node_list(embedded)),
        follow_nodes: embedded.follow_nodes,
        bootstrap: embedded.bootstrap,
        allow_plaintext,
        tls,
    })
}

/// The nodes with their addresses and roles.
pub(super) fn node_list(embedded: &EmbeddedCluster) -> NodeList {
    NodeList {
        addresses: embedded.nodes.iter().map(|(name, addr)| (name.to_string(), addr.to_string())).collect(),
        learners: embedded.learners.iter().map(ToString::to_string).collect(),
    }
}

async fn bind_address(addr: &ListenAddr) -> Result<SocketAddr, BootError> {
    if addr.host.is_none() {
        // Every interface: IPv6, which takes IPv4 too, where the machine has it.
        let v6 = IpAddr::V6(Ipv6Addr::UNSPECIFIED);
        let has_v6 = TcpListener::bind((v6, 0)).is_ok();
        let ip = if has_v6 { v6 } else { IpAddr::V4(Ipv4Addr::UNSPECIFIED) };
        return Ok(SocketAddr::new(ip, addr.port));
    }
    let text = addr.to_string();
    let refused = |reason: String| BootError::RaftAddr { addr: text.clone(), reason };
    let mut found = tokio::net::lookup_host(&text).await.map_err(|error| refused(error.to_string()))?;
    found.next().ok_or_else(|| refused("the name has no address".to_owned()))
}
