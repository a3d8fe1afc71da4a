//! Measures the pace at which the pool works, and gives refused logins different times to come back at that pace.

use std::time::{Duration, Instant};

const SHORTEST: Duration = Duration::from_secs(1);
/// Two processors need most of this time for 5,000 logins.
/// Callers that do not wait use up times too. After this one the times begin again.
const LONGEST: Duration = Duration::from_secs(600);

/// The default cost on two processors, assumed until a job has been timed.
const USUAL_PACE: Duration = Duration::from_millis(40);

#[derive(Default)]
pub(super) struct RetryTimes {
    /// The moving average of the time between two finished jobs while all threads work.
    pace: Option<Duration>,
    /// The time that was given last.
    last: Option<Instant>,
}

impl RetryTimes {
    /// Notes how long a job took on one of `workers` threads.
    pub(super) fn record(&mut self, took: Duration, workers: usize) {
        let pace = took / u32::try_from(workers).unwrap_or(u32::MAX);
        self.pace = Some((self.pace.unwrap_or(pace) * 7 + pace) / 8);
    }

    fn pace(&self) -> Duration {
        self.pace.unwrap_or(USUAL_PACE)
    }

    /// How many jobs the pool finishes in this time.
    pub(super) fn jobs_within(&self, time: Duration) -> usize {
        usize::try_from(time.as_nanos() / self.pace().as_nanos().max(1)).unwrap_or(usize::MAX)
    }

    /// Forgets the given times, when the pool has run out of work.
    pub(super) fn clear(&mut self) {
        self.last = None;
    }

    /// How long one more refused caller should wait.
    pub(super) fn take(&mut self, now: Instant) -> Duration {
        let wait = self.last.map(|last| last.saturating_duration_since(now) + self.pace());
        let wait = wait.filter(|wait| *wait <= LONGEST).map_or(SHORTEST, |wait| wait.max(SHORTEST));
        self.last = Some(now + wait);
        wait
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn as_many_come_back_in_a_second_as_the_pool_can_hash() {
        let (mut times, now) = (RetryTimes::default(), Instant::now());
        for _ in 0..200 {
            times.record(Duration::from_millis(400), 4);
        }
        let waits: Vec<_> = (0..2000).map(|_| times.take(now).as_secs()).collect();
        assert_eq!(waits.iter().filter(|wait| **wait == 100).count(), 10);
        assert!((0..10_000).all(|_| (SHORTEST..=LONGEST).contains(&times.take(now))));
        times.clear();
        assert_eq!(times.take(now), SHORTEST);
    }
}
