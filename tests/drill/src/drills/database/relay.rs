//! Stands between one node and the database hosts, and can slow down that link.

use std::net::SocketAddr;
use std::time::Duration;

use super::writer::split_dsn;
use crate::net::links::{LinkQuality, Links};
use crate::net::proxy::{ProxiedLink, Proxy};

const ONE_WAY_MS: u64 = 400;
pub(super) const SLOW_ROUND_TRIP: Duration = Duration::from_millis(2 * ONE_WAY_MS);
/// On the IP address of each host, so that the host's certificate still fits.
const PORT: u16 = 17_249;

#[derive(Debug)]
pub(super) struct DatabaseRelay {
    /// The DSN that leads through the relay.
    pub(super) dsn: String,
    links: Links,
    proxies: Vec<Proxy>,
}

impl DatabaseRelay {
    pub(super) async fn start(dsn: &str) -> Result<Self, String> {
        let (user, hosts, database) = split_dsn(dsn)?;
        let (links, mut proxies, mut addresses) = (Links::default(), Vec::new(), Vec::new());
        for host in hosts {
            let target: SocketAddr = host.parse().map_err(|error| format!("{host}: {error}"))?;
            let listen = SocketAddr::new(target.ip(), PORT).to_string();
            let link = ProxiedLink { from: 0, to: 1, listen, target: target.to_string() };
            proxies.push(Proxy::of_bytes(&link, &links).await?);
            addresses.push(link.listen);
        }
        Ok(Self { dsn: format!("{user}@{}/{database}", addresses.join(",")), links, proxies })
    }

    /// Also changes the connections that are open.
    pub(super) fn set_slow(&self, is_slow: bool) {
        let delay = if is_slow { ONE_WAY_MS } else { 0 };
        self.links.change(|state| state.quality = LinkQuality::delayed(delay, 0));
    }

    pub(super) async fn stop(self) {
        for proxy in self.proxies {
            proxy.stop().await;
        }
    }
}
