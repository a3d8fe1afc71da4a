//! Orders waiting requests by their arrival at the node.
//!
//! A request can hang at a frozen primary for seconds before it begins to wait. Behind younger ones it would miss its deadline.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use tokio::sync::Notify;

/// The arrival, and a number that orders equal times.
type LineRank = (Instant, u64);

#[derive(Debug, Default)]
pub(super) struct WaitingLine {
    places: Mutex<BTreeMap<LineRank, Arc<Notify>>>,
    joined: AtomicU64,
}

/// Dropping it wakes the request that is then at the front.
#[derive(Debug)]
pub(super) struct PlaceInLine<'a> {
    line: &'a WaitingLine,
    rank: LineRank,
    woken: Arc<Notify>,
}

impl WaitingLine {
    pub(super) fn join(&self, arrived: Instant) -> PlaceInLine<'_> {
        let (rank, woken) = ((arrived, self.joined.fetch_add(1, Ordering::Relaxed)), Arc::new(Notify::new()));
        self.lock().insert(rank, Arc::clone(&woken));
        PlaceInLine { line: self, rank, woken }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<LineRank, Arc<Notify>>> {
        self.places.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl PlaceInLine<'_> {
    pub(super) async fn reach_front(&self) {
        while !self.is_at_front() {
            self.woken.notified().await;
        }
    }

    fn is_at_front(&self) -> bool {
        self.line.lock().keys().next() == Some(&self.rank)
    }
}

impl Drop for PlaceInLine<'_> {
    fn drop(&mut self) {
        let mut places = self.line.lock();
        places.remove(&self.rank);
        if let Some(front) = places.values().next() {
            front.notify_one();
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::poll;

    use super::*;

    #[tokio::test]
    async fn a_request_reaches_the_front_when_all_older_ones_have_left() {
        let (line, now) = (WaitingLine::default(), Instant::now());
        let [first, second, third] = [(); 3].map(|()| line.join(now));
        let mut front = Box::pin(third.reach_front());
        assert!(poll!(&mut front).is_pending());
        drop(second);
        assert!(poll!(&mut front).is_pending());
        drop(first);
        assert!(poll!(front).is_ready());
    }
}
