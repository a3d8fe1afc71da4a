//! For how long each follower has lacked an entry. A number of entries does not tell that: a busy cluster always has
//! some on their way, and a stuck follower of an idle one lacks only a few.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use openraft::ServerState;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::raft_instance::RaftInstance;

const SAMPLE_INTERVAL: Duration = Duration::from_millis(500);
const MAX_SAMPLES: usize = 1024;

/// The last index of the leader's log at earlier times, the oldest first.
#[derive(Debug, Default)]
pub(crate) struct LogGrowth(Mutex<Vec<(u64, Instant)>>);

impl LogGrowth {
    /// Since how long this leader has had the first entry after `matched`.
    pub(crate) fn lag(&self, matched: u64, now: Instant) -> Duration {
        let samples = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        samples.iter().find(|(last, _)| *last > matched).map_or(Duration::ZERO, |(_, at)| now - *at)
    }

    /// `everywhere` is the last index that all followers have.
    fn record(&self, last: u64, everywhere: u64, now: Instant) {
        let mut samples = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if samples.last().is_none_or(|(known, _)| *known < last) {
            samples.push((last, now));
        }
        samples.retain(|(last, _)| *last > everywhere);
        if samples.len() > MAX_SAMPLES {
            // The oldest belongs to the follower that is furthest behind, and the newest to those that keep up.
            samples.drain(MAX_SAMPLES / 4..MAX_SAMPLES / 2);
        }
    }
}

/// Records the growth of the log while this node leads, until `stop`.
pub(crate) async fn record_log_growth(running: Arc<RaftInstance>, stop: CancellationToken) {
    while stop.run_until_cancelled(sleep(SAMPLE_INTERVAL)).await.is_some() {
        let metrics = running.metrics();
        let followers = metrics.replication.iter().flatten().filter(|_| metrics.state == ServerState::Leader);
        let everywhere = followers.map(|(_, matched)| matched.map_or(0, |id| id.index)).min();
        running.log_growth.record(
            metrics.last_log_index.unwrap_or(0),
            everywhere.unwrap_or(u64::MAX),
            Instant::now(),
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lag_is_the_age_of_the_first_missing_entry_also_beside_a_dead_follower() {
        let (growth, start) = (LogGrowth::default(), Instant::now());
        let at = |seconds| start + Duration::from_secs(seconds);
        for second in 0..5_000 {
            growth.record(10 + second, 10, at(second));
        }
        let lag = |matched| growth.lag(matched, at(5_000)).as_secs();
        assert_eq!([lag(10), lag(4_979), lag(5_009)], [4_999, 30, 0]);
        assert!(growth.0.lock().unwrap().len() <= MAX_SAMPLES);
        growth.record(5_009, u64::MAX, at(5_000));
        assert_eq!(lag(10), 0, "it no longer leads");
    }
}
