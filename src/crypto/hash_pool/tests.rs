use std::time::{Duration, Instant};

use hellojohn_domain::runtime::rng::OsRng;

use super::*;
use crate::password::Hasher;

/// Randomness that can be held back, so that a hash stays in flight for exactly as long as a test wants; or
/// that panics, as a fault inside a job would.
#[derive(Debug, Default)]
struct Gate {
    state: Mutex<GateState>,
    changed: Condvar,
}

#[derive(Debug, Default, Clone, Copy, PartialEq)]
enum GateState {
    #[default]
    Open,
    Closed,
    Panics,
}

impl Gate {
    fn set(&self, state: GateState) {
        *self.state.lock().unwrap() = state;
        self.changed.notify_all();
    }
}

impl Rng for Gate {
    fn fill(&self, out: &mut [u8]) {
        let closed = |state: &mut GateState| *state == GateState::Closed;
        let limit = Duration::from_secs(20);
        let (guard, late) =
            self.changed.wait_timeout_while(self.state.lock().unwrap(), limit, closed).unwrap();
        let state = *guard;
        drop(guard);
        assert!(!late.timed_out(), "the test left the gate closed");
        assert!(state != GateState::Panics, "a panic inside a job, as the test asked for");
        OsRng.fill(out);
    }
}

tokio::task_local! {
    static WAITED_SINCE: Instant;
}

fn earlier_wait() -> Option<Instant> {
    WAITED_SINCE.try_with(|since| *since).ok()
}

fn params() -> HashParams {
    HashParams::new(64, 1, 1).unwrap()
}

fn start(workers: usize, queue: usize) -> (Arc<HashPool>, Arc<Gate>) {
    let gate = Arc::new(Gate::default());
    let rng: Arc<dyn Rng> = gate.clone();
    (Arc::new(HashPool::start(params(), HashPoolLimits { workers, queue }, rng, earlier_wait).unwrap()), gate)
}

impl HashPool {
    async fn verify(&self, password: Password, phc: Option<String>) -> Result<PasswordCheck, HashPoolError> {
        self.admit("acme")?.verify(password, phc).await
    }
}

fn password(text: &str) -> Password {
    Password::parse(&text.into()).unwrap()
}

async fn until(what: &str, condition: impl Fn() -> bool) {
    let deadline = Instant::now() + Duration::from_secs(20);
    while !condition() {
        assert!(Instant::now() < deadline, "never happened: {what}");
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
}

/// Spawns a hash and waits until the pool shows `load`.
async fn spawn_hash(
    pool: &Arc<HashPool>,
    load: (usize, usize),
) -> tokio::task::JoinHandle<Result<String, HashPoolError>> {
    let task = tokio::spawn({
        let pool = Arc::clone(pool);
        async move { pool.hash("acme", password("secret")).await }
    });
    let load = HashPoolLoad { waiting: load.0, inflight: load.1 };
    until(&format!("{load:?}"), || pool.load() == load).await;
    task
}

#[tokio::test]
async fn hashes_and_verifies() {
    let (pool, _) = start(2, 4);
    let phc = pool.hash("acme", password("secret")).await.unwrap();
    let verdict = pool.verify(password("secret"), Some(phc.clone())).await.unwrap();
    assert_eq!(verdict, PasswordCheck { ok: true, needs_rehash: false });
    assert!(!pool.verify(password("wrong"), Some(phc)).await.unwrap().ok);
    assert!(!pool.verify(password("secret"), None).await.unwrap().ok);
    let garbage = pool.verify(password("secret"), Some("x".into())).await.unwrap_err();
    assert_eq!(garbage, HashPoolError::Hash(HashError::Unreadable));
}

#[tokio::test]
async fn a_login_that_would_wait_too_long_is_refused_although_the_queue_has_places() {
    let (pool, gate) = start(1, 64);
    pool.shared.state().retries.record(LONGEST_WAIT / 2, 1);
    gate.set(GateState::Closed);
    let mut accepted = Vec::new();
    for waiting in 0..=2 {
        accepted.push(spawn_hash(&pool, (waiting, 1)).await);
    }
    for is_overloaded in [false, false, true] {
        assert_eq!(pool.admit("acme").map(drop), Err(HashPoolError::Busy));
        assert_eq!(pool.is_overloaded(), is_overloaded);
    }
    assert!(pool.admit("calm").is_ok(), "another tenant gets the next turn");
    assert!(
        WAITED_SINCE.sync_scope(Instant::now(), || pool.admit("acme").is_ok()),
        "it has waited for a failover"
    );

    gate.set(GateState::Open);
    for hash in accepted {
        hash.await.unwrap().unwrap();
    }
}

#[tokio::test]
async fn a_job_whose_time_is_up_is_refused_and_not_hashed() {
    let (pool, _) = start(1, 4);
    let (reply, late) = oneshot::channel();
    let job = HashJob::Hash { password: password("secret"), reply };
    pool.shared.state().queue.push("acme", Instant::now(), (job, Some(Instant::now())));
    pool.hash("acme", password("secret")).await.unwrap();
    assert_eq!((late.await.unwrap(), pool.begun()), (Err(HashPoolError::Busy), 1));
}

#[test]
fn logins_that_arrive_together_are_limited_for_each_tenant() {
    let (pool, _) = start(1, 2);
    let admitted: Vec<_> = (0..100).filter_map(|_| pool.admit("storm").ok()).collect();
    assert_eq!(admitted.len(), 6);
    assert!(pool.admit("calm").is_ok());
    assert!(!pool.is_overloaded(), "no hash waits");
    drop(admitted);
    assert!(pool.shared.state().admitted.is_empty());
}

/// Beyond the bound callers are told, at once.
#[tokio::test]
async fn one_more_than_the_queue_holds_is_busy_and_there_is_room_again_afterwards() {
    let (pool, gate) = start(1, 1);
    gate.set(GateState::Closed);
    let running = spawn_hash(&pool, (0, 1)).await;
    let waiting = spawn_hash(&pool, (1, 1)).await;
    assert_eq!(pool.hash("acme", password("x")).await.unwrap_err(), HashPoolError::Busy);
    assert_eq!(pool.verify(password("x"), None).await.unwrap_err(), HashPoolError::Busy);
    assert_eq!(pool.admit("acme").map(drop), Err(HashPoolError::Busy));
    gate.set(GateState::Open);
    running.await.unwrap().unwrap();
    waiting.await.unwrap().unwrap();
    assert_eq!(pool.admit("acme").map(drop), Ok(()));
    pool.hash("acme", password("x")).await.unwrap();
}

#[tokio::test]
async fn one_tenant_fills_the_queue_with_new_passwords_and_another_gets_its_hash() {
    let (pool, gate) = start(1, 1);
    gate.set(GateState::Closed);
    let storm = [spawn_hash(&pool, (0, 1)).await, spawn_hash(&pool, (1, 1)).await];
    assert_eq!(pool.hash("acme", password("x")).await.unwrap_err(), HashPoolError::Busy);
    let calm = tokio::spawn({
        let pool = Arc::clone(&pool);
        async move { pool.hash("calm", password("x")).await }
    });
    until("the other tenant's job waits", || pool.load().waiting == 2).await;
    gate.set(GateState::Open);
    for task in storm.into_iter().chain([calm]) {
        task.await.unwrap().unwrap();
    }
}

#[tokio::test]
async fn a_caller_that_has_waited_elsewhere_goes_before_later_ones() {
    let ((pool, gate), arrived) = (start(1, 4), Instant::now());
    gate.set(GateState::Closed);
    let running = spawn_hash(&pool, (0, 1)).await;
    let later = spawn_hash(&pool, (1, 1)).await;
    let mut earlier = Box::pin(WAITED_SINCE.scope(arrived, pool.verify(password("x"), None)));
    assert!(futures::poll!(earlier.as_mut()).is_pending());
    let next = pool.shared.state().queue.pop();
    gate.set(GateState::Open);
    assert!(matches!(next, Some((HashJob::Verify { .. }, None))));
    for task in [running, later] {
        task.await.unwrap().unwrap();
    }
}

#[tokio::test]
async fn a_full_queue_has_some_places_for_callers_that_have_waited_elsewhere() {
    let ((pool, gate), arrived) = (start(1, 2), Instant::now());
    gate.set(GateState::Closed);
    let mut tasks = Vec::new();
    for load in [(0, 1), (1, 1), (2, 1)] {
        tasks.push(spawn_hash(&pool, load).await);
    }
    let fresh = pool.admit("acme").map(drop);
    let mut earlier = Box::pin(WAITED_SINCE.scope(arrived, pool.verify(password("x"), None)));
    let is_queued = futures::poll!(earlier.as_mut()).is_pending();
    let beyond = WAITED_SINCE.sync_scope(arrived, || pool.admit("acme").map(drop));
    gate.set(GateState::Open);
    assert_eq!((fresh, is_queued, beyond), (Err(HashPoolError::Busy), true, Err(HashPoolError::Busy)));
    assert!(!earlier.await.unwrap().ok);
    for task in tasks {
        task.await.unwrap().unwrap();
    }
}

#[tokio::test]
async fn no_more_run_at_once_than_there_are_workers() {
    let (pool, gate) = start(2, 8);
    gate.set(GateState::Closed);
    let mut tasks = Vec::new();
    for load in [(0, 1), (0, 2), (1, 2), (2, 2), (3, 2)] {
        tasks.push(spawn_hash(&pool, load).await);
    }
    gate.set(GateState::Open);
    for task in tasks {
        task.await.unwrap().unwrap();
    }
    until("the pool is idle", || pool.load() == HashPoolLoad { waiting: 0, inflight: 0 }).await;
}

#[tokio::test]
async fn a_caller_that_goes_away_gives_its_place_in_the_queue_back() {
    let (pool, gate) = start(1, 1);
    gate.set(GateState::Closed);
    let running = spawn_hash(&pool, (0, 1)).await;
    let gone = spawn_hash(&pool, (1, 1)).await;
    gone.abort();
    assert!(gone.await.unwrap_err().is_cancelled());
    let mut next = Box::pin(pool.hash("acme", password("next")));
    assert!(futures::poll!(next.as_mut()).is_pending(), "the abandoned place was not given back");
    // The place is taken again, this time by somebody who still waits.
    assert_eq!(pool.hash("acme", password("x")).await.unwrap_err(), HashPoolError::Busy);
    gate.set(GateState::Open);
    running.await.unwrap().unwrap();
    next.await.unwrap();
}

#[tokio::test]
async fn shutdown_refuses_what_waits_finishes_what_runs_and_joins() {
    let (pool, gate) = start(1, 4);
    gate.set(GateState::Closed);
    let running = spawn_hash(&pool, (0, 1)).await;
    let waiting = spawn_hash(&pool, (1, 1)).await;
    let stopping = tokio::spawn({
        let pool = Arc::clone(&pool);
        async move { pool.shutdown().await }
    });
    assert_eq!(waiting.await.unwrap().unwrap_err(), HashPoolError::ShuttingDown);
    assert!(!stopping.is_finished(), "shutdown must wait for the running hash");
    gate.set(GateState::Open);
    tokio::time::timeout(Duration::from_secs(20), stopping).await.unwrap().unwrap();
    running.await.unwrap().unwrap();
    assert_eq!(pool.hash("acme", password("x")).await.unwrap_err(), HashPoolError::ShuttingDown);
    assert_eq!(Arc::strong_count(&pool.shared), 1, "a thread still holds the pool");
    pool.shutdown().await;
}

#[tokio::test]
async fn dropping_the_pool_joins_its_threads() {
    let (pool, gate) = start(3, 4);
    let shared = Arc::downgrade(&pool.shared);
    drop(pool);
    assert!(shared.upgrade().is_none());
    assert_eq!(Arc::strong_count(&gate), 1);
}

#[tokio::test]
async fn a_panic_in_a_job_is_an_error_for_its_caller_and_costs_no_thread() {
    let (pool, gate) = start(1, 1);
    gate.set(GateState::Panics);
    assert!(matches!(pool.hash("acme", password("x")).await, Err(HashPoolError::Hash(HashError::Failed(_)))));
    gate.set(GateState::Open);
    pool.hash("acme", password("x")).await.unwrap();
    until("nothing in flight", || pool.load().inflight == 0).await;
}

/// The bound on memory holds for imported hashes too.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_one_hash_with_more_memory_than_ours_is_compared_at_a_time() {
    let (pool, _) = start(2, 4);
    let costly = Hasher::new(HashParams::new(256, 1, 1).unwrap(), &OsRng).unwrap();
    let phc = costly.hash(&OsRng, &password("secret")).unwrap();
    let verdict = pool.verify(password("secret"), Some(phc.clone())).await.unwrap();
    assert_eq!(verdict, PasswordCheck { ok: true, needs_rehash: true });

    let turn = pool.shared.heavy.lock().unwrap();
    let verify = |phc| {
        tokio::spawn({
            let pool = Arc::clone(&pool);
            async move { pool.verify(password("secret"), phc).await }
        })
    };
    let (heavy, ordinary) = (verify(Some(phc)), verify(None));
    let both = async { (heavy.await.unwrap(), ordinary.await.unwrap()) };
    let (heavy, ordinary) = futures::executor::block_on(both);
    drop(turn);
    assert_eq!(heavy.unwrap_err(), HashPoolError::Busy);
    assert!(ordinary.is_ok());
}

#[test]
fn a_pool_without_threads_is_refused() {
    for workers in [0, MAX_WORKERS + 1] {
        let refused =
            HashPool::start(params(), HashPoolLimits { workers, queue: 1 }, Arc::new(OsRng), earlier_wait);
        assert!(matches!(refused, Err(HashPoolStartError::Workers)));
    }
    let limits = HashPoolLimits::default();
    assert!(limits.workers >= 1 && limits.queue == 64);
}
