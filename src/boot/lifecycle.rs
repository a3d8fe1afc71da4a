//! The life of the process: every task is spawned here, tracked, told to stop, and joined.
//!
//! Tasks are told to stop in three steps: *leaving* (serve on, but send clients elsewhere), *soft* (take nothing new,
//! finish what is in hand) and *hard* (stop now). SIGTERM begins with the first and goes on to the second after the
//! delay; SIGINT, which comes from a terminal, begins with the second. A further signal, or the end of the grace, leads
//! to the next step. When a task fails or panics, the process stops softly with a failing exit code, so that its
//! supervisor starts it again.

use std::collections::BTreeMap;
use std::fmt;
use std::future::Future;
use std::io;
use std::panic::AssertUnwindSafe;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures::FutureExt as _;
use hellojohn_tasks::TaskContext;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::task::AbortHandle;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

/// How long tasks have after the hard signal before they are aborted.
const HARD_GRACE: Duration = Duration::from_secs(2);

/// The steps of the end, as tasks see them.
#[derive(Debug, Clone)]
pub struct Shutdown {
    /// Serve on, but send clients elsewhere. Cancelled with `soft` at the latest.
    pub leaving: CancellationToken,
    /// Take nothing new, finish what is in hand.
    pub soft: CancellationToken,
    /// Stop now. Always preceded by `soft`.
    pub hard: CancellationToken,
}

impl Default for Shutdown {
    fn default() -> Self {
        let soft = CancellationToken::new();
        Self { leaving: soft.child_token(), soft, hard: CancellationToken::new() }
    }
}

impl Shutdown {
    fn stop_now(&self) {
        self.soft.cancel();
        self.hard.cancel();
    }
}

/// How the process ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Exit {
    /// Every task finished in time and without fault.
    Clean,
    /// A task failed or panicked; the text names it.
    Failed(String),
    /// These tasks had to be stopped by force.
    Forced(Vec<String>),
}

/// The tasks of the process.
#[derive(Clone)]
pub struct Lifecycle {
    shutdown: Shutdown,
    tracker: TaskTracker,
    delay: Duration,
    grace: Duration,
    state: Arc<Mutex<RunningTasks>>,
}

#[derive(Default)]
struct RunningTasks {
    next: u64,
    running: BTreeMap<u64, (String, AbortHandle)>,
    failure: Option<String>,
}

impl fmt::Debug for Lifecycle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Lifecycle").field("running", &self.running()).finish_non_exhaustive()
    }
}

impl Lifecycle {
    /// A process that gives its tasks `grace` to finish after the soft signal.
    pub fn new(grace: Duration) -> Self {
        Self {
            shutdown: Shutdown::default(),
            tracker: TaskTracker::new(),
            delay: Duration::ZERO,
            grace,
            state: Arc::default(),
        }
    }

    /// The same, but SIGTERM gives the soft signal only after `delay`.
    #[must_use]
    pub fn with_delay(self, delay: Duration) -> Self {
        Self { delay, ..self }
    }

    /// The stop signals.
    pub fn shutdown(&self) -> &Shutdown {
        &self.shutdown
    }

    /// Spawns a task that runs until the soft signal. When it ends with `Err` or a panic, the process stops; when it
    /// ends with `Ok`, the others go on. The task serves all tenants.
    pub fn spawn<E: fmt::Display + Send>(
        &self,
        name: impl Into<String>,
        task: impl Future<Output = Result<(), E>> + Send + 'static,
    ) {
        let name = name.into();
        let (life, label) = (self.clone(), name.clone());
        // The lock is held until the handle is registered, so the task cannot end before that.
        let mut state = self.lock();
        let id = state.next;
        state.next += 1;
        let handle = self.tracker.spawn(async move {
            let failure = match AssertUnwindSafe(TaskContext::all_tenants().enter(task)).catch_unwind().await
            {
                Ok(Ok(())) => None,
                Ok(Err(error)) => Some(format!("{label}: {error}")),
                Err(_) => Some(format!("{label}: panicked")),
            };
            life.ended(id, failure);
        });
        state.running.insert(id, (name, handle.abort_handle()));
    }

    fn ended(&self, id: u64, failure: Option<String>) {
        let mut state = self.lock();
        state.running.remove(&id);
        if let Some(failure) = failure {
            tracing::error!(%failure, "a task failed; the process stops");
            // The first failure is the cause; later ones are often its consequences.
            state.failure.get_or_insert(failure);
            self.shutdown.soft.cancel();
        }
    }

    /// The names of the tasks that still run.
    pub fn running(&self) -> Vec<String> {
        self.lock().running.values().map(|(name, _)| name.clone()).collect()
    }

    /// Waits for SIGTERM, SIGINT or the failure of a task, then drains. Returns when every task is joined.
    pub(super) async fn run(self, mut signals: Signals) -> Exit {
        tokio::select! {
            // `hellojohn dev` gives the soft signal at the same signal, which must not count as a further one.
            biased;
            name = signals.next() => {
                tracing::info!(signal = name, delay = ?self.delay, grace = ?self.grace, "stopping");
                if name == SIGTERM {
                    self.leave(&mut signals).await;
                }
            }
            () = self.shutdown.soft.cancelled() => {}
        }
        let hurry = async move {
            let name = signals.next().await;
            tracing::warn!(signal = name, "further signal: stopping now");
        };
        self.drain(hurry).await
    }

    /// Serves on for the delay: load balancers send requests until they have asked `/readyz` again.
    async fn leave(&self, signals: &mut Signals) {
        self.shutdown.leaving.cancel();
        tokio::select! {
            () = tokio::time::sleep(self.delay) => {}
            name = signals.next() => tracing::info!(signal = name, "further signal: no new requests from now on"),
            () = self.shutdown.soft.cancelled() => {}
        }
    }

    /// Gives the soft signal, and the hard one at the end of the grace or when `hurry` resolves. Aborts tasks that
    /// still run after that, and joins all.
    pub async fn drain(self, hurry: impl Future<Output = ()>) -> Exit {
        self.shutdown.soft.cancel();
        self.tracker.close();
        let in_time = tokio::select! {
            () = self.tracker.wait() => true,
            () = tokio::time::sleep(self.grace) => false,
            () = hurry => false,
        };
        let mut forced = Vec::new();
        if !in_time {
            tracing::warn!(tasks = ?self.running(), "tasks did not finish in the grace");
            self.shutdown.stop_now();
            if tokio::time::timeout(HARD_GRACE, self.tracker.wait()).await.is_err() {
                forced = self.running();
                for (_, handle) in self.lock().running.values() {
                    handle.abort();
                }
                tracing::error!(tasks = ?forced, "tasks aborted");
                // An aborted task is dropped at its next await; one that never awaits is the only reason
                // for this wait to end by its bound.
                let _ = tokio::time::timeout(HARD_GRACE, self.tracker.wait()).await;
            }
        }
        match (self.lock().failure.take(), forced.is_empty()) {
            (Some(failure), _) => Exit::Failed(failure),
            (None, false) => Exit::Forced(forced),
            (None, true) => Exit::Clean,
        }
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, RunningTasks> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

const SIGTERM: &str = "SIGTERM";

pub(super) struct Signals {
    terminate: Signal,
    interrupt: Signal,
}

impl Signals {
    pub(super) fn install() -> io::Result<Self> {
        Ok(Self { terminate: signal(SignalKind::terminate())?, interrupt: signal(SignalKind::interrupt())? })
    }

    async fn next(&mut self) -> &'static str {
        tokio::select! {
            _ = self.terminate.recv() => SIGTERM,
            _ = self.interrupt.recv() => "SIGINT",
        }
    }
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;
    use std::future::pending;

    use nix::sys::signal::{Signal as Sig, raise};

    use super::*;

    fn life() -> Lifecycle {
        Lifecycle::new(Duration::from_secs(5))
    }

    async fn ok_after(token: CancellationToken) -> Result<(), Infallible> {
        token.cancelled().await;
        Ok(())
    }

    #[tokio::test(start_paused = true)]
    async fn tasks_that_heed_the_soft_signal_end_cleanly() {
        let life = life();
        life.spawn("a", ok_after(life.shutdown().soft.clone()));
        life.spawn("b", ok_after(life.shutdown().soft.clone()));
        assert_eq!(life.running(), ["a", "b"]);
        assert_eq!(life.clone().drain(pending()).await, Exit::Clean);
        assert!(life.running().is_empty());
        assert!(!life.shutdown().hard.is_cancelled());
    }

    #[tokio::test(start_paused = true)]
    async fn after_the_grace_comes_the_hard_signal_and_then_force() {
        let life = life();
        life.spawn("slow", ok_after(life.shutdown().hard.clone()));
        let started = tokio::time::Instant::now();
        assert_eq!(life.clone().drain(pending()).await, Exit::Clean);
        assert_eq!(started.elapsed().as_secs(), 5);

        let life = self::life();
        life.spawn("deaf", pending::<Result<(), Infallible>>());
        assert_eq!(life.clone().drain(pending()).await, Exit::Forced(vec!["deaf".into()]));
        assert!(life.tracker.is_empty(), "an aborted task is joined too");
    }

    #[tokio::test(start_paused = true)]
    async fn a_hurry_cuts_the_grace_short() {
        let life = life();
        life.spawn("slow", ok_after(life.shutdown().hard.clone()));
        let started = tokio::time::Instant::now();
        assert_eq!(life.clone().drain(std::future::ready(())).await, Exit::Clean);
        assert_eq!(started.elapsed(), Duration::ZERO);
    }

    #[tokio::test(start_paused = true)]
    async fn the_failure_or_panic_of_a_task_stops_the_process_and_is_named() {
        for panics in [false, true] {
            let life = life();
            life.spawn("other", ok_after(life.shutdown().soft.clone()));
            life.spawn("log", async move {
                assert!(!panics, "planted");
                Err("disk full")
            });
            let expected = if panics { "log: panicked" } else { "log: disk full" };
            life.shutdown().soft.cancelled().await;
            assert_eq!(life.drain(pending()).await, Exit::Failed(expected.into()));
        }
    }

    #[tokio::test]
    async fn each_further_signal_leads_to_the_next_step() {
        let life = Lifecycle::new(Duration::from_secs(60)).with_delay(Duration::from_secs(60));
        let shutdown = life.shutdown().clone();
        life.spawn("slow", ok_after(shutdown.hard.clone()));
        let run = life.run(Signals::install().unwrap());
        let signals = async {
            raise(Sig::SIGTERM).unwrap();
            shutdown.leaving.cancelled().await;
            assert!(!shutdown.soft.is_cancelled());
            raise(Sig::SIGTERM).unwrap();
            shutdown.soft.cancelled().await;
            assert!(!shutdown.hard.is_cancelled());
            raise(Sig::SIGINT).unwrap();
        };
        let (exit, ()) = tokio::join!(run, signals);
        assert_eq!(exit, Exit::Clean);
    }

    #[tokio::test]
    async fn a_signal_that_has_also_given_the_soft_signal_counts_once() {
        // An unbiased choice would go wrong in every second round.
        for _ in 0..20 {
            let life = life();
            let shutdown = life.shutdown().clone();
            let (signals, mut watcher) = (Signals::install().unwrap(), Signals::install().unwrap());
            raise(Sig::SIGTERM).unwrap();
            watcher.next().await;
            shutdown.soft.cancel();
            life.spawn("brief", async {
                tokio::time::sleep(Duration::from_millis(10)).await;
                Ok::<(), Infallible>(())
            });
            assert_eq!(life.run(signals).await, Exit::Clean);
            assert!(!shutdown.hard.is_cancelled());
        }
    }

    #[tokio::test]
    async fn the_delay_ends_by_itself_and_sigint_has_none() {
        for (signal, delay) in
            [(Sig::SIGTERM, Duration::from_millis(200)), (Sig::SIGINT, Duration::from_secs(60))]
        {
            let life = Lifecycle::new(Duration::from_secs(5)).with_delay(delay);
            let soft = life.shutdown().soft.clone();
            life.spawn("quick", ok_after(soft));
            // A signal that comes while the node still starts is kept.
            let signals = Signals::install().unwrap();
            let since = std::time::Instant::now();
            raise(signal).unwrap();
            assert_eq!(life.run(signals).await, Exit::Clean);
            let served_on = since.elapsed() >= Duration::from_millis(200);
            assert_eq!(served_on, signal == Sig::SIGTERM, "{signal}: {:?}", since.elapsed());
        }
    }
}
