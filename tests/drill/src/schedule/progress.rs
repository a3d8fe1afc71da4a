//! The rule of a random drill: while a majority of the voters is healthy and well connected, writes resume within a
//! stated time, during the fault.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use reqwest::Method;
use serde_json::json;
use tokio::task::JoinSet;
use tokio::time::{Instant, MissedTickBehavior, interval};

use super::injection::ActiveFaults;
use crate::cluster::DrillCluster;
use crate::net::links::{LinkQuality, LinkState};

/// The longest delay of a good link, in each direction.
const GOOD_DELAY_MS: u64 = 20;
/// The least bandwidth of a good link.
const GOOD_KILOBITS: u64 = 10_000;

/// How often each node gets a write while none is acknowledged.
const WRITE_INTERVAL: Duration = Duration::from_millis(100);
/// The clients of the load give up sooner, and would miss the acknowledgements of a slow leader.
const WRITE_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) fn is_good(quality: &LinkQuality) -> bool {
    quality.delay_ms + quality.jitter_ms <= GOOD_DELAY_MS
        && quality.kilobits.is_none_or(|kilobits| kilobits >= GOOD_KILOBITS)
}

/// Whether the faults leave a majority of the voters healthy and well connected. While a voter is being removed,
/// they must be a majority with and without it.
fn has_good_majority(voters: usize, faults: &ActiveFaults, links: &LinkState) -> bool {
    let is_connected = |from: usize, to: usize| {
        from == to || (!links.is_cut(from, to) && is_good(&links.quality_of(from, to)))
    };
    let mut groups = (0..1_u32 << voters)
        .map(|bits| (0..voters).filter(|node| bits & (1 << node) != 0).collect::<BTreeSet<usize>>());
    !faults.loses_packets
        && groups.any(|group| {
            let staying = group.iter().filter(|node| Some(**node) != faults.leaving).count();
            group.len() > voters / 2
                && staying > (voters - usize::from(faults.leaving.is_some())) / 2
                && group.is_disjoint(&faults.unhealthy)
                && group.iter().all(|from| group.iter().all(|to| is_connected(*from, *to)))
        })
}

/// Waits for an acknowledged write, and returns how long that took. `None` if the faults leave no good majority.
///
/// # Errors
/// No write was acknowledged within `limit`.
pub(super) async fn await_write(
    cluster: &DrillCluster,
    faults: &ActiveFaults,
    limit: Duration,
) -> Result<Option<Duration>, String> {
    let (began, mut writes) = (Instant::now(), JoinSet::new());
    let mut ticks = interval(WRITE_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        tokio::select! {
            Some(written) = writes.join_next() => match written {
                Ok(true) => return Ok(Some(began.elapsed())),
                Ok(false) | Err(_) => continue,
            },
            _ = ticks.tick() => {}
        }
        // Read each time, because a fault can wait for its message.
        let links = cluster.net.links().now();
        if !has_good_majority(cluster.nodes().len(), faults, &links) {
            return Ok(None);
        }
        // Writes queue behind a large one, and a new leader may send it once more.
        let slowest =
            links.directions.values().map(|quality| quality.transfer_time(faults.large_bytes)).max();
        let limit = limit + slowest.unwrap_or_default() * 2;
        if links.triggered_at.map_or(began, |at| at.max(began)).elapsed() > limit {
            return Err(format!(
                "no write for {} ms, although a majority is healthy and well connected; {}",
                limit.as_millis(),
                describe_nodes(cluster).await
            ));
        }
        for node in cluster.nodes() {
            let clients = Arc::clone(&cluster.clients);
            writes.spawn(async move {
                let (path, body) = ("/v1/admin/tenants/probe", json!({ "name": "probe" }));
                let answer =
                    clients.send_within(WRITE_TIMEOUT, node, Method::PUT, path, &[], Some(&body)).await;
                answer.is_ok_and(|answer| matches!(answer.status, 200 | 201))
            });
        }
    }
}

async fn describe_nodes(cluster: &DrillCluster) -> String {
    let mut descriptions = Vec::new();
    for node in cluster.nodes() {
        let state = cluster.clients.status(node).await.map_or_else(
            || "does not answer".to_owned(),
            |status| {
                let leader =
                    status.leader.map_or_else(|| "none".to_owned(), |node| format!("node{}", node + 1));
                format!("is in term {} at entry {} with leader {leader}", status.term, status.last)
            },
        );
        descriptions.push(format!("node{} {state}", node + 1));
    }
    descriptions.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn unhealthy(nodes: &[usize]) -> ActiveFaults {
        let mut faults = ActiveFaults::default();
        faults.unhealthy.extend(nodes);
        faults
    }

    #[test]
    fn a_majority_needs_good_links_in_both_directions_between_all_of_its_nodes() {
        let mut links = LinkState::default();
        links.directions.extend([1, 2].map(|from| ((from, 0), LinkQuality::delayed(400, 0))));
        assert!(has_good_majority(3, &unhealthy(&[]), &links));
        assert!(!has_good_majority(3, &unhealthy(&[1]), &links));
        links.cut(2, 1);
        assert!(!has_good_majority(3, &unhealthy(&[]), &links));
        assert!(has_good_majority(5, &unhealthy(&[]), &links));
        assert!(!has_good_majority(5, &unhealthy(&[4]), &links));
    }

    #[test]
    fn a_removal_needs_a_majority_of_the_old_and_of_the_new_voters() {
        let (mut faults, links) = (unhealthy(&[0]), LinkState::default());
        faults.leaving = Some(2);
        assert!(!has_good_majority(3, &faults, &links), "one of the two that stay");
        assert!(has_good_majority(4, &faults, &links));
        faults.unhealthy.insert(2);
        assert!(!has_good_majority(4, &faults, &links), "two of the four old voters");
    }
}
