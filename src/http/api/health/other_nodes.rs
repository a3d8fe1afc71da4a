//! Whether another node can use the global database while this one cannot, or only slowly.

use std::future::ready;
use std::pin::pin;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use futures::stream::FuturesUnordered;
use futures::{Stream, StreamExt as _};
use hellojohn_api::operations::health::Readiness;
use hellojohn_cluster::ControlPlane;
use hellojohn_service::health::clock_watch::CLOCK_DIFFERS;
use hellojohn_service::health::link_watch::{DB_SLOW, LinkWatch, SLOW_ROUND_TRIP};
use hellojohn_service::health::{HealthReport, RequiredRole};
use tokio::sync::Semaphore;
use tokio::time::timeout;

use super::HealthState;
use crate::server::forward::ask_readiness;

/// How long a node may take to answer. Load balancers give a whole check about a second.
const ANSWER: Duration = Duration::from_millis(300);
/// The same for the comparison of links. The link between the nodes may be as slow as that to PostgreSQL.
const SLOW_ANSWER: Duration = Duration::from_secs(3);
/// How long the answers are used again.
const FRESH: Duration = Duration::from_millis(250);
/// Nodes notice the start and the end of a common outage at different times. A longer difference is this node's fault.
const ALONE: Duration = Duration::from_secs(4);

/// The last answers of the other nodes.
#[derive(Debug)]
pub(super) struct OtherNodes {
    turn: Semaphore,
    /// When they were asked, and since when one of them has been ready at each look.
    last: Mutex<Option<(Instant, Option<Instant>)>>,
}

impl OtherNodes {
    pub(super) fn new() -> Self {
        Self { turn: Semaphore::new(1), last: Mutex::default() }
    }

    /// For how long another node has done better. Ask only while this node's database fails.
    async fn better_for(&self, plane: &ControlPlane) -> Option<Duration> {
        // One caller asks and the others wait for its result. The semaphore is never closed.
        let _turn = self.turn.acquire().await;
        let last = || self.last.lock().unwrap_or_else(PoisonError::into_inner);
        let before = last().filter(|(asked, _)| asked.elapsed() < ALONE / 2);
        if before.is_none_or(|(asked, _)| asked.elapsed() >= FRESH) {
            let is_better =
                timeout(ANSWER, ready_nodes(plane, ANSWER).any(|_| ready(true))).await.unwrap_or(false);
            let since = before.and_then(|(_, since)| since).unwrap_or_else(Instant::now);
            *last() = Some((Instant::now(), is_better.then_some(since)));
        }
        last().and_then(|(_, since)| since).map(|since| since.elapsed())
    }
}

/// The other nodes that are ready and can use the database, in the order of their answers.
fn ready_nodes(plane: &ControlPlane, within: Duration) -> impl Stream<Item = Readiness> {
    let others = plane.node().members().into_iter().filter(|member| member.name != plane.node().name());
    let asked = others.map(|member| async move {
        let body: Readiness =
            serde_json::from_slice(&ask_readiness(plane, &member.name, within).await.ok()?).ok()?;
        Some(body).filter(|body| body.status == "ready" && body.checks.db == "ok")
    });
    asked.collect::<FuturesUnordered<_>>().filter_map(ready)
}

impl HealthState {
    /// The report for a load balancer. A failing database counts only if another node is ready. A wrong clock and a slow link count too.
    pub(super) async fn report_for_balancer(&self, wanted: RequiredRole) -> HealthReport {
        let mut report = self.health().report_promptly(wanted).await;
        if report.lacks_only_database() {
            if self.other_nodes().better_for(self.health().plane()).await.is_none() {
                // Without the database nobody compares clocks, so the last verdict may be old.
                report.failing.clear();
                return report;
            }
            // This node may have found the new primary too while it asked.
            report = self.health().report_promptly(wanted).await;
        }
        report.failing.extend(
            report.warnings.extract_if(.., |warning| [CLOCK_DIFFERS, DB_SLOW].contains(&warning.code)),
        );
        report
    }

    /// Ends the waits for the global database while the outage is this node's alone. A job calls it again and again.
    pub async fn compare_outage(&self) {
        let Some(watch) = self.health().pools().global_watch() else { return };
        let better_for = match watch.outage() {
            Some(_) => self.other_nodes().better_for(self.health().plane()).await,
            None => None,
        };
        watch.set_works_elsewhere(better_for.is_some_and(|time| time >= ALONE));
    }

    /// Compares this node's link to the global database with those of the other nodes. A job calls it again and again.
    pub async fn compare_links(&self) {
        let (health, plane) = (self.health(), self.health().plane());
        let link = &health.watches().link;
        let own =
            link.round_trip_to_compare(health.database_round_trip().unwrap_or_default(), Instant::now());
        let mut faster = None;
        // A permanent learner is often far away on purpose, and behind a load balancer of its own.
        if own > SLOW_ROUND_TRIP && !plane.node().status().await.permanent_learner {
            let in_traffic = |node: &Readiness| {
                !node.cluster.permanent_learner
                    && node.warnings.iter().all(|warning| warning.code != CLOCK_DIFFERS)
            };
            let others = ready_nodes(plane, SLOW_ANSWER).filter_map(|node| {
                let other = node.db_round_trip_ms.filter(|_| in_traffic(&node)).map(Duration::from_millis);
                ready(other.filter(|other| LinkWatch::is_far_slower(own, *other)))
            });
            faster = timeout(SLOW_ANSWER, pin!(others).next()).await.unwrap_or_default();
        }
        link.note(own, faster, Instant::now());
    }
}
