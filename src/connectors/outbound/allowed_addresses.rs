//! Which addresses may be called.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use hellojohn_config::Config;
use hellojohn_config::value::net::Network;
use url::Host;

/// The addresses that may be called: public ones, the networks that the operator names, and this machine if users
/// reach this server only on their own machine.
#[derive(Debug, Clone, Default)]
pub struct AllowedAddresses {
    /// Networks that are allowed in addition to public addresses (`SERVER_OUTBOUND_NETWORKS`).
    pub networks: Vec<Network>,
    /// Whether URLs with the host `localhost`, `127.0.0.1` or `[::1]` may be called.
    pub own_machine: bool,
}

/// An address that may not be called.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "{host} is at {address}, which is no public address; if it should be called, name its network in server.outbound_networks"
)]
pub struct ForbiddenAddress {
    host: String,
    address: IpAddr,
}

impl AllowedAddresses {
    /// What `config` allows.
    pub(super) fn new(config: &Config) -> Self {
        let server = &config.server;
        Self { networks: server.outbound_networks.clone(), own_machine: server.public_url.is_loopback() }
    }

    /// Whether a host names this machine directly. Another name that resolves to it does not count.
    pub(super) fn is_own_machine(host: &Host<&str>) -> bool {
        match host {
            Host::Domain(name) => *name == "localhost",
            Host::Ipv4(ip) => ip.is_loopback(),
            Host::Ipv6(ip) => ip.is_loopback(),
        }
    }

    /// The addresses of `host` that may be called.
    ///
    /// # Errors
    /// [`ForbiddenAddress`] if there are none.
    pub(super) fn allowed(
        &self,
        host: &Host<&str>,
        found: impl IntoIterator<Item = SocketAddr>,
    ) -> Result<Vec<SocketAddr>, ForbiddenAddress> {
        let own_machine = self.own_machine && Self::is_own_machine(host);
        let may = |ip: IpAddr| {
            is_public(ip)
                || (own_machine && ip.is_loopback())
                || self.networks.iter().any(|network| network.contains(ip))
        };
        let (allowed, refused): (Vec<SocketAddr>, Vec<SocketAddr>) =
            found.into_iter().partition(|address| may(address.ip()));
        match refused.first() {
            Some(first) if allowed.is_empty() => {
                Err(ForbiddenAddress { host: host.to_string(), address: first.ip() })
            }
            Some(_) | None => Ok(allowed),
        }
    }
}

/// Whether an address is public (IANA's registries of special-purpose addresses). IPv6 addresses that contain an IPv4
/// address are not.
fn is_public(ip: IpAddr) -> bool {
    match ip {
        IpAddr::V4(ip) => is_public_v4(ip),
        IpAddr::V6(ip) => is_public_v6(ip),
    }
}

fn is_public_v4(ip: Ipv4Addr) -> bool {
    !matches!(
        ip.octets(),
        [0 | 10 | 127 | 224.., ..]
            | [100, 64..=127, ..]
            | [169, 254, ..]
            | [172, 16..=31, ..]
            | [192, 0, 0 | 2, _]
            | [192, 88, 99, _]
            | [192, 168, ..]
            | [198, 18 | 19, ..]
            | [198, 51, 100, _]
            | [203, 0, 113, _]
            // Public by its number, but machines in a cloud reach their host there.
            | [168, 63, 129, 16]
    )
}

/// Global unicast without Teredo, its neighbours, 6to4 and documentation. Other addresses that contain an IPv4
/// address (mapped, NAT64) are not global unicast.
fn is_public_v6(ip: Ipv6Addr) -> bool {
    let [first, second, ..] = ip.segments();
    (0x2000..0x4000).contains(&first)
        && !matches!((first, second), (0x2001, ..0x0200 | 0x0db8) | (0x2002, _) | (0x3fff, ..0x1000))
}
