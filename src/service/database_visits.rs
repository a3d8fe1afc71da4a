//! How jobs visit the databases of tenants, some of which may hang.
//!
//! Every visit goes through [`visit_database`]. A rare job waits for its visits with [`run_on_each`]. A job that users wait
//! for leaves them to [`BackgroundVisits`], so that its next run is on time.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::StreamExt as _;
use futures::future::BoxFuture;
use hellojohn_control::Slug;
use hellojohn_tasks::TaskContext;
use tokio::sync::Semaphore;
use tokio::task::JoinHandle;
use tokio_util::task::TaskTracker;

use crate::delivery::outbox::lock;
use crate::{Error, Result};

/// Number of databases at the same time.
const AT_ONCE: usize = 16;
/// Time limit for one database. The next run continues.
const LIMIT: Duration = Duration::from_secs(60);

/// Waits for one of `turns`, and runs `work` within the time limit. So no database keeps a turn for longer.
pub(crate) async fn visit_database<T>(
    turns: Option<&Semaphore>,
    work: impl Future<Output = Result<T>>,
) -> Result<T> {
    let _turn = match turns {
        Some(turns) => turns.acquire().await.ok(),
        None => None,
    };
    tokio::time::timeout(LIMIT, work).await.unwrap_or_else(|_| Err(too_long()))
}

/// Runs `work` for each of `items`, several at once, so that a slow one does not delay the others.
///
/// # Errors
/// The error of the first item that failed, after all were tried, so that repeated runs return the same error.
pub(crate) async fn run_on_each<T, F>(items: impl IntoIterator<Item = T>, work: impl Fn(T) -> F) -> Result<()>
where
    F: Future<Output = Result<()>>,
{
    let started = items.into_iter().enumerate().map(|(place, item)| {
        let run = Box::pin(work(item));
        async move { (place, visit_database(None, run).await) }
    });
    let mut done = futures::stream::iter(started).buffer_unordered(AT_ONCE);
    let mut first: Option<(usize, Error)> = None;
    while let Some((place, result)) = done.next().await {
        if let Err(error) = result
            && first.as_ref().is_none_or(|(earlier, _)| place < *earlier)
        {
            first = Some((place, error));
        }
    }
    first.map_or(Ok(()), |(_, error)| Err(error))
}

/// The visits of one job to the tenants' own databases. Each database has at most one at a time.
#[derive(Debug)]
pub(crate) struct BackgroundVisits {
    tasks: TaskTracker,
    turns: Semaphore,
    /// Only databases that are being visited, or whose last visit has failed.
    states: Mutex<HashMap<Slug, DatabaseVisitState>>,
}

#[derive(Debug, Default)]
struct DatabaseVisitState {
    task: Option<JoinHandle<()>>,
    /// The running visit may have missed what a later run of the job was started for.
    is_due_again: bool,
    is_failing: bool,
}

impl BackgroundVisits {
    /// The visits are spawned on `tasks`.
    pub(crate) fn new(tasks: TaskTracker) -> Self {
        Self { tasks, turns: Semaphore::new(AT_ONCE), states: Mutex::default() }
    }

    /// Starts a visit. If one is running, that one is repeated after it has succeeded.
    pub(crate) fn start(
        self: &Arc<Self>,
        tenant: Slug,
        work: impl Fn() -> BoxFuture<'static, Result<()>> + Send + Sync + 'static,
    ) {
        let mut states = lock(&self.states);
        let state = states.entry(tenant.clone()).or_default();
        state.is_due_again = state.task.as_ref().is_some_and(|task| !task.is_finished());
        if state.is_due_again {
            return;
        }
        // Databases that are known to fail take no turn, because enough of them would hold all turns.
        let (visits, takes_turn) = (Arc::clone(self), !state.is_failing);
        state.task = Some(self.tasks.spawn(TaskContext::all_tenants().enter(async move {
            loop {
                let result = visit_database(takes_turn.then_some(&visits.turns), work()).await;
                if !visits.finish(&tenant, &result) || visits.tasks.is_closed() {
                    break;
                }
            }
        })));
    }

    /// Logs a problem when it begins or ends. Returns whether the visit must be repeated at once.
    fn finish(&self, tenant: &Slug, result: &Result<()>) -> bool {
        let mut states = lock(&self.states);
        let Some(state) = states.get_mut(tenant) else { return false };
        let was_failing = std::mem::replace(&mut state.is_failing, result.is_err());
        if let Err(error) = result {
            if !was_failing {
                tracing::warn!(%tenant, ?error, "a job cannot use the tenant's database");
            }
            return false;
        }
        if was_failing {
            tracing::info!(%tenant, "a job can use the tenant's database again");
        }
        let is_due_again = std::mem::take(&mut state.is_due_again);
        if !is_due_again {
            states.remove(tenant);
        }
        is_due_again
    }
}

fn too_long() -> Error {
    Error::storage_unavailable(format_args!("a job was not done with a database within {LIMIT:?}"))
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_hanging_database_delays_no_other_and_the_first_error_is_returned() {
        let (done, now, most) = (AtomicUsize::new(0), AtomicUsize::new(0), AtomicUsize::new(0));
        let result = run_on_each(0..100, |item: usize| {
            let (done, now, most) = (&done, &now, &most);
            async move {
                most.fetch_max(now.fetch_add(1, Ordering::Relaxed) + 1, Ordering::Relaxed);
                if item == 2 {
                    // Like a database behind a firewall, which never answers.
                    return std::future::pending().await;
                }
                let pause = Duration::from_secs(if item == 1 { 10 } else { 1 });
                tokio::time::sleep(pause).await;
                now.fetch_sub(1, Ordering::Relaxed);
                done.fetch_add(1, Ordering::Relaxed);
                if item == 1 || item == 50 { Err(Error::internal(item)) } else { Ok(()) }
            }
        });
        let began = tokio::time::Instant::now();
        assert_eq!(result.await.unwrap_err().private_context(), Some("1"));
        assert_eq!((done.load(Ordering::Relaxed), most.load(Ordering::Relaxed)), (99, AT_ONCE));
        assert_eq!(began.elapsed().as_secs(), LIMIT.as_secs());
    }

    /// Starts a visit that takes this many seconds, and counts it when it begins.
    fn start_visit(visits: &Arc<BackgroundVisits>, tenant: &str, seconds: u64, begun: &Arc<AtomicUsize>) {
        let begun = Arc::clone(begun);
        visits.start(Slug::parse(tenant).unwrap(), move || {
            let begun = Arc::clone(&begun);
            Box::pin(async move {
                begun.fetch_add(1, Ordering::Relaxed);
                tokio::time::sleep(Duration::from_secs(seconds)).await;
                Ok(())
            })
        });
    }

    #[tokio::test(start_paused = true)]
    async fn databases_that_keep_hanging_delay_no_later_visit_of_another() {
        let visits = Arc::new(BackgroundVisits::new(TaskTracker::new()));
        let [hanging, healthy] = [0, 0].map(AtomicUsize::new).map(Arc::new);
        let visit_hanging = || {
            for number in 0..AT_ONCE {
                start_visit(&visits, &format!("hangs{number}"), 3600, &hanging);
            }
        };
        visit_hanging();
        tokio::time::sleep(LIMIT * 2).await;
        for run in 1..=3 {
            visit_hanging();
            start_visit(&visits, "calm", 1, &healthy);
            tokio::time::sleep(Duration::from_secs(5)).await;
            assert_eq!(
                (hanging.load(Ordering::Relaxed), healthy.load(Ordering::Relaxed)),
                (2 * AT_ONCE, run)
            );
        }
    }

    #[tokio::test(start_paused = true)]
    async fn runs_during_a_visit_repeat_it_once() {
        let visits = Arc::new(BackgroundVisits::new(TaskTracker::new()));
        let begun = Arc::new(AtomicUsize::new(0));
        for _ in 0..3 {
            start_visit(&visits, "acme", 1, &begun);
        }
        tokio::time::sleep(LIMIT).await;
        assert_eq!(begun.load(Ordering::Relaxed), 2);
        assert!(lock(&visits.states).is_empty());
    }
}
