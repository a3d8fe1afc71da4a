//! Finds the host of a DSN that commits. Each host is asked by itself, so a silent one delays no other.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use futures::future::select_all;
use sqlx::postgres::PgConnection;
use tokio::time::sleep;

use crate::connect::{HEAD_START, connect_to_host, is_read_only};
use crate::connection_pool::jittered;
use crate::dsn::Dsn;
use crate::error::{Outage, StoreError};
use crate::ownership::OwnerCheck;
use crate::pg::databases::commit_probes::{commit_probe, has_stalled_probe};
use crate::statement_guard::within;

const OPERATION: &str = "commit_probe";

/// Limit for a connection, and for a statement that writes nothing.
pub(super) const ANSWER: Duration = Duration::from_secs(3);
/// Limit for a probe.
const COMMIT: Duration = Duration::from_secs(10);

/// The longest pause between two attempts at a host, while a failover may be under way and afterwards.
const PAUSES: (Duration, Duration) = (Duration::from_millis(250), Duration::from_secs(1));
const LONGEST_FAILOVER: Duration = Duration::from_secs(120);

/// The pause between two questions on an open connection, which cost the server far less than a new one.
const LOOK_AGAIN: Duration = Duration::from_millis(80);
/// How long a connection to a standby waits for its promotion. The host's name may lead elsewhere by then.
const AT_STANDBY: Duration = Duration::from_secs(5);

/// A search with a pending commit shows an outage after this time: if the pool gets no answers either, and if it does.
const STALLED: (Duration, Duration) = (Duration::from_secs(2), Duration::from_secs(4));

/// The watcher's connection to a primary that has answered a probe.
#[derive(Debug)]
pub(super) struct ProbedPrimary {
    pub(super) connection: PgConnection,
    /// Its place among the hosts of the DSN.
    pub(super) host: usize,
    /// When the probe was sent.
    pub(super) sent: Instant,
    /// Why it refused the probe.
    pub(super) fault: Option<StoreError>,
}

impl ProbedPrimary {
    /// Commits a probe, if this cluster owns the database. Fails if the server may have stopped being the primary.
    pub(super) async fn probe(
        mut connection: PgConnection,
        host: usize,
        owner: &OwnerCheck,
    ) -> Result<Self, StoreError> {
        let sent = Instant::now();
        let probe = async {
            match owner.admit(&mut connection).await? {
                Ok(()) => commit_probe(&mut connection).await.map(Ok),
                refusal => Ok(refusal),
            }
        };
        match within(COMMIT, probe).await.flatten() {
            Err(error) if error.reason().is_some_and(passes) => Err(error),
            probed => Ok(Self { connection, host, sent, fault: probed.err() }),
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum HostState {
    /// The first attempt has not ended yet.
    Connecting,
    Committing,
    Failed(Outage),
}

/// What a search has shown so far.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SearchFinding {
    Undecided,
    /// No server commits.
    Outage(Outage),
    /// The watcher gets no connection, for a reason that no failover mends. The pool may have some.
    NoConnection,
}

#[derive(Debug)]
pub(super) struct PrimarySearch<'a> {
    dsn: &'a Dsn,
    /// The host that was the primary until now.
    former: Option<usize>,
    pub(super) began: Instant,
    hosts: Mutex<Vec<HostState>>,
}

impl<'a> PrimarySearch<'a> {
    pub(super) fn new(dsn: &'a Dsn, former: Option<usize>) -> Self {
        let hosts = Mutex::new(vec![HostState::Connecting; dsn.parts().hosts.len()]);
        Self { dsn, former, began: Instant::now(), hosts }
    }

    /// Goes on until a host has answered a probe. The caller limits it.
    pub(super) async fn find(&self, owner: &OwnerCheck) -> ProbedPrimary {
        let ask = |(turn, host): (u32, usize)| {
            Box::pin(async move {
                sleep(HEAD_START * turn).await;
                loop {
                    match self.ask(host, owner).await {
                        Ok(primary) => return primary,
                        Err(error) => self.note_failure(host, &error),
                    }
                    self.pause().await;
                }
            })
        };
        select_all((0..).zip(self.dsn.host_order()).map(ask)).await.0
    }

    /// `is_probing`: whether the probe before this search is still unanswered.
    pub(super) fn finding(&self, is_probing: bool, pool_works: bool) -> SearchFinding {
        let mut hosts = self.hosts().clone();
        let refuses = |host: &HostState| matches!(host, HostState::Failed(reason) if !passes(*reason));
        // A standby that was set up wrongly must not hide the loss of the primary.
        if self.former.and_then(|former| hosts.get(former)).is_some_and(|former| !refuses(former)) {
            hosts.retain(|host| !refuses(host));
        }
        judge(&hosts, self.began.elapsed(), is_probing, pool_works)
    }

    async fn ask(&self, host: usize, owner: &OwnerCheck) -> Result<ProbedPrimary, StoreError> {
        let mut connection =
            within(ANSWER + self.dsn.handshake_delay(), connect_to_host(self.dsn, host)).await?;
        let connected = Instant::now();
        while within(ANSWER, is_read_only(&mut connection)).await? {
            // A single name is expected to follow the primary.
            if self.dsn.parts().hosts.len() == 1 || connected.elapsed() > AT_STANDBY {
                return Err(StoreError::unavailable(Outage::ReadOnly, OPERATION, "not promoted"));
            }
            self.set(host, HostState::Failed(Outage::ReadOnly));
            sleep(LOOK_AGAIN).await;
        }
        self.set(host, HostState::Committing);
        // Each further probe would keep one more of the server's connections. A role that may not look just probes.
        loop {
            match within(ANSWER, has_stalled_probe(&mut connection)).await {
                Ok(true) => sleep(LOOK_AGAIN).await,
                Err(error @ StoreError::Unavailable { .. }) => return Err(error),
                Ok(false) | Err(_) => return ProbedPrimary::probe(connection, host, owner).await,
            }
        }
    }

    async fn pause(&self) {
        sleep(jittered(if self.began.elapsed() < LONGEST_FAILOVER { PAUSES.0 } else { PAUSES.1 })).await;
    }

    fn note_failure(&self, host: usize, error: &StoreError) {
        tracing::debug!(host, %error, context = ?error.context(), "a host of a user database commits nothing");
        self.set(host, HostState::Failed(error.reason().unwrap_or(Outage::Closed)));
    }

    fn set(&self, host: usize, state: HostState) {
        if let Some(known) = self.hosts().get_mut(host) {
            *known = state;
        }
    }

    fn hosts(&self) -> MutexGuard<'_, Vec<HostState>> {
        self.hosts.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn judge(hosts: &[HostState], elapsed: Duration, is_probing: bool, pool_works: bool) -> SearchFinding {
    if is_probing || hosts.contains(&HostState::Committing) {
        let is_stalled = elapsed >= if pool_works { STALLED.1 } else { STALLED.0 };
        return if is_stalled { SearchFinding::Outage(Outage::NoCommits) } else { SearchFinding::Undecided };
    }
    let mut reasons = Vec::new();
    for host in hosts {
        let HostState::Failed(reason) = host else { return SearchFinding::Undecided };
        reasons.push(*reason);
    }
    // Standbys are always read-only, so another reason says more.
    match reasons.iter().find(|reason| **reason != Outage::ReadOnly) {
        None => SearchFinding::Outage(Outage::ReadOnly),
        Some(reason) if !pool_works && reasons.iter().copied().all(passes) => SearchFinding::Outage(*reason),
        Some(_) => SearchFinding::NoConnection,
    }
}

/// Whether a failover or a restart ends this failure.
fn passes(reason: Outage) -> bool {
    reason.is_lost_primary() || reason == Outage::TimedOut
}

#[cfg(test)]
mod tests {
    use super::HostState::{Committing, Connecting, Failed};
    use super::*;

    const STANDBY: HostState = Failed(Outage::ReadOnly);
    const SOON: Duration = Duration::from_secs(3);

    #[test]
    fn an_outage_needs_a_failure_of_every_host() {
        let dead = Failed(Outage::Unreachable);
        assert_eq!(judge(&[STANDBY, dead, Connecting], SOON, false, false), SearchFinding::Undecided);
        assert_eq!(
            judge(&[STANDBY, dead, STANDBY], SOON, false, false),
            SearchFinding::Outage(Outage::Unreachable)
        );
        assert_eq!(judge(&[STANDBY], SOON, false, true), SearchFinding::Outage(Outage::ReadOnly));
    }

    #[test]
    fn a_refused_password_is_no_outage_at_the_primary_and_hides_none_at_a_standby() {
        let dsn = Dsn::parse("postgres://app@one.invalid,two.invalid/app").unwrap();
        for (former, finding) in
            [(0, SearchFinding::Outage(Outage::Unreachable)), (1, SearchFinding::NoConnection)]
        {
            let search = PrimarySearch::new(&dsn, Some(former));
            search.set(0, Failed(Outage::Unreachable));
            search.set(1, Failed(Outage::LoginRefused));
            assert_eq!(search.finding(false, false), finding);
        }
    }

    #[test]
    fn a_server_under_load_is_no_outage() {
        assert_eq!(judge(&[Committing], SOON, true, true), SearchFinding::Undecided);
        assert_eq!(judge(&[Failed(Outage::TimedOut)], SOON, false, true), SearchFinding::NoConnection);
        let full = Failed(Outage::TooManyConnections);
        assert_eq!(judge(&[STANDBY, full], SOON, false, false), SearchFinding::NoConnection);
    }

    #[test]
    fn reads_do_not_hide_stalled_commits_for_long() {
        assert_eq!(judge(&[Committing], SOON, true, false), SearchFinding::Outage(Outage::NoCommits));
        assert_eq!(judge(&[Committing], STALLED.1, true, true), SearchFinding::Outage(Outage::NoCommits));
    }
}
