//! What the watcher of a database has found, for requests, `/readyz`, the metrics and the console.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use hellojohn_control::Slug;
use hellojohn_domain::databases::servers::DatabaseServers;
use tokio::sync::{Notify, watch};
use tokio_util::sync::CancellationToken;

use super::queue::{FailoverQueue, FailoverSettings};
use super::site_lag::SiteLag;
use crate::circuit_breaker::OPEN_FOR;
use crate::error::Outage;

/// How long a probe shows that its server is the primary. A running watcher reports an outage sooner, so only a node that
/// was frozen gets here. Patroni promotes a standby after 20 seconds at the earliest.
const PROBE_COUNTS_FOR: Duration = Duration::from_secs(10);

/// The status of one database, and the requests that wait for it.
#[derive(Debug)]
pub struct DatabaseWatch {
    pub(super) status: watch::Sender<DatabaseStatus>,
    pub(super) queue: FailoverQueue,
    /// Makes the watcher probe at once.
    pub(super) wake: Notify,
    /// Ends the watcher and all waits.
    pub(crate) stop: CancellationToken,
    second_site: Vec<String>,
    made: Instant,
    /// Milliseconds after `made` from which nobody gets a connection. Apart from the status, because every request reads it.
    closes_at: AtomicU64,
}

#[derive(Debug, Default)]
pub(super) struct DatabaseStatus {
    /// Since when no server commits, and why.
    pub(super) outage: Option<(Instant, Outage)>,
    /// When the watcher last found no outage.
    pub(super) checked: Option<Instant>,
    /// Why the primary refused the last probe. No failover would mend it.
    pub(super) fault: Option<Outage>,
    /// The last sign that the primary may be failing.
    pub(super) suspected: Option<Instant>,
    /// Other nodes can use the database, so requests should go there and not wait here.
    pub(super) works_elsewhere: bool,
    /// The last use of the database. `None` while no watcher runs.
    pub(super) used: Option<Instant>,
    /// The tenants whose requests wait for a move or a restore.
    pub(super) closed: Vec<Slug>,
    pub(super) servers: Option<DatabaseServers>,
    pub(super) site_lag: SiteLag,
}

impl DatabaseWatch {
    pub(crate) fn new(settings: &FailoverSettings) -> Self {
        Self {
            status: watch::Sender::default(),
            queue: FailoverQueue::new(settings),
            wake: Notify::new(),
            stop: settings.stop.child_token(),
            second_site: settings.second_site.clone(),
            made: Instant::now(),
            closes_at: AtomicU64::new(u64::MAX),
        }
    }

    /// For how long no server has committed, and why. `None` without an outage.
    pub fn outage(&self) -> Option<(Duration, Outage)> {
        self.status.borrow().outage.map(|(since, reason)| (since.elapsed(), reason))
    }

    /// The servers at the last probe that was committed. Known for the global database only.
    pub fn servers(&self) -> Option<DatabaseServers> {
        self.status.borrow().servers.clone()
    }

    /// The value of `SECOND_SITE_MEMBERS`.
    pub fn second_site_members(&self) -> &[String] {
        &self.second_site
    }

    /// While it is true, requests fail at once, so that their clients try another node.
    pub fn set_works_elsewhere(&self, works: bool) {
        self.status.send_if_modified(|status| std::mem::replace(&mut status.works_elsewhere, works) != works);
    }

    /// Whether a probe was answered, and no outage has begun since.
    pub(crate) fn has_primary(&self) -> bool {
        let status = self.status.borrow();
        status.checked.is_some() && status.outage.is_none()
    }

    /// Whether the primary refuses probes although it has space, as when the role lacks a privilege.
    pub(crate) fn may_not_probe(&self) -> bool {
        self.status.borrow().fault.is_some_and(|fault| fault != Outage::DiskFull)
    }

    /// Why nobody gets a connection now.
    pub(crate) fn refusal(&self) -> Option<Outage> {
        self.refusal_at(Instant::now())
    }

    fn refusal_at(&self, now: Instant) -> Option<Outage> {
        let is_closed = self.millis_at(now) >= self.closes_at.load(Ordering::Relaxed);
        is_closed.then(|| self.outage().map_or(Outage::NoCommits, |(_, reason)| reason))
    }

    fn millis_at(&self, time: Instant) -> u64 {
        u64::try_from(time.saturating_duration_since(self.made).as_millis()).unwrap_or(u64::MAX)
    }

    /// Why the primary refuses probes. A known fault is checked again first, because a migration may have mended it.
    pub(crate) async fn fault(&self, limit: Duration) -> Option<Outage> {
        let mut changes = self.status.subscribe();
        changes.borrow().fault?;
        self.wake.notify_one();
        let _elapsed = tokio::time::timeout(limit, changes.changed()).await;
        self.status.borrow().fault
    }

    /// Tells the watcher of a caller's failure.
    pub(crate) fn report(&self, reason: Outage) {
        if reason.is_lost_primary() {
            self.suspect();
            self.wake.notify_one();
        }
    }

    /// Whether a failover may be the cause of this failure in work that began at `began`.
    pub(super) fn explains(&self, reason: Outage, began: Instant) -> bool {
        let status = self.status.borrow();
        let is_suspect = status.suspected.is_some_and(|at| at + OPEN_FOR >= began);
        status.used.is_some()
            && (reason.is_lost_primary() || reason == Outage::TenantClosed || reason.is_delay() && is_suspect)
    }

    pub(super) fn suspect(&self) {
        self.change_quietly(|status| status.suspected = Some(Instant::now()));
    }

    /// Returns whether the outage is new.
    pub(super) fn begin_outage(&self, since: Instant, reason: Outage, allows_reads: bool) -> bool {
        let mut is_new = false;
        self.change_quietly(|status| is_new = status.outage.replace((since, reason)).is_none());
        self.closes_at.store(if allows_reads { u64::MAX } else { 0 }, Ordering::Relaxed);
        is_new
    }

    /// Ends an outage, and lets the waiting requests go on. `probed` is when the answered probe was sent, if there is one.
    pub(super) fn open(&self, probed: Option<Instant>, fault: Option<Outage>) {
        let closes_at = probed.map_or(u64::MAX, |sent| self.millis_at(sent + PROBE_COUNTS_FOR));
        self.closes_at.store(closes_at, Ordering::Relaxed);
        self.status.send_modify(|status| {
            (status.outage, status.checked, status.fault) = (None, Some(Instant::now()), fault);
        });
    }

    /// Wakes no waiting request.
    pub(super) fn change_quietly(&self, change: impl FnOnce(&mut DatabaseStatus)) {
        self.status.send_if_modified(|status| {
            change(status);
            false
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_that_was_frozen_reads_nothing_until_a_new_probe_is_answered() {
        let watch = DatabaseWatch::new(&FailoverSettings::new(Duration::ZERO, CancellationToken::new()));
        let frozen = Instant::now();
        let awake = frozen + Duration::from_secs(20);
        watch.change_quietly(|status| status.used = Some(frozen));
        assert_eq!(watch.refusal_at(awake), None, "a pool without probes has nothing to wait for");

        // The answer to this probe may also be read after waking up.
        watch.open(Some(frozen), None);
        assert_eq!(watch.refusal_at(frozen + Duration::from_secs(6)), None);
        assert_eq!(watch.refusal_at(awake), Some(Outage::NoCommits));
        assert!(watch.explains(Outage::NoCommits, awake), "the request waits");

        watch.open(Some(awake), None);
        assert_eq!(watch.refusal_at(awake), None);
    }
}
