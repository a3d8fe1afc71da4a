//! Keeps one wrong clock from deleting rows, and takes its node out of traffic.
//!
//! A node and the primary often share a machine. So in a cluster, the database's clock is no second opinion.
//!
//! Expired rows are deleted by the `DeletionClock`. The nodes' clocks travel in their heartbeats.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::future::BoxFuture;
use hellojohn_cluster::ControlPlane;
use hellojohn_control::Timestamp;
use hellojohn_domain::runtime::clock::Clock;
use hellojohn_store::pg::health::node_heartbeats::ClockComparison;
use hellojohn_store::{Database, Pools};
use tokio::time::timeout;

use crate::Result;
use crate::health::ReadinessFailure;

/// Clocks agree within this many milliseconds. It is far above what a busy machine adds to a reading.
const TOLERANCE_MS: u64 = 10_000;
/// Comparisons in a row that end a verdict. After an outage of the database, the first lacks the peers.
const ACQUITTALS: u8 = 3;
/// How long the job for signing keys waits for the database's clock.
const PATIENCE: Duration = Duration::from_secs(1);

/// The time by which jobs delete what has expired.
pub trait DeletionClock: Sync {
    /// `None` if no second clock confirms any time.
    fn deletion_time<'a>(&'a self, database: &'a Database) -> BoxFuture<'a, Result<Option<Timestamp>>>;
}

/// Compares this node's clock with those of the database and the other nodes.
#[derive(Debug)]
pub struct ClockWatch {
    plane: ControlPlane,
    pools: Arc<Pools>,
    clock: Arc<dyn Clock>,
    verdict: Mutex<Option<ClockVerdict>>,
    has_tried: AtomicBool,
}

/// The peers agree against this node's clock.
#[derive(Debug, Clone, Copy)]
struct ClockVerdict {
    ahead_seconds: i64,
    acquittals: u8,
}

impl ClockWatch {
    pub fn new(plane: ControlPlane, pools: Arc<Pools>, clock: Arc<dyn Clock>) -> Self {
        Self { plane, pools, clock, verdict: Mutex::default(), has_tried: AtomicBool::new(false) }
    }

    /// The job of each node. The database carries the clocks, because a wrong one can make the peers' certificates invalid.
    ///
    /// # Errors
    /// `storage_unavailable`; the last verdict stays.
    pub async fn compare(&self) -> Result<()> {
        let Some(global) = self.pools.global().filter(|_| self.has_peers()) else { return Ok(()) };
        let clocks = self.read(global).await;
        let mut verdict = self.lock();
        self.has_tried.store(true, Ordering::Relaxed);
        let clocks = clocks?;
        let next = match outvoted_by(clocks.of_node, &clocks.of_peers) {
            Some(ahead_seconds) => Some(ClockVerdict { ahead_seconds, acquittals: 0 }),
            None => verdict.map(|last| ClockVerdict { acquittals: last.acquittals + 1, ..last }),
        };
        let next = next.filter(|next| next.acquittals < ACQUITTALS);
        match (*verdict, next) {
            (None, Some(ClockVerdict { ahead_seconds, .. })) => {
                tracing::warn!(
                    ahead_seconds,
                    "the other nodes agree against this node's clock; it leaves traffic"
                );
            }
            (Some(_), None) => tracing::info!("no two nodes agree against this node's clock any more"),
            (None, None) | (Some(_), Some(_)) => {}
        }
        *verdict = next;
        Ok(())
    }

    /// Whether the other nodes agree against this node's clock.
    pub fn is_outvoted(&self) -> bool {
        self.lock().is_some()
    }

    /// As [`Self::is_outvoted`], and compares first if this process never has.
    pub async fn is_outvoted_after_a_look(&self) -> bool {
        if !self.has_tried.load(Ordering::Relaxed) {
            // The job of the comparison reports the error.
            self.compare().await.ok();
        }
        self.is_outvoted()
    }

    /// What the peers' clocks show if they outvote this node's, and else its own time.
    pub(crate) fn agreed_time(&self) -> Timestamp {
        let ahead_seconds = self.lock().map_or(0, |verdict| verdict.ahead_seconds);
        Timestamp::from_millis(self.clock.now().millis() - ahead_seconds * 1000)
    }

    pub(crate) fn warning(&self) -> Option<ReadinessFailure> {
        let ClockVerdict { ahead_seconds, .. } = (*self.lock())?;
        let direction = if ahead_seconds > 0 { "ahead of" } else { "behind" };
        let seconds = ahead_seconds.unsigned_abs();
        let detail =
            format!("its clock is {seconds} s {direction} the other nodes; repair its time synchronisation");
        Some(ReadinessFailure { code: CLOCK_DIFFERS, detail })
    }

    /// The time by which the leader retires signing keys. That goes on without the database.
    pub async fn time_for_keys(&self) -> Timestamp {
        let of_peers = self.plane.node().peer_times().into_iter().max();
        let second = match (of_peers, self.pools.global()) {
            (None, Some(global)) => timeout(PATIENCE, self.read(global))
                .await
                .ok()
                .and_then(Result::ok)
                .map(|clocks| clocks.of_database),
            _ => of_peers,
        };
        second.into_iter().fold(self.clock.now(), Timestamp::min)
    }

    async fn read(&self, database: &Database) -> Result<ClockComparison> {
        Ok(database.compare_clocks(self.plane.node().name(), &*self.clock).await?)
    }

    fn has_peers(&self) -> bool {
        self.plane.whole_view().formation().is_none_or(|formation| formation.members.len() > 1)
    }

    fn lock(&self) -> MutexGuard<'_, Option<ClockVerdict>> {
        self.verdict.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The code of a node whose peers agree against its clock.
pub const CLOCK_DIFFERS: &str = "clock_differs";

impl DeletionClock for ClockWatch {
    fn deletion_time<'a>(&'a self, database: &'a Database) -> BoxFuture<'a, Result<Option<Timestamp>>> {
        Box::pin(async move {
            let ClockComparison { of_node, of_database, mut of_peers } = self.read(database).await?;
            let earlier = of_node.min(of_database);
            if !self.has_peers() {
                return Ok(Some(earlier));
            }
            of_peers.extend(self.plane.node().peer_times());
            // Often one node alone uses a tenant's own database.
            if of_peers.is_empty()
                && let Some(global) = self.pools.global().filter(|global| !global.is_same_pool(database))
            {
                of_peers = self.read(global).await?.of_peers;
            }
            // The latest, so that a peer whose clock is behind stops no deletion.
            Ok(of_peers.into_iter().max().map(|second| second.min(earlier)))
        })
    }
}

/// By how many seconds `own` is ahead, if more clocks agree with a peer than with it, and at least two.
fn outvoted_by(own: Timestamp, peers: &[Timestamp]) -> Option<i64> {
    let agree = |one: Timestamp, other: Timestamp| one.millis().abs_diff(other.millis()) <= TOLERANCE_MS;
    let support = |time: Timestamp| peers.iter().filter(|peer| agree(**peer, time)).count();
    let opponents: Vec<Timestamp> = peers.iter().copied().filter(|peer| !agree(*peer, own)).collect();
    let against =
        |time: &&Timestamp| opponents.iter().filter(|peer| agree(**peer, **time)).count() > support(own) + 1;
    opponents.iter().find(against).map(|theirs| own.secs() - theirs.secs())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn verdict(own: i64, peers: &[i64]) -> Option<i64> {
        let peers: Vec<_> = peers.iter().copied().map(Timestamp::from_secs).collect();
        outvoted_by(Timestamp::from_secs(own), &peers)
    }

    #[test]
    fn a_clock_is_outvoted_only_by_more_clocks_that_agree() {
        assert_eq!(verdict(180, &[0, 1]), Some(180));
        assert_eq!(verdict(0, &[180, 181]), Some(-180));
        assert_eq!(verdict(180, &[0]), None, "nobody knows which of two is right");
        assert_eq!(verdict(180, &[]), None, "the last node stays");
        assert_eq!(verdict(0, &[180, 360]), None, "all differ");
        assert_eq!(verdict(0, &[9, 11]), None, "one agrees with both");
        assert_eq!(verdict(0, &[0, 180, 180]), None, "a tie");
        assert_eq!(verdict(0, &[0, 180, 180, 180]), Some(-180));
    }
}
