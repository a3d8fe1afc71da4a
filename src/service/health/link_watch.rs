//! Takes a node out of traffic while another node has a far faster link to PostgreSQL. So the fastest node always stays.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use crate::health::ReadinessFailure;

/// The code of the warning.
pub const DB_SLOW: &str = "db_slow";

/// A login needs about ten round trips, so with this one it takes two seconds.
pub const SLOW_ROUND_TRIP: Duration = Duration::from_millis(200);
/// How many times faster another node must be.
const FASTER: u32 = 4;
/// A shorter difference can be a stall of the process.
const PATIENCE: Duration = Duration::from_secs(2);
/// How long a link must be fast again before its node returns, so that a lossy one does not come and go.
const RECOVERY: Duration = Duration::from_secs(5);

/// The last comparison with the other nodes.
#[derive(Debug, Default)]
pub struct LinkWatch(Mutex<Option<SlowerLink>>);

#[derive(Debug, Clone, Copy)]
struct SlowerLink {
    since: Instant,
    /// The last slow round trip, and when it was seen.
    own: Duration,
    seen: Instant,
    other: Duration,
    has_left: bool,
}

impl LinkWatch {
    /// Whether a node with the round trip `other` would serve users far better.
    pub fn is_far_slower(own: Duration, other: Duration) -> bool {
        own > SLOW_ROUND_TRIP && own >= FASTER * other
    }

    /// The round trip to compare with those of the other nodes. After a node has left, its last slow one counts for a while.
    pub fn round_trip_to_compare(&self, measured: Duration, now: Instant) -> Duration {
        let mut slower = self.lock();
        let Some(slower) = slower.as_mut().filter(|slower| slower.has_left) else { return measured };
        if measured > SLOW_ROUND_TRIP {
            (slower.own, slower.seen) = (measured, now);
        }
        if now < slower.seen + RECOVERY { slower.own } else { measured }
    }

    /// `faster` is the round trip of a node in traffic for which [`Self::is_far_slower`] holds.
    pub fn note(&self, own: Duration, faster: Option<Duration>, now: Instant) {
        let mut slower = self.lock();
        let since = slower.map_or(now, |slower| slower.since);
        let seen = slower.filter(|slower| slower.has_left).map_or(now, |slower| slower.seen);
        let next =
            faster.map(|other| SlowerLink { since, own, seen, other, has_left: now >= since + PATIENCE });
        match [*slower, next].map(|slower| slower.is_some_and(|slower| slower.has_left)) {
            [false, true] => tracing::warn!(
                round_trip_ms = own.as_millis(),
                "another node has a far faster link to PostgreSQL; this node leaves traffic"
            ),
            [true, false] => tracing::info!("no other node has a far faster link to PostgreSQL any more"),
            [false, false] | [true, true] => {}
        }
        *slower = next;
    }

    pub(crate) fn warning(&self) -> Option<ReadinessFailure> {
        let SlowerLink { own, other, .. } = self.lock().filter(|slower| slower.has_left)?;
        let (own, other) = (own.as_millis(), other.as_millis());
        let detail = format!(
            "its round trip to PostgreSQL takes {own} ms, and that of another node {other} ms, so it has left traffic"
        );
        Some(ReadinessFailure { code: DB_SLOW, detail })
    }

    fn lock(&self) -> MutexGuard<'_, Option<SlowerLink>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_must_be_both_slow_and_far_slower_than_another() {
        let is_far_slower =
            |own, other| LinkWatch::is_far_slower(Duration::from_millis(own), Duration::from_millis(other));
        assert!(is_far_slower(300, 0) && is_far_slower(800, 200));
        assert!(!is_far_slower(150, 0) && !is_far_slower(800, 300));
    }

    #[test]
    fn a_node_returns_when_its_link_has_been_fast_for_a_while() {
        let (watch, began) = (LinkWatch::default(), Instant::now());
        let has_left = |(second, millis)| {
            let now = began + Duration::from_secs(second);
            let own = watch.round_trip_to_compare(Duration::from_millis(millis), now);
            watch.note(own, LinkWatch::is_far_slower(own, Duration::ZERO).then_some(Duration::ZERO), now);
            watch.warning().is_some()
        };
        let steps = [(0, 800), (2, 800), (3, 1), (6, 800), (10, 1), (11, 1)];
        assert_eq!(steps.map(has_left), [false, true, true, true, true, false]);
    }

    #[test]
    fn a_node_leaves_after_a_lasting_difference_and_returns_at_once_without_a_faster_one() {
        let (watch, began) = (LinkWatch::default(), Instant::now());
        let has_left = |second, has_faster: bool| {
            let now = began + Duration::from_secs(second);
            watch.note(Duration::from_secs(1), has_faster.then_some(Duration::ZERO), now);
            watch.warning().is_some()
        };
        let steps = [(0, true), (1, false), (2, true), (3, true), (4, true), (5, false)];
        assert_eq!(steps.map(|(second, is)| has_left(second, is)), [false, false, false, false, true, false]);
    }
}
