//! A node's machine falls silent behind each proxy: it drops packets, and sends no reset.

use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::{LocalBoxFuture, join_all};
use tokio::time::sleep;

use super::curl::Curl;
use super::proxies::{self, CADDY, HAPROXY, NGINX, Proxy, TRAEFIK};
use super::stand_ins::{self, ADMINISTRATORS, PEOPLE, seen};
use crate::net::backlog;
use crate::run::{DrillRun, Setup};

const PROXIES: [Proxy; 4] = [HAPROXY, TRAEFIK, CADDY, NGINX];
const PAUSE: Duration = Duration::from_millis(50);
/// They arrive for 6 s, so some are waiting for a connection whenever the proxy gives up on the node.
const WRITES: u32 = 120;

pub(in crate::drills) fn prepare(setup: &mut Setup) -> Result<(), String> {
    // The real nodes take no part, so their clients leave the processors to curl.
    setup.plan.pause = Duration::from_millis(250);
    PROXIES.iter().try_for_each(|proxy| proxy.find().map(drop))?;
    proxies::find("curl").map(drop)
}

pub(in crate::drills) fn behind_each(run: &mut DrillRun) -> LocalBoxFuture<'_, Result<(), String>> {
    async move {
        for proxy in &PROXIES {
            later_writes_arrive_once(run, proxy).await?;
        }
        Ok(())
    }
    .boxed_local()
}

/// A write that begins after the leader has fallen silent cannot have reached it, so another node must get it.
async fn later_writes_arrive_once(run: &mut DrillRun, proxy: &Proxy) -> Result<(), String> {
    let (nodes, curl, mut process) = stand_ins::start(run, proxy).await?;
    let (leader, followers) = nodes.split_first().ok_or("there is no stand-in")?;
    for follower in followers {
        follower.state.is_follower.store(true, Ordering::Relaxed);
    }
    // A proxy that reuses connections now has idle ones to each node.
    write_steadily(&curl, WRITES / 4).await;

    leader.state.is_silent.store(true, Ordering::Relaxed);
    backlog::fill(&leader.address).await?;
    let before = seen(&nodes);
    let failed = write_steadily(&curl, WRITES).await;
    let arrived = seen(&nodes) - before;
    run.expect(
        failed.is_empty() && arrived == u64::from(WRITES),
        &format!(
            "{WRITES} writes pass {} and arrive once, but {arrived} arrive, and {failed:?}",
            proxy.program
        ),
    );
    run.note(format!("{}: {} of {WRITES} writes failed", proxy.version()?, failed.len()));
    process.kill9()
}

/// Sends writes of users and administrators in turn, without waiting for the earlier ones. Describes those that fail.
async fn write_steadily(curl: &Curl, count: u32) -> Vec<String> {
    let write = async |(turn, path)| {
        sleep(PAUSE * turn).await;
        // With HTTP/2, curl would hide a request that was cut, because it sends that one again.
        let status = curl.status(path, &["-dx", "--http1.1"]).await;
        let outcome = status.as_ref().map_or_else(|_| "no response".to_owned(), u16::to_string);
        (status != Ok(200)).then(|| format!("{path} after {:?}: {outcome}", PAUSE * turn))
    };
    let writes = (0..count).zip([PEOPLE, ADMINISTRATORS].into_iter().cycle());
    join_all(writes.map(write)).await.into_iter().flatten().collect()
}
