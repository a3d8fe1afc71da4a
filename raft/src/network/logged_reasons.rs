//! Keeps a failure that repeats many times a second from filling the log.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use tokio::time::Instant;

/// After this time a reason is logged again.
const REMINDER: Duration = Duration::from_secs(10 * 60);
/// Most reasons within that time. Some differ with each attempt, because they name the time.
const MOST: usize = 8;

/// The reasons for failures that were logged lately.
#[derive(Debug, Default)]
pub(super) struct LoggedReasons(Mutex<Vec<(Instant, String)>>);

impl LoggedReasons {
    /// Notes a failure. Returns whether to log it.
    pub(super) fn note(&self, reason: &str) -> bool {
        let mut logged = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        logged.retain(|(at, _)| at.elapsed() < REMINDER);
        let is_new = logged.len() < MOST && logged.iter().all(|(_, known)| known != reason);
        if is_new {
            logged.push((Instant::now(), reason.to_owned()));
        }
        is_new
    }

    /// Notes a success. Returns whether it follows a failure.
    pub(super) fn clear(&self) -> bool {
        !std::mem::take(&mut *self.0.lock().unwrap_or_else(PoisonError::into_inner)).is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_few_different_reasons_are_logged_once_until_a_success() {
        let reasons = LoggedReasons::default();
        assert_eq!([reasons.clear(), reasons.note("down"), reasons.note("down")], [false, true, false]);
        assert_eq!((0..100).filter(|time| reasons.note(&format!("expired at {time}"))).count(), MOST - 1);
        assert_eq!([reasons.clear(), reasons.clear(), reasons.note("down")], [true, false, true]);
    }
}
