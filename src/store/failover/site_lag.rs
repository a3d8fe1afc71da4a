//! Measures how far the standbys of a second site are behind, by the node's own monotonic clock.
//!
//! PostgreSQL's `replay_lag` stands still when a link is cut silently, begins anew when a standby reconnects, and is gone
//! with the connection. So the node notes when it first saw each position of the WAL. Its probes move that position every second.

use std::collections::VecDeque;
use std::time::Instant;

use hellojohn_domain::databases::servers::{SecondSite, Standby};

/// Beyond this number, every second position is dropped.
const POSITIONS: usize = 4096;

#[derive(Debug, Default)]
pub(super) struct SiteLag {
    /// The positions that the site has not replayed, the oldest first.
    waiting: VecDeque<(u64, Instant)>,
    /// The last position that the site has reported.
    replayed: Option<u64>,
}

impl SiteLag {
    /// `position` is the end of the primary's WAL, and `standbys` are the connected ones of the site.
    pub(super) fn measure(
        &mut self,
        position: Option<u64>,
        standbys: &[Standby],
        now: Instant,
    ) -> SecondSite {
        let unknown = SecondSite { connected: !standbys.is_empty(), ..SecondSite::default() };
        let Some(position) = position else { return unknown };
        if let Some(lag) = standbys.iter().filter_map(|standby| standby.lag_bytes).min() {
            self.replayed = Some(position.saturating_sub(lag));
        }
        let Some(replayed) = self.replayed else { return unknown };
        if self.waiting.len() >= POSITIONS {
            self.waiting = self.waiting.iter().copied().step_by(2).collect();
        }
        // A new primary can have less WAL than the former one.
        self.waiting.retain(|(seen, _)| replayed < *seen && *seen <= position);
        if self.waiting.back().map_or(replayed, |(seen, _)| *seen) < position {
            self.waiting.push_back((position, now));
        }
        let lag = self.waiting.front().map_or(0, |(_, since)| now.duration_since(*since).as_millis());
        SecondSite {
            lag_bytes: Some(position.saturating_sub(replayed)),
            lag_ms: Some(u64::try_from(lag).unwrap_or(u64::MAX)),
            ..unknown
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn standby(lag_bytes: Option<u64>) -> Standby {
        Standby { name: "b1".to_owned(), synchronous: Some(false), lag_bytes }
    }

    #[test]
    fn the_lag_grows_on_a_silent_link_and_without_one_and_shrinks_with_the_replay() {
        let (mut lag, began) = (SiteLag::default(), Instant::now());
        let mut measure = |second: u64, position: u64, standbys: &[Standby]| {
            let site = lag.measure(Some(position), standbys, began + Duration::from_secs(second));
            (site.connected, site.lag_bytes, site.lag_ms)
        };
        assert_eq!(measure(0, 100, &[]), (false, None, None));
        assert_eq!(measure(1, 100, &[standby(None)]), (true, None, None), "no pg_read_all_stats");
        assert_eq!(measure(2, 100, &[standby(Some(70)), standby(Some(0))]), (true, Some(0), Some(0)));
        assert_eq!(measure(9, 100, &[standby(Some(0))]), (true, Some(0), Some(0)), "idle");
        assert_eq!(measure(10, 110, &[standby(Some(10))]), (true, Some(10), Some(0)));
        assert_eq!(measure(20, 120, &[standby(Some(20))]), (true, Some(20), Some(10_000)));
        assert_eq!(measure(80, 130, &[]), (false, Some(30), Some(70_000)));
        assert_eq!(measure(90, 140, &[standby(Some(25))]), (true, Some(25), Some(70_000)));
        assert_eq!(measure(91, 150, &[standby(Some(0))]), (true, Some(0), Some(0)));
    }

    #[test]
    fn a_long_loss_keeps_its_start_in_bounded_memory() {
        let (mut lag, began) = (SiteLag::default(), Instant::now());
        lag.measure(Some(1), &[standby(Some(1))], began);
        let mut site = SecondSite::default();
        for second in 1..=5000 {
            site = lag.measure(Some(1 + second), &[], began + Duration::from_secs(second));
        }
        assert_eq!(site.lag_ms, Some(5_000_000));
        assert!(lag.waiting.len() <= POSITIONS);
    }
}
