//! The bounded queue in which requests wait for a new primary.

use std::sync::Arc;
use std::time::{Duration, Instant};

use hellojohn_control::Slug;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout_at;
use tokio_util::sync::CancellationToken;

use super::status::DatabaseWatch;
use super::waiting_line::{PlaceInLine, WaitingLine};

/// Places for one database. A request takes one, and a large request several.
const PLACES: usize = 1024;
/// Places for all databases: half the connections of a listener.
const PLACES_OF_NODE: usize = 2 * PLACES;
/// Requests that run again at one time: half the queue of the password hashes.
const TURNS: usize = 32;
/// Fewer run at first. A new connection costs the server as much as many requests, and all nodes connect at once.
const FIRST_TURNS: usize = 3;
const WARM_UP: Duration = Duration::from_secs(1);

/// How the pools of a node treat a failover. Its clones share the node's places.
#[derive(Debug, Clone)]
pub struct FailoverSettings {
    wait: Duration,
    pub(super) stop: CancellationToken,
    places: Arc<Semaphore>,
    pub(super) second_site: Vec<String>,
}

impl FailoverSettings {
    /// `wait` is `POSTGRES_FAILOVER_WAIT`. `stop` ends the watchers and all waits.
    pub fn new(wait: Duration, stop: CancellationToken) -> Self {
        Self { wait, stop, places: Arc::new(Semaphore::new(PLACES_OF_NODE)), second_site: Vec::new() }
    }

    /// The watcher reports the standbys with these names as a second site.
    #[must_use]
    pub fn with_second_site(self, second_site: Vec<String>) -> Self {
        Self { second_site, ..self }
    }
}

#[derive(Debug)]
pub(super) struct FailoverQueue {
    settings: FailoverSettings,
    places: Semaphore,
    /// Keeps the order of arrival, because the end of an outage wakes the requests in any order.
    line: WaitingLine,
    first_turns: Arc<Semaphore>,
    turns: Arc<Semaphore>,
}

impl FailoverQueue {
    pub(super) fn new(settings: &FailoverSettings) -> Self {
        let (places, turns) = (Semaphore::new(PLACES), Arc::new(Semaphore::new(TURNS)));
        let (line, first_turns) = (WaitingLine::default(), Arc::new(Semaphore::new(FIRST_TURNS)));
        Self { settings: settings.clone(), places, line, first_turns, turns }
    }

    async fn next_turn(&self, place: PlaceInLine<'_>) -> RepetitionTurn {
        let warm = Instant::now() + WARM_UP;
        place.reach_front().await;
        let first = timeout_at(warm.into(), Arc::clone(&self.first_turns).acquire_owned()).await;
        let turn = Arc::clone(&self.turns).acquire_owned().await;
        RepetitionTurn { _permits: [first.ok().and_then(Result::ok), turn.ok()] }
    }
}

/// The right to run again. Dropping it lets the next request of the queue run.
#[derive(Debug, Default)]
pub struct RepetitionTurn {
    _permits: [Option<OwnedSemaphorePermit>; 2],
}

/// Counts a request as waiting for as long as it lives.
struct WaitingRequest(metrics::Gauge);

impl WaitingRequest {
    fn count() -> Self {
        let gauge = metrics::gauge!("hellojohn_db_waiting_requests");
        gauge.increment(1);
        Self(gauge)
    }
}

impl Drop for WaitingRequest {
    fn drop(&mut self) {
        self.0.decrement(1);
    }
}

impl DatabaseWatch {
    /// Waits until the watcher has found the database working after `failed`. `None` if the request is to fail.
    pub(super) async fn wait(
        &self,
        arrived: Instant,
        failed: Instant,
        places: u32,
        tenant: Option<&Slug>,
    ) -> Option<RepetitionTurn> {
        let FailoverSettings { wait, places: of_node, .. } = &self.queue.settings;
        if arrived.elapsed() >= *wait || self.outage().is_some_and(|(age, _)| age >= *wait) {
            return None;
        }
        let count =
            |outcome| metrics::counter!("hellojohn_db_waits_total", "outcome" => outcome).increment(1);
        let (Ok(_own), Ok(_shared)) =
            (self.queue.places.try_acquire_many(places), of_node.try_acquire_many(places))
        else {
            count("queue_full");
            return None;
        };
        let (_waiting, deadline) = (WaitingRequest::count(), (arrived + *wait).into());
        // A closed tenant takes its place later, so that it holds up no other.
        let place = tenant.is_none().then(|| self.queue.line.join(arrived));
        let recovered =
            self.stop.run_until_cancelled(timeout_at(deadline, self.recovers_after(failed, tenant))).await;
        // The pool of a tenant's own database ends when the tenant has left it.
        let has_moved = recovered.is_none() && tenant.is_some() && !self.queue.settings.stop.is_cancelled();
        if recovered != Some(Ok(true)) && !has_moved {
            count("gave_up");
            return None;
        }
        count("resumed");
        let place = place.unwrap_or_else(|| self.queue.line.join(arrived));
        // A request that runs out of time goes ahead of the others.
        Some(timeout_at(deadline, self.queue.next_turn(place)).await.unwrap_or_default())
    }

    async fn recovers_after(&self, failed: Instant, tenant: Option<&Slug>) -> bool {
        self.wake.notify_one();
        let mut changes = self.status.subscribe();
        let decided = changes.wait_for(|status| match status.outage {
            Some(_) => status.works_elsewhere,
            None if tenant.is_some_and(|tenant| status.closed.contains(tenant)) => false,
            None => status.checked.is_some_and(|checked| checked >= failed),
        });
        decided.await.is_ok_and(|status| status.outage.is_none())
    }
}

#[cfg(test)]
mod tests {
    use futures::poll;

    use super::*;
    use crate::error::Outage;

    const WAIT: Duration = Duration::from_secs(29);

    fn in_outage(settings: &FailoverSettings) -> DatabaseWatch {
        let watch = DatabaseWatch::new(settings);
        watch.begin_outage(Instant::now(), Outage::Unreachable, false);
        watch
    }

    #[tokio::test]
    async fn the_places_of_a_database_and_of_the_node_are_bounded() {
        let (settings, now) = (FailoverSettings::new(WAIT, CancellationToken::new()), Instant::now());
        let [first, second, third] = [(); 3].map(|()| in_outage(&settings));
        let mut waiting =
            [Box::pin(first.wait(now, now, 1024, None)), Box::pin(second.wait(now, now, 1024, None))];
        assert!(poll!(&mut waiting[0]).is_pending());
        assert!(poll!(Box::pin(first.wait(now, now, 1, None))).is_ready());
        assert!(poll!(&mut waiting[1]).is_pending());
        assert!(poll!(Box::pin(third.wait(now, now, 1, None))).is_ready());
        drop(waiting);
        assert!(poll!(Box::pin(third.wait(now, now, 1, None))).is_pending());
    }

    #[tokio::test(start_paused = true)]
    async fn the_oldest_requests_run_first_and_few_at_a_time() {
        let (watch, now) =
            (in_outage(&FailoverSettings::new(WAIT, CancellationToken::new())), Instant::now());
        let mut waiting = [(); FIRST_TURNS + 1].map(|()| Box::pin(watch.wait(now, now, 1, None)));
        for request in &mut waiting {
            assert!(poll!(request).is_pending());
        }
        watch.open(None, None);
        let ([oldest @ .., newest], mut turns) = (&mut waiting, Vec::new());
        for request in oldest {
            assert!(poll!(&mut *newest).is_pending());
            turns.push(request.await.unwrap());
        }
        assert!(poll!(&mut *newest).is_pending());
        turns.pop();
        assert!(poll!(newest).is_ready());
    }

    #[tokio::test(start_paused = true)]
    async fn a_request_that_hung_at_the_old_primary_keeps_its_place() {
        let watch = in_outage(&FailoverSettings::new(WAIT, CancellationToken::new()));
        let (earlier, later) = (Instant::now(), Instant::now() + Duration::from_secs(1));
        let mut newer = Box::pin(watch.wait(later, earlier, 1, None));
        let mut older = Box::pin(watch.wait(earlier, earlier, 1, None));
        assert!(poll!(&mut newer).is_pending());
        assert!(poll!(&mut older).is_pending());
        watch.open(None, None);
        assert!(poll!(&mut newer).is_pending());
        assert!(poll!(older).is_ready());
        assert!(poll!(newer).is_ready());
    }

    #[tokio::test]
    async fn a_wait_ends_with_the_outage_the_node_or_a_better_node() {
        let ends: [fn(&DatabaseWatch); 3] = [
            |watch| watch.open(None, None),
            |watch| watch.stop.cancel(),
            |watch| watch.set_works_elsewhere(true),
        ];
        for (end, goes_on) in ends.into_iter().zip([true, false, false]) {
            let (watch, now) =
                (in_outage(&FailoverSettings::new(WAIT, CancellationToken::new())), Instant::now());
            let mut waiting = Box::pin(watch.wait(now, now, 1, None));
            assert!(poll!(&mut waiting).is_pending());
            end(&watch);
            assert_eq!(poll!(waiting).map(|turn| turn.is_some()), goes_on.into());
        }
    }
}
