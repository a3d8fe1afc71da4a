//! F26: a proxy in front of the nodes, with the configuration that ships.

mod console;
mod curl;
mod outside;
mod protocols;
pub(super) mod proxies;
pub(super) mod silent;
mod stand_ins;
mod traffic;

use std::collections::BTreeMap;
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::LocalBoxFuture;
use hellojohn_harness::client::NodeClient;
use hellojohn_harness::process::NodeProcess;
use tokio::time::{Instant, sleep};

use crate::net::{NODES, NodePlacement, namespaces};
use crate::run::{DrillRun, Setup};
use curl::Curl;
use proxies::Proxy;
use traffic::{Asks, Calls, Traffic};

const PORT: u16 = 17190;
/// How long each event may trouble a client: an election, and the health checks of the proxy.
const BOUND: Duration = Duration::from_secs(6);
/// How long a node that is told to stop serves on; the slowest proxies ask once a second.
pub(super) const DELAY: &str = "2s";
/// How long a node stays away, and how long the proxy has to find it again.
const PAUSE: Duration = Duration::from_secs(3);
/// A request that begins so soon after a kill can still be put on a connection to the dead node.
const CLOSING: Duration = Duration::from_millis(100);

/// A node goes away.
#[derive(Debug, Clone, Copy)]
struct Event {
    node: usize,
    led: bool,
    /// When it was dead, if it was killed.
    killed: Option<Instant>,
}

/// Needs the proxy and curl. The nodes get the settings of docs/install/load-balancers.md.
pub(super) fn prepare(setup: &mut Setup, proxy: &Proxy) -> Result<(), String> {
    proxy.find()?;
    proxies::find("curl")?;
    let address = match setup.place {
        NodePlacement::Namespaces => namespaces::OUTSIDE,
        NodePlacement::Loopback => "127.0.0.1",
    };
    setup.settings.set("TRUSTED_PROXIES", address);
    setup.settings.set("SERVER_PUBLIC_URL", &format!("https://{}:{PORT}", proxies::HOST));
    let console_url = format!("https://{}:{}", proxies::HOST, console::proxy_port(PORT));
    setup.settings.set("CONSOLE_PUBLIC_URL", &console_url);
    setup.settings.set("HTTP_SHUTDOWN_DELAY", DELAY);
    for node in 0..NODES {
        setup.settings.set_own(node, "UI_SERVER_ADDR", &console::node_address(setup.place, node));
        setup.settings.set_own(node, "GRPC_ADDR", &protocols::grpc_address(setup.place, node));
    }
    if proxy.nodes_forward {
        setup.settings.set("CLUSTER_WRITE_MODE", "forward");
        setup.plan.nodes_forward = true;
    }
    Ok(())
}

/// Checks the proxy's rules. Then kills a follower, kills the leader, and restarts each node as planned.
pub(super) fn behind<'a>(run: &'a mut DrillRun, proxy: &'a Proxy) -> LocalBoxFuture<'a, Result<(), String>> {
    async move {
        run.note(proxy.version()?);
        stand_ins::check(run, proxy).await?;
        let nodes: Vec<String> = (0..NODES).map(|node| run.cluster.net.http(node)).collect();
        let mut process = proxy.start(run, "proxy", PORT, &nodes)?;
        let curl = Curl::new(run, PORT);
        curl.until("/openapi.json", 200).await?;
        outside::monitoring_is_hidden(run, &curl).await?;
        outside::address_is_true(run, &curl).await?;
        protocols::grpc_arrives(run, &curl).await?;
        console::opens_for_listed_networks_only(run, PORT).await?;
        // HAProxy takes every node for the leader until it has asked.
        sleep(PAUSE).await;
        run.mark();
        events(run, proxy).await?;
        process.kill9()
    }
    .boxed_local()
}

/// Starts HAProxy before the nodes of another drill, and returns it with a client.
pub(super) async fn start_haproxy(run: &mut DrillRun) -> Result<(NodeProcess, NodeClient), String> {
    let nodes: Vec<String> = (0..NODES).map(|node| run.cluster.net.http(node)).collect();
    let process = proxies::HAPROXY.start(run, "proxy", PORT, &nodes)?;
    Curl::new(run, PORT).until("/.well-known/jwks.json", 200).await?;
    let builder = traffic::client_builder(run, PORT)?.http1_only();
    Ok((process, NodeClient::built_with(builder, &format!("https://{}:{PORT}", proxies::HOST))?))
}

async fn events(run: &mut DrillRun, proxy: &Proxy) -> Result<(), String> {
    let traffic = Traffic::start(run, PORT)?;
    sleep(Duration::from_secs(1)).await;
    for led in [false, true] {
        let node = (run.leader().await? + usize::from(!led)) % NODES;
        run.cluster.kill9(node)?;
        let event = Event { node, led, killed: Some(Instant::now()) };
        bring_back(run, node).await?;
        judge(run, proxy, event, &traffic.take());
    }
    // Nobody tells the proxy. The first is the leader, so one of them is for sure.
    let first = run.leader().await?;
    for node in (first..first + NODES).map(|node| node % NODES) {
        let event = Event { node, led: run.leader().await? == node, killed: None };
        run.cluster.terminate(node).await?;
        bring_back(run, node).await?;
        judge(run, proxy, event, &traffic.take());
    }
    Ok(())
}

async fn bring_back(run: &mut DrillRun, node: usize) -> Result<(), String> {
    sleep(PAUSE).await;
    run.cluster.start_node(node)?;
    run.cluster.healthy().await?;
    sleep(PAUSE).await;
    Ok(())
}

/// Notes what an event cost, and expects that it cost no more than it may.
fn judge(run: &mut DrillRun, proxy: &Proxy, event: Event, clients: &[Calls]) {
    let role = if event.led { "leader" } else { "follower" };
    let how = if event.killed.is_some() { "killed" } else { "restarted" };
    let what = format!("{role} node{} {how}", event.node + 1);
    let mut failed = BTreeMap::<String, usize>::new();
    for calls in clients {
        let client = format!("{what}: {:?} by {:?}", calls.asks, calls.version);
        let lost = lost(proxy, event, calls);
        run.expect(lost.is_empty(), &format!("{client} loses no request that it need not, but {lost:?}"));
        run.expect(
            calls.longest < BOUND,
            &format!("{client} waits less than {BOUND:?}: {:?}", calls.longest),
        );
        for failure in &calls.failed {
            *failed.entry(format!("{:?} {}", calls.asks, failure.said)).or_default() += 1;
        }
    }
    let done: u64 = clients.iter().map(|calls| calls.done).sum();
    let longest = clients.iter().map(|calls| calls.longest.as_millis()).max().unwrap_or(0);
    run.note(format!("{what}: {done} done, failed {failed:?}, longest wait {longest} ms"));
}

/// What a client was told in the failures that the event does not excuse.
fn lost<'a>(proxy: &Proxy, event: Event, calls: &'a Calls) -> Vec<&'a str> {
    let mut failed: Vec<_> = calls.failed.iter().collect();
    if calls.asks == Asks::Write && event.led && !proxy.nodes_forward {
        // Writes are refused until the proxy has found the next leader.
        failed.retain(|failure| !matches!(failure.said.as_str(), "409" | "503"));
    }
    let repeated = calls.asks == Asks::Keys && proxy.repeats_reads_of_keys;
    let first = failed.first().zip(event.killed);
    let in_flight = !repeated && first.is_some_and(|(first, killed)| first.began < killed + CLOSING);
    failed.iter().skip(usize::from(in_flight)).map(|failure| failure.said.as_str()).collect()
}
