//! The console behind a proxy, on a port of its own.

use super::curl::Curl;
use crate::net::{NodePlacement, namespaces};
use crate::run::DrillRun;

const FIRST_NODE_PORT: usize = 17195;

/// The console's port at the proxy that has this public port.
pub(super) fn proxy_port(public: u16) -> u16 {
    public + 8
}

/// Host and port of a node's console.
pub(super) fn node_address(place: NodePlacement, node: usize) -> String {
    match place {
        NodePlacement::Namespaces => format!("{}:9080", namespaces::address(node)),
        NodePlacement::Loopback => format!("127.0.0.1:{}", FIRST_NODE_PORT + node),
    }
}

pub(super) async fn opens_for_listed_networks_only(run: &mut DrillRun, public: u16) -> Result<(), String> {
    let curl = Curl::new(run, proxy_port(public));
    curl.until("/login", 200).await?;
    let status =
        curl.status("/login", &["--interface", "127.0.0.2", "-H", "X-Forwarded-For: 127.0.0.1"]).await?;
    run.expect(status == 403, &format!("the console answers 403 to another network, not {status}"));
    Ok(())
}
