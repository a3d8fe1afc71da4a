//! Hides how long a request takes, so that the time does not reveal whether an account exists.

use std::time::Duration;

use tokio::time::{Instant, sleep};

/// Answers are sent at whole multiples of this time after the request. It is longer than the work usually takes, so that nearly
/// all answers take one slot.
const SLOT: Duration = Duration::from_millis(100);

/// For the few statements of a refused login.
const SHORT_SLOT: Duration = Duration::from_millis(20);

/// Runs `work` and returns its result at the end of a slot.
pub(crate) fn with_constant_time<T>(work: impl Future<Output = T>) -> impl Future<Output = T> {
    // An `async fn` would hold the work twice: as its argument, and while it runs.
    let work = Box::pin(work);
    async move {
        let begun = Instant::now();
        let done = work.await;
        wait_for_end_of_slot(begun).await;
        done
    }
}

/// For work whose outcome decides whether its time must be hidden.
pub(super) async fn wait_for_end_of_slot(begun: Instant) {
    sleep(rest_of_slot(SLOT, begun.elapsed())).await;
}

/// Hides the time of the statements before and after a password hash. The hash is the same work with and without an account.
pub(super) async fn hide_time_of_statements(spent: Duration) {
    sleep(rest_of_slot(SHORT_SLOT, spent)).await;
}

fn rest_of_slot(slot: Duration, spent: Duration) -> Duration {
    let slots = spent.as_nanos() / slot.as_nanos() + 1;
    slot.saturating_mul(u32::try_from(slots).unwrap_or(u32::MAX)).saturating_sub(spent)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn answers_come_at_the_end_of_a_slot() {
        for (work, answer) in [(0, 100), (1, 100), (99, 100), (100, 200), (101, 200), (250, 300)] {
            let begun = Instant::now();
            with_constant_time(tokio::time::sleep(Duration::from_millis(work))).await;
            assert_eq!(begun.elapsed(), Duration::from_millis(answer), "after {work} ms of work");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn statements_seem_to_take_whole_short_slots() {
        for (spent, wait) in [(0, 20), (3, 17), (4, 16), (19, 1), (20, 20), (45, 15)] {
            let begun = Instant::now();
            hide_time_of_statements(Duration::from_millis(spent)).await;
            assert_eq!(begun.elapsed(), Duration::from_millis(wait), "after {spent} ms of statements");
        }
    }
}
