//! When Raft's core last made progress.
//!
//! openraft publishes its metrics in every loop of its core, on a leader at least once per heartbeat. A core
//! that waits for a hung disk publishes nothing, and neither does a stopped process, so the durations in the
//! metrics stay as they were. Code that reads a duration from the metrics must add the age of the metrics.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use crate::types::Metrics;

/// The pause between two checks. The core publishes several times for each write; waking each time would cost more than
/// the value is worth.
const PAUSE: Duration = Duration::from_millis(10);

/// How long a check waits for a change. An idle core publishes about this often, and its thread is awake then anyway.
const LONGEST_WAIT: Duration = Duration::from_millis(50);

/// A check that ends this long after its pause does not show when the core made progress.
const LATE: Duration = Duration::from_millis(100);

/// See the module.
#[derive(Debug)]
pub(crate) struct CoreWatch {
    started: Instant,
    /// Milliseconds after `started`.
    last: AtomicU64,
}

impl CoreWatch {
    /// Starts with an age of zero.
    pub(crate) fn new() -> Self {
        Self { started: Instant::now(), last: AtomicU64::new(0) }
    }

    fn record_progress(&self) {
        let now = u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX);
        self.last.store(now, Ordering::Relaxed);
    }

    /// How long ago the core last made progress.
    pub(crate) fn age(&self) -> Duration {
        self.started.elapsed().saturating_sub(Duration::from_millis(self.last.load(Ordering::Relaxed)))
    }
}

/// Follows the metrics until `stop`, or until the core has ended.
pub(crate) async fn follow_metrics(
    mut metrics: watch::Receiver<Metrics>,
    core_watch: Arc<CoreWatch>,
    stop: CancellationToken,
) {
    let follow = async {
        loop {
            let began = Instant::now();
            sleep(PAUSE).await;
            match timeout(LONGEST_WAIT, metrics.changed()).await {
                Ok(Err(_)) => return,
                // If the process was stopped, the change may be from before that.
                Ok(Ok(())) if began.elapsed() < PAUSE + LATE => core_watch.record_progress(),
                Ok(Ok(())) | Err(_) => {}
            }
        }
    };
    stop.run_until_cancelled(follow).await;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_change_is_progress_unless_the_process_was_stopped_after_it() {
        let (core, metrics) = watch::channel(Metrics::new_initial(1));
        let core_watch = Arc::new(CoreWatch::new());
        let has_progress = || core_watch.last.load(Ordering::Relaxed) > 0;
        let follower =
            tokio::spawn(follow_metrics(metrics, Arc::clone(&core_watch), CancellationToken::new()));
        tokio::task::yield_now().await;

        core.send_modify(|_| {});
        #[expect(clippy::disallowed_methods, reason = "it stops the only thread, as SIGSTOP would")]
        std::thread::sleep(PAUSE + LATE);
        drop(core);
        follower.await.unwrap();
        assert!(!has_progress());

        let (core, metrics) = watch::channel(Metrics::new_initial(1));
        tokio::spawn(follow_metrics(metrics, Arc::clone(&core_watch), CancellationToken::new()));
        let publish = async {
            while !has_progress() {
                core.send_modify(|_| {});
                sleep(PAUSE).await;
            }
        };
        timeout(Duration::from_secs(30), publish).await.unwrap();
    }
}
