//! Hashes passwords on a fixed number of threads with a short queue, because one hash takes tens of megabytes and
//! milliseconds, and anybody can ask for one.
//!
//! # Bounds
//! - Memory: `workers × ARGON2_MEMORY_KIB`, plus one imported hash that needs more (up to 1 GiB). A second such hash at the
//!   same time is answered [`HashPoolError::Busy`]. A short client secret takes 19 MiB, also if `ARGON2_MEMORY_KIB` is less.
//! - Waiting: at most `queue` jobs, and no more than the threads finish in three seconds. One more is answered
//!   [`HashPoolError::Busy`], which callers turn into 503 with `Retry-After`. Tenants with few waiting jobs have as many places again, and tenants take turns.
//!   Half of these further places are also open to callers with an [`EarlierWait`].
//! - A tenant's jobs run in the order in which they came, except that a caller gets credit for an [`EarlierWait`].
//! - A job that has waited for six seconds all the same is answered [`HashPoolError::Busy`] then.
//! - If a caller goes away, its waiting job is dropped. A running hash is finished.
//!
//! Metrics: `hellojohn_hash_queue_waiting`, `hellojohn_hash_inflight`, `hellojohn_hash_refused_total`. Must never hash on a caller's thread.

mod fair_queue;
mod retry_times;

use std::collections::HashMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use hellojohn_control::Slug;
use hellojohn_control::documents::SecretHash;
use hellojohn_domain::runtime::rng::Rng;
use tokio::sync::oneshot;

use self::fair_queue::FairQueue;
use self::retry_times::RetryTimes;
use super::password::{HashError, HashParams, Hasher, Password, PasswordCheck, release_memory, short_secret};
use super::secret::SecretString;

/// Default number of jobs that may wait.
pub const DEFAULT_QUEUE: usize = 64;
const MAX_WORKERS: usize = 256;
/// A job that would wait longer is refused at once, so that its user does not give up in the queue.
const LONGEST_WAIT: Duration = Duration::from_secs(3);
/// Three refusals within this time are overload.
const OVERLOAD: Duration = Duration::from_secs(10);
/// How long a thread without work keeps the memory of its hashes.
const KEEPS_MEMORY: Duration = Duration::from_secs(30);

/// Tells when the calling task began to wait, if it has waited elsewhere before it asks for a hash.
/// Its deadline is then nearer than those of later callers.
pub type EarlierWait = fn() -> Option<Instant>;

/// Size of a pool.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HashPoolLimits {
    /// Number of threads, which is the number of hashes at the same time; 1 to 256.
    pub workers: usize,
    /// Jobs that may wait for a thread.
    pub queue: usize,
}

impl Default for HashPoolLimits {
    /// A thread per core and [`DEFAULT_QUEUE`].
    fn default() -> Self {
        let cores = thread::available_parallelism().map_or(1, usize::from);
        Self { workers: cores.min(MAX_WORKERS), queue: DEFAULT_QUEUE }
    }
}

/// Why a pool cannot start.
#[derive(Debug, thiserror::Error)]
pub enum HashPoolStartError {
    /// Number of threads outside its range.
    #[error("the password hash pool needs 1 to {MAX_WORKERS} threads")]
    Workers,
    /// The parameters make no hash.
    #[error("passwords cannot be hashed with these ARGON2_ settings: {0}")]
    Hash(#[from] HashError),
    /// The system could not start a thread.
    #[error("cannot start a thread of the password hash pool: {0}")]
    Thread(#[from] std::io::Error),
}

/// Why a password was not hashed or compared.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum HashPoolError {
    /// Too many others are waiting: try again shortly.
    #[error("too many passwords are being hashed at the moment")]
    Busy,
    /// The process is stopping.
    #[error("the password hash pool is shutting down")]
    ShuttingDown,
    /// The hash itself failed.
    #[error(transparent)]
    Hash(#[from] HashError),
}

/// How busy the pool is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HashPoolLoad {
    /// Jobs that wait for a thread.
    pub waiting: usize,
    /// Jobs that are being computed.
    pub inflight: usize,
}

type Reply<T> = oneshot::Sender<Result<T, HashPoolError>>;

enum HashJob {
    Hash { password: Password, reply: Reply<String> },
    Verify { password: Password, phc: Option<String>, reply: Reply<PasswordCheck> },
    ShortSecret { secret: SecretString, salt: [u8; 32], reply: Reply<SecretHash> },
}

impl HashJob {
    fn is_abandoned(&self) -> bool {
        match self {
            HashJob::Hash { reply, .. } => reply.is_closed(),
            HashJob::Verify { reply, .. } => reply.is_closed(),
            HashJob::ShortSecret { reply, .. } => reply.is_closed(),
        }
    }

    fn refuse(self, why: HashPoolError) {
        // The receiver may be gone, and then nobody needs the answer.
        match self {
            HashJob::Hash { reply, .. } => drop(reply.send(Err(why))),
            HashJob::Verify { reply, .. } => drop(reply.send(Err(why))),
            HashJob::ShortSecret { reply, .. } => drop(reply.send(Err(why))),
        }
    }
}

#[derive(Default)]
struct HashQueue {
    /// Each job with the time at which it is given up. One with an [`EarlierWait`] has none.
    queue: FairQueue<(HashJob, Option<Instant>)>,
    /// The number of [`AdmittedLogin`]s of each tenant that has any.
    admitted: HashMap<String, usize>,
    inflight: usize,
    retries: RetryTimes,
    /// When the last jobs were refused for lack of room, the newest first.
    refused: [Option<Instant>; 3],
    closing: bool,
}

impl HashQueue {
    fn refuse(&mut self) -> HashPoolError {
        self.refused.rotate_right(1);
        self.refused[0] = Some(Instant::now());
        metrics::counter!("hellojohn_hash_refused_total").increment(1);
        HashPoolError::Busy
    }

    fn publish(&self) {
        let gauge = |count: usize| f64::from(u32::try_from(count).unwrap_or(u32::MAX));
        metrics::gauge!("hellojohn_hash_queue_waiting").set(gauge(self.queue.len()));
        metrics::gauge!("hellojohn_hash_inflight").set(gauge(self.inflight));
    }
}

struct HashPoolParts {
    state: Mutex<HashQueue>,
    work: Condvar,
    /// Locked while a hash that needs more than the configured memory is compared.
    heavy: Mutex<()>,
    /// Number of hashes since the start.
    begun: AtomicU64,
    limits: HashPoolLimits,
    hasher: Hasher,
    rng: Arc<dyn Rng>,
    earlier_wait: EarlierWait,
}

impl HashPoolParts {
    /// Ignores poisoning: no code panics while it holds the lock, and the state would stay valid.
    fn state(&self) -> MutexGuard<'_, HashQueue> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn check_room(&self, state: &mut HashQueue, tenant: &str) -> Result<(), HashPoolError> {
        if state.closing {
            return Err(HashPoolError::ShuttingDown);
        }
        // An idle thread takes its job at once, so that job does not count as waiting.
        let idle = self.limits.workers.saturating_sub(state.inflight);
        let places = self.limits.queue.saturating_add(idle);
        let room = state.retries.jobs_within(LONGEST_WAIT).max(1).saturating_add(idle).min(places);
        if state.queue.len() >= room {
            state.queue.retain(|(job, _)| !job.is_abandoned());
        }
        // Newer callers must not fill the queue against one that has already spent most of its time.
        let is_reserved =
            state.queue.len() < places.saturating_add(places / 2) && (self.earlier_wait)().is_some();
        if is_reserved || !state.queue.is_full_for(tenant, room) { Ok(()) } else { Err(state.refuse()) }
    }

    fn submit(&self, tenant: &str, job: HashJob) -> Result<(), HashPoolError> {
        let waited_since = (self.earlier_wait)();
        let mut state = self.state();
        self.check_room(&mut state, tenant)?;
        let now = Instant::now();
        let deadline = waited_since.is_none().then(|| now + 2 * LONGEST_WAIT);
        state.queue.push(tenant, waited_since.unwrap_or(now), (job, deadline));
        state.publish();
        drop(state);
        self.work.notify_one();
        Ok(())
    }

    /// The next job whose caller still waits; `None` when the pool closes. An idle thread waits here.
    fn next(&self) -> Option<HashJob> {
        let mut state = self.state();
        loop {
            if state.closing {
                return None;
            }
            while let Some((job, deadline)) = state.queue.pop() {
                // The pace can mislead, as when a burst meets costlier hashes than before.
                if deadline.is_some_and(|deadline| deadline < Instant::now()) {
                    job.refuse(state.refuse());
                } else if !job.is_abandoned() {
                    state.inflight += 1;
                    state.publish();
                    return Some(job);
                }
            }
            state.publish();
            state.retries.clear();
            let (woken, wait) =
                self.work.wait_timeout(state, KEEPS_MEMORY).unwrap_or_else(PoisonError::into_inner);
            state = woken;
            if wait.timed_out() {
                drop(state);
                release_memory();
                state = self.state();
            }
        }
    }

    fn run(&self, job: HashJob) {
        self.begun.fetch_add(1, Ordering::Relaxed);
        // The receiver may have gone away meanwhile; its answer is dropped then.
        match job {
            HashJob::Hash { password, reply } => {
                drop(reply.send(self.hasher.hash(&*self.rng, &password).map_err(HashPoolError::from)));
            }
            HashJob::Verify { password, phc, reply } => {
                drop(reply.send(self.verify(&password, phc.as_deref())));
            }
            HashJob::ShortSecret { secret, salt, reply } => {
                drop(reply.send(short_secret::hash(&secret, &salt).map_err(HashPoolError::from)));
            }
        }
    }

    fn verify(&self, password: &Password, phc: Option<&str>) -> Result<PasswordCheck, HashPoolError> {
        let turn = if phc.is_some_and(|phc| self.hasher.is_heavy(phc)) {
            Some(self.heavy.try_lock().map_err(|_| HashPoolError::Busy)?)
        } else {
            None
        };
        let verdict = self.hasher.verify(password, phc);
        if turn.is_some() {
            release_memory();
        }
        drop(turn);
        Ok(verdict?)
    }

    fn work(&self) {
        while let Some(job) = self.next() {
            let began = Instant::now();
            // A panic must cost its caller an error, not the pool a thread; the reply is dropped on the way.
            let outcome = catch_unwind(AssertUnwindSafe(|| self.run(job)));
            if outcome.is_err() {
                tracing::error!("a password hashing job panicked; please report it");
            }
            let mut state = self.state();
            state.retries.record(began.elapsed(), self.limits.workers);
            state.inflight = state.inflight.saturating_sub(1);
            state.publish();
        }
    }

    fn close(&self) {
        let mut state = self.state();
        state.closing = true;
        let mut waiting = std::mem::take(&mut state.queue);
        state.publish();
        drop(state);
        self.work.notify_all();
        while let Some((job, _)) = waiting.pop() {
            job.refuse(HashPoolError::ShuttingDown);
        }
    }
}

/// A bounded pool of hashing threads. Dropping it does what [`HashPool::shutdown`] does, on the thread that
/// drops it.
pub struct HashPool {
    shared: Arc<HashPoolParts>,
    threads: Mutex<Vec<JoinHandle<()>>>,
}

impl HashPool {
    /// Starts the threads.
    pub fn start(
        params: HashParams,
        limits: HashPoolLimits,
        rng: Arc<dyn Rng>,
        earlier_wait: EarlierWait,
    ) -> Result<Self, HashPoolStartError> {
        if !(1..=MAX_WORKERS).contains(&limits.workers) {
            return Err(HashPoolStartError::Workers);
        }
        let hasher = Hasher::new(params, &*rng)?;
        let (state, work, heavy) = (Mutex::default(), Condvar::new(), Mutex::new(()));
        let begun = AtomicU64::new(0);
        let shared = Arc::new(HashPoolParts { state, work, heavy, begun, limits, hasher, rng, earlier_wait });
        // From here on an early return drops the pool, which joins the threads that did start.
        let pool = Self { shared, threads: Mutex::default() };
        for number in 0..limits.workers {
            let shared = Arc::clone(&pool.shared);
            let thread =
                thread::Builder::new().name(format!("hash-{number}")).spawn(move || shared.work())?;
            pool.threads().push(thread);
        }
        Ok(pool)
    }

    /// Hashes `password` with the current parameters: a PHC string.
    pub async fn hash(&self, tenant: &str, password: Password) -> Result<String, HashPoolError> {
        self.ask(tenant, |reply| HashJob::Hash { password, reply }).await
    }

    /// Hashes a client secret that can be guessed. The salt follows from the tenant and `name`, so the same secret of the
    /// same client always has the same hash.
    pub async fn hash_short_secret(
        &self,
        tenant: &Slug,
        name: &str,
        secret: SecretString,
    ) -> Result<SecretHash, HashPoolError> {
        let salt = short_secret::salt(tenant, name);
        self.ask(tenant.as_str(), |reply| HashJob::ShortSecret { secret, salt, reply }).await
    }

    /// Admits a login if its job would be accepted now. Call it before other work: under a flood of logins, that work would
    /// take processor time from the hashing threads.
    pub fn admit<'a>(&'a self, tenant: &'a str) -> Result<AdmittedLogin<'a>, HashPoolError> {
        let HashPoolLimits { workers, queue } = self.shared.limits;
        let mut state = self.shared.state();
        self.shared.check_room(&mut state, tenant)?;
        // Logins that arrive together all find the queue empty. They must not all go on to the database.
        let admitted = state.admitted.entry(tenant.to_owned()).or_default();
        if *admitted / 2 >= queue.saturating_add(workers) {
            // With an empty queue they wait for the database, and not for a processor.
            return Err(if state.queue.len() == 0 { HashPoolError::Busy } else { state.refuse() });
        }
        *admitted += 1;
        Ok(AdmittedLogin { pool: self, tenant })
    }

    async fn ask<T>(&self, tenant: &str, job: impl FnOnce(Reply<T>) -> HashJob) -> Result<T, HashPoolError> {
        let (reply, answer) = oneshot::channel();
        self.shared.submit(tenant, job(reply))?;
        answer.await.map_err(|_| HashError::Failed("the hashing thread gave no answer".to_owned()))?
    }

    /// How long a caller that was answered [`HashPoolError::Busy`] should wait. Each call takes the next free time.
    pub fn take_retry_time(&self) -> Duration {
        self.shared.state().retries.take(Instant::now())
    }

    /// Whether several jobs were refused for lack of room a moment ago.
    pub fn is_overloaded(&self) -> bool {
        self.shared.state().refused.iter().all(|refused| refused.is_some_and(|at| at.elapsed() < OVERLOAD))
    }

    /// How busy the pool is right now.
    pub fn load(&self) -> HashPoolLoad {
        let state = self.shared.state();
        HashPoolLoad { waiting: state.queue.len(), inflight: state.inflight }
    }

    /// Number of hashes since the start, including comparisons. Exact once the callers have their answers.
    pub fn begun(&self) -> u64 {
        self.shared.begun.load(Ordering::Relaxed)
    }

    /// The parameters of new hashes.
    pub fn params(&self) -> HashParams {
        self.shared.hasher.params()
    }

    /// Refuses waiting and new jobs, finishes running ones, and joins the threads. Takes as long as one hash. A second call does
    /// nothing.
    pub async fn shutdown(&self) {
        self.shared.close();
        let threads = std::mem::take(&mut *self.threads());
        // The threads are ending already, so it does no harm if the runtime stops before they are joined.
        drop(tokio::task::spawn_blocking(move || join(threads)).await);
    }

    fn threads(&self) -> MutexGuard<'_, Vec<JoinHandle<()>>> {
        self.threads.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A login that may look for its user and compare the password.
#[derive(Debug)]
pub struct AdmittedLogin<'a> {
    pool: &'a HashPool,
    tenant: &'a str,
}

impl AdmittedLogin<'_> {
    /// Compares `password` with a stored hash. Without one (unknown user) it does the same work and fails.
    pub async fn verify(
        self,
        password: Password,
        phc: Option<String>,
    ) -> Result<PasswordCheck, HashPoolError> {
        self.pool.ask(self.tenant, |reply| HashJob::Verify { password, phc, reply }).await
    }
}

impl Drop for AdmittedLogin<'_> {
    fn drop(&mut self) {
        let mut state = self.pool.shared.state();
        match state.admitted.get_mut(self.tenant) {
            Some(count) if *count > 1 => *count -= 1,
            _ => {
                state.admitted.remove(self.tenant);
            }
        }
    }
}

fn join(threads: Vec<JoinHandle<()>>) {
    for thread in threads {
        if thread.join().is_err() {
            tracing::error!("a password hashing thread had panicked; please report it");
        }
    }
}

impl Drop for HashPool {
    fn drop(&mut self) {
        self.shared.close();
        let threads = std::mem::take(&mut *self.threads());
        join(threads);
    }
}

impl std::fmt::Debug for HashPool {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("HashPool").field("load", &self.load()).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
