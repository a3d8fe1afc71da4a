//! The open connections to one user database: who gets one, when another is made, when one is closed.
//!
//! A connection that worked within the last half second is handed out without a ping. A caller that waits for a new
//! connection also takes one that comes back. So a server that grants few connections, or grants them slowly, delays
//! only the callers that find no open one. A handshake goes on when its caller has left, so a slow link cannot empty the pool.

use std::collections::VecDeque;
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::{Duration, Instant};
use std::{fmt, io, mem};

use futures::future::join_all;
use hellojohn_domain::runtime::rng::{OsRng, bytes};
use sqlx::Connection as _;
use sqlx::postgres::PgConnection;
use tokio::sync::oneshot::{self, error::RecvError};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use uuid::Uuid;

use super::connect::{Connected, connect};
use super::dsn::Dsn;
use super::error::{Outage, is_not_primary};

/// A connection that was idle for less than this is handed out without a ping.
const TRUSTED: Duration = Duration::from_millis(500);

/// When a ping takes so much longer than two usual round trips, a new connection is made beside it.
const SILENT: Duration = Duration::from_millis(500);

/// Connections that are made at one time. After a failover all nodes connect at once, and each handshake slows the others.
const HANDSHAKES: u8 = 4;

/// A handshake may take so many times as long as a caller waits.
const HANDSHAKE_PATIENCE: u32 = 4;

/// Limit for the orderly end of a connection.
const CLOSE: Duration = Duration::from_secs(2);

/// First and longest pause in which nobody asks for one more connection after the server has refused it and others
/// are open.
const REFUSED: (Duration, Duration) = (Duration::from_millis(50), Duration::from_secs(2));

/// Shortest time between two warnings that the server refuses connections.
const SAY_AGAIN: Duration = Duration::from_secs(10 * 60);

/// First and longest pause between two attempts to connect to a server that is starting or has no connection left.
const PAUSES: (Duration, Duration) = (Duration::from_millis(10), Duration::from_millis(500));

/// [`ConnectionPool::renew`] does nothing when it was called less than this ago.
const RENEWED: Duration = Duration::from_secs(1);

/// Sizes and time limits of a pool.
#[derive(Debug, Clone)]
pub(super) struct ConnectionPoolLimits {
    pub(super) max_open: u32,
    /// Whether several tenants use the pool.
    pub(super) is_shared: bool,
    pub(super) min_idle: u32,
    pub(super) max_lifetime: Option<Duration>,
    pub(super) idle_timeout: Duration,
    pub(super) acquire: Duration,
}

/// The connections; cloning the handle is cheap.
#[derive(Clone)]
pub(super) struct ConnectionPool(Arc<ConnectionPoolParts>);

struct ConnectionPoolParts {
    dsn: Dsn,
    limits: ConnectionPoolLimits,
    /// A permit for each caller that has a connection or gets the next one, in the order of their requests.
    callers: Arc<Semaphore>,
    /// A permit for each connection that is open or being made.
    places: Arc<Semaphore>,
    handshakes: Arc<Semaphore>,
    idle: Mutex<IdleConnections>,
    /// One reference for each open connection, and one for the pool.
    open: Arc<()>,
    refusals: Mutex<ConnectionRefusals>,
    /// Connections made before are closed instead of used again.
    renewed: Mutex<Option<Instant>>,
    /// Cancelled by [`ConnectionPool::replace`], which puts a new one here.
    replaced: Mutex<CancellationToken>,
    closed: CancellationToken,
    tasks: TaskTracker,
}

/// Idle connections and waiting callers. There are never both for long.
#[derive(Debug, Default)]
struct IdleConnections {
    /// The last to come back is the first to be handed out.
    connections: Vec<PooledConnection>,
    waiting: VecDeque<oneshot::Sender<PooledConnection>>,
}

/// A caller's place in the queue for a connection that comes back.
struct WaitingCaller {
    came_back: oneshot::Receiver<PooledConnection>,
    pool: ConnectionPool,
}

/// Why the server took no connection.
#[derive(Debug, Default)]
struct ConnectionRefusals {
    last: Option<(Instant, ConnectionRefusal)>,
    /// How long nobody asked again after the server allowed no more.
    pause: Duration,
    /// When the last warning about it was logged.
    logged: Option<Instant>,
}

/// An answer of the server, or an error of the network, after which a later attempt may succeed.
#[derive(Debug, Clone)]
pub(super) struct ConnectionRefusal {
    pub(super) reason: Outage,
    /// For the log.
    pub(super) detail: String,
}

/// An open connection with its place in the pool.
#[derive(Debug)]
struct PooledConnection {
    connection: PgConnection,
    behind_pooler: bool,
    /// The identity that its database has shown.
    identity: Option<Uuid>,
    /// The cluster that its database has admitted.
    admitted: Option<Uuid>,
    replaced: CancellationToken,
    made: Instant,
    came_back: Instant,
    _place: OwnedSemaphorePermit,
    _open: Arc<()>,
}

/// A failed handshake gives its place back.
type Handshake = Result<PooledConnection, (sqlx::Error, OwnedSemaphorePermit)>;

/// A borrowed connection. [`ConnectionPool::take_back`] returns it; when it is dropped instead, it is closed.
#[derive(Debug)]
pub(super) struct Loan {
    pooled: Option<PooledConnection>,
    /// Whether the connection has answered since the caller asked for one. A connection that has just come back has
    /// not.
    pub(super) alive: bool,
    pool: ConnectionPool,
    _caller: OwnedSemaphorePermit,
}

/// Why there is no connection.
#[derive(Debug)]
pub(super) enum NoConnection {
    /// The pool is closed.
    Closed,
    /// The pool was replaced while the caller waited.
    Replaced,
    /// None came back and none could be made in time.
    TimedOut,
    /// As `TimedOut`, and the server has given a reason.
    Refused(ConnectionRefusal),
    /// The server or the way to it failed.
    Failed(sqlx::Error),
}

impl ConnectionPool {
    /// A pool that connects when somebody needs it. Must be called within a Tokio runtime.
    pub(super) fn new(dsn: Dsn, limits: ConnectionPoolLimits) -> Self {
        let most = usize::try_from(limits.max_open).unwrap_or(Semaphore::MAX_PERMITS);
        let often = limits.max_lifetime.map_or(limits.idle_timeout, |life| life.min(limits.idle_timeout)) / 2;
        let inner = Arc::new(ConnectionPoolParts {
            dsn,
            limits,
            callers: Arc::new(Semaphore::new(most)),
            places: Arc::new(Semaphore::new(most)),
            handshakes: Arc::new(Semaphore::new(HANDSHAKES.into())),
            idle: Mutex::default(),
            open: Arc::new(()),
            refusals: Mutex::default(),
            renewed: Mutex::default(),
            replaced: Mutex::default(),
            closed: CancellationToken::new(),
            tasks: TaskTracker::new(),
        });
        let often = often.clamp(Duration::from_secs(1), Duration::from_secs(60));
        inner.tasks.spawn(close_unneeded(Arc::downgrade(&inner), inner.closed.clone(), often));
        Self(inner)
    }

    /// Connections that are open now, in use or idle.
    pub(super) fn open(&self) -> u32 {
        u32::try_from(Arc::strong_count(&self.0.open) - 1).unwrap_or(u32::MAX)
    }

    /// A connection, within [`ConnectionPoolLimits::acquire`].
    pub(super) async fn get(&self) -> Result<Loan, NoConnection> {
        let (inner, asked) = (&self.0, Instant::now());
        let replaced = lock(&inner.replaced).clone();
        let next = timeout(inner.limits.acquire, async {
            tokio::select! {
                biased;
                loan = self.next() => loan,
                () = replaced.cancelled() => Err(NoConnection::Replaced),
            }
        });
        match inner.closed.run_until_cancelled(next).await {
            None => Err(NoConnection::Closed),
            Some(Ok(loan)) => loan,
            Some(Err(_elapsed)) => {
                Err(self.refused_since(asked).map_or(NoConnection::TimedOut, NoConnection::Refused))
            }
        }
    }

    /// Why the server refused a connection since `since`, or shortly before, when callers had stopped asking.
    pub(super) fn refused_since(&self, since: Instant) -> Option<ConnectionRefusal> {
        let refusals = lock(&self.0.refusals);
        refusals.last.as_ref().filter(|(at, _)| *at + REFUSED.1 >= since).map(|(_, refusal)| refusal.clone())
    }

    async fn next(&self) -> Result<Loan, NoConnection> {
        let inner = &self.0;
        let closed = |_| NoConnection::Closed;
        let caller = Arc::clone(&inner.callers).acquire_owned().await.map_err(closed)?;
        match self.take_idle() {
            Some(idle) if idle.came_back.elapsed() < TRUSTED => Ok(self.lend(idle, false, caller)),
            // Boxed because it is rare. Otherwise the future of every request would reserve memory for it.
            idle => Box::pin(self.next_alive(idle, caller)).await,
        }
    }

    async fn next_alive(
        &self,
        mut idle: Option<PooledConnection>,
        caller: OwnedSemaphorePermit,
    ) -> Result<Loan, NoConnection> {
        while let Some(mut found) = idle {
            // The other idle connections have waited even longer, so they are not tried one by one.
            let beside = async {
                sleep(SILENT + 2 * self.0.dsn.round_trip()).await;
                self.end_idle();
                self.new_or_returned().await
            };
            let pinged = tokio::select! {
                biased;
                pinged = found.connection.ping() => pinged,
                Ok((other, alive)) = beside => return Ok(self.lend(other, alive, caller)),
            };
            match pinged {
                Ok(()) => return Ok(self.lend(found, true, caller)),
                // Servers and firewalls end idle connections.
                Err(error) => tracing::debug!(%error, "an idle connection to a user database was ended"),
            }
            idle = self.take_idle();
        }
        self.new_or_returned().await.map(|(pooled, alive)| self.lend(pooled, alive, caller))
    }

    /// A new connection or one that comes back, whichever is first. True for a new one.
    async fn new_or_returned(&self) -> Result<(PooledConnection, bool), NoConnection> {
        let inner = &self.0;
        let returned =
            |back: Result<_, RecvError>| back.map(|pooled| (pooled, false)).map_err(|_| NoConnection::Closed);
        let mut turn = self.queue();
        loop {
            let place = tokio::select! {
                back = &mut turn.came_back => return returned(back),
                place = Arc::clone(&inner.places).acquire_owned() => place.map_err(|_| NoConnection::Closed)?,
            };
            let mut connecting = Box::pin(self.clone().connect(place));
            let back = tokio::select! {
                made = &mut connecting => match made.map_err(NoConnection::Failed)? {
                    Some(made) => return Ok((made, true)),
                    None if inner.closed.is_cancelled() => return Err(NoConnection::Closed),
                    None => continue,
                },
                back = &mut turn.came_back => back,
            };
            // The next caller gets the new connection.
            let (pool, limit) = (self.clone(), inner.limits.acquire);
            inner.tasks.spawn(async move {
                if let Ok(Ok(Some(made))) = timeout(limit, connecting).await {
                    pool.put(made);
                }
            });
            return returned(back);
        }
    }

    /// A place among those who wait for a connection that comes back.
    fn queue(&self) -> WaitingCaller {
        let (sender, came_back) = oneshot::channel();
        let mut idle = lock(&self.0.idle);
        // One may have come back since `take_idle`.
        match idle.connections.pop() {
            Some(pooled) => drop(sender.send(pooled)),
            None => idle.waiting.push_back(sender),
        }
        WaitingCaller { came_back, pool: self.clone() }
    }

    fn lend(&self, pooled: PooledConnection, alive: bool, caller: OwnedSemaphorePermit) -> Loan {
        Loan { pooled: Some(pooled), alive, pool: self.clone(), _caller: caller }
    }

    /// Makes a connection for `place`. `None` if the server allows no more while others are open, because one of
    /// those will come back, and if the pool was replaced.
    /// While the server is starting, it tries again for as long as the caller waits.
    async fn connect(self, mut place: OwnedSemaphorePermit) -> sqlx::Result<Option<PooledConnection>> {
        let (mut pause, longest) = PAUSES;
        loop {
            let error;
            (error, place) = match self.shake_hands(place).await {
                Some(Ok(pooled)) => return Ok(Some(pooled)),
                Some(Err(failure)) => failure,
                None => return Ok(None),
            };
            let Some(refusal) = refusal(&error) else { return Err(error) };
            let too_many = refusal.reason == Outage::TooManyConnections;
            let wait = self.refused(refusal);
            if too_many && self.open() > 0 {
                self.leave_empty(place, wait);
                return Ok(None);
            }
            sleep(jittered(pause)).await;
            pause = longest.min(2 * pause);
        }
    }

    /// Connects in a task of its own. The pool keeps the connection if the caller has left. `None` if the pool was replaced.
    async fn shake_hands(&self, place: OwnedSemaphorePermit) -> Option<Handshake> {
        // A handshake with a silent former primary must not keep its turn.
        let replaced = lock(&self.0.replaced).child_token();
        // An empty pool makes one at a time, so that the first is there soon.
        let share = if self.open() == 0 { HANDSHAKES } else { 1 };
        let turn = Arc::clone(&self.0.handshakes).acquire_many_owned(share.into());
        let turn = replaced.run_until_cancelled(turn).await?.ok()?;
        let (pool, (sender, made)) = (self.clone(), oneshot::channel());
        self.0.tasks.spawn(async move {
            let connecting = replaced.run_until_cancelled(Box::pin(pool.connect_in_turn(turn)));
            let Some(Some(connected)) = pool.0.closed.run_until_cancelled(connecting).await else { return };
            let handshake = match connected {
                Ok(connected) => Ok(pool.adopt(connected, replaced, place)),
                Err(error) => Err((error, place)),
            };
            if let Err(Ok(unwanted)) = sender.send(handshake) {
                pool.put(unwanted);
            }
        });
        made.await.ok()
    }

    /// A slow handshake gives up its turn, because it may never end.
    async fn connect_in_turn(&self, turn: OwnedSemaphorePermit) -> sqlx::Result<Connected> {
        let wait = self.0.limits.acquire;
        let mut connecting = pin!(timeout(HANDSHAKE_PATIENCE * wait, connect(&self.0.dsn)));
        let in_turn = timeout(wait, &mut connecting).await;
        drop(turn);
        let connected = match in_turn {
            Ok(connected) => connected,
            Err(_elapsed) => connecting.await,
        };
        connected.unwrap_or_else(|_| Err(io::Error::from(io::ErrorKind::TimedOut).into()))
    }

    fn adopt(
        &self,
        Connected { connection, behind_pooler }: Connected,
        replaced: CancellationToken,
        place: OwnedSemaphorePermit,
    ) -> PooledConnection {
        let mut refusals = lock(&self.0.refusals);
        (refusals.last, refusals.pause) = (None, Duration::ZERO);
        drop(refusals);
        let made = Instant::now();
        PooledConnection {
            connection,
            behind_pooler,
            identity: None,
            admitted: None,
            replaced,
            made,
            came_back: made,
            _place: place,
            _open: Arc::clone(&self.0.open),
        }
    }

    /// Notes why there is no connection. Returns how long nobody should ask again when the server allows no more.
    fn refused(&self, refusal: ConnectionRefusal) -> Duration {
        let (now, open) = (Instant::now(), self.open());
        let mut refusals = lock(&self.0.refusals);
        if refusal.reason == Outage::TooManyConnections {
            metrics::counter!("hellojohn_db_connections_refused_total").increment(1);
            refusals.pause = (2 * refusals.pause).clamp(REFUSED.0, REFUSED.1);
            if refusals.logged.is_none_or(|logged| now.duration_since(logged) >= SAY_AGAIN) {
                refusals.logged = Some(now);
                tracing::warn!(
                    open,
                    limit = self.0.limits.max_open,
                    answer = refusal.detail,
                    "PostgreSQL allows fewer connections than this node may open; requests share those that are open"
                );
            }
        }
        refusals.last = Some((now, refusal));
        refusals.pause
    }

    /// Keeps this place and all other free places empty for `wait`, so that callers take connections that come back.
    fn leave_empty(&self, mut place: OwnedSemaphorePermit, wait: Duration) {
        let places = &self.0.places;
        let free = u32::try_from(places.available_permits()).unwrap_or(u32::MAX);
        if let Ok(others) = Arc::clone(places).try_acquire_many_owned(free) {
            place.merge(others);
        }
        let closed = self.0.closed.clone();
        self.0.tasks.spawn(async move {
            closed.run_until_cancelled(sleep(jittered(wait))).await;
            drop(place);
        });
    }

    fn take_idle(&self) -> Option<PooledConnection> {
        loop {
            let pooled = lock(&self.0.idle).connections.pop()?;
            // One from before a pooler was noticed would run statements in sessions that do not know them.
            if pooled.behind_pooler == self.0.dsn.is_behind_pooler() {
                return Some(pooled);
            }
            self.end(pooled);
        }
    }

    /// Gives a connection to the caller that has waited longest, or keeps it.
    fn put(&self, mut pooled: PooledConnection) {
        if self.is_old(&pooled) {
            return self.end(pooled);
        }
        pooled.came_back = Instant::now();
        let mut idle = lock(&self.0.idle);
        while let Some(waiting) = idle.waiting.pop_front() {
            match waiting.send(pooled) {
                Ok(()) => return,
                Err(refused) => pooled = refused,
            }
        }
        // Checked under the lock, because `close` cancels first and then empties the list.
        if self.0.closed.is_cancelled() {
            drop(idle);
            self.end(pooled);
        } else {
            idle.connections.push(pooled);
        }
    }

    fn is_old(&self, pooled: &PooledConnection) -> bool {
        pooled.behind_pooler != self.0.dsn.is_behind_pooler()
            || pooled.replaced.is_cancelled()
            || self.0.limits.max_lifetime.is_some_and(|most| pooled.made.elapsed() > most)
            || lock(&self.0.renewed).is_some_and(|renewed| pooled.made < renewed)
    }

    /// Takes a connection back that is in order and not within a transaction.
    pub(super) fn take_back(&self, mut loan: Loan) {
        if let Some(pooled) = loan.pooled.take() {
            self.put(pooled);
        }
    }

    /// Lets no open connection be used again: the server behind the address, or its settings, have changed. Does
    /// nothing when this has just happened, because newer connections would be no better.
    pub(super) fn renew(&self) {
        let now = Instant::now();
        {
            let mut renewed = lock(&self.0.renewed);
            if renewed.is_some_and(|renewed| now.duration_since(renewed) < RENEWED) {
                return;
            }
            *renewed = Some(now);
        }
        self.end_idle();
    }

    /// Gives up all connections at once, because their server is gone. Running statements and waiting callers fail.
    pub(super) fn replace(&self) {
        mem::take(&mut *lock(&self.0.replaced)).cancel();
        self.end_idle();
    }

    fn end_idle(&self) {
        let idle = mem::take(&mut lock(&self.0.idle).connections);
        idle.into_iter().for_each(|pooled| self.end(pooled));
    }

    /// Ends a connection in the background. Its place is free when the server knows.
    fn end(&self, pooled: PooledConnection) {
        // Without a runtime the process is ending, and dropping the connection closes it.
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            self.0.tasks.spawn_on(close(pooled), &runtime);
        }
    }

    /// Closes the pool: nobody gets a connection from now on. Waits until all have come back.
    pub(super) async fn close(&self) {
        let inner = &self.0;
        inner.closed.cancel();
        inner.tasks.close();
        let idle = mem::take(&mut lock(&inner.idle).connections);
        join_all(idle.into_iter().map(close)).await;
        // Fails only if there are fewer places than permits.
        drop(inner.places.acquire_many(inner.limits.max_open).await);
        inner.tasks.wait().await;
    }

    /// Idle connections that are too old, or that were idle for too long and are more than the minimum.
    fn take_unneeded(&self) -> Vec<PooledConnection> {
        let limits = &self.0.limits;
        let keep = usize::try_from(limits.min_idle).unwrap_or(usize::MAX);
        let idle = &mut lock(&self.0.idle).connections;
        let spare = idle.len().saturating_sub(keep);
        // The list begins with the one that came back first.
        let mut place = 0..;
        let unneeded = |pooled: &mut PooledConnection| {
            let is_spare = place.next().is_some_and(|place| place < spare);
            self.is_old(pooled) || (is_spare && pooled.came_back.elapsed() > limits.idle_timeout)
        };
        idle.extract_if(.., unneeded).collect()
    }
}

/// A connection that reaches a caller who no longer waits goes back to the pool.
impl Drop for WaitingCaller {
    fn drop(&mut self) {
        self.came_back.close();
        if let Ok(pooled) = self.came_back.try_recv() {
            self.pool.put(pooled);
        }
    }
}

/// Leaves out the address, which contains a password.
impl fmt::Debug for ConnectionPool {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ConnectionPool").field("open", &self.open()).finish_non_exhaustive()
    }
}

impl Loan {
    pub(super) fn identity(&mut self) -> Option<&mut Option<Uuid>> {
        self.pooled.as_mut().map(|pooled| &mut pooled.identity)
    }

    pub(super) fn admitted(&mut self) -> Option<&mut Option<Uuid>> {
        self.pooled.as_mut().map(|pooled| &mut pooled.admitted)
    }

    pub(super) fn is_behind_pooler(&self) -> bool {
        self.pooled.as_ref().is_some_and(|pooled| pooled.behind_pooler)
    }

    /// The connection, and the token that is cancelled when its pool is replaced.
    pub(super) fn connection(&mut self) -> Option<(&mut PgConnection, &CancellationToken)> {
        self.pooled.as_mut().map(|pooled| (&mut pooled.connection, &pooled.replaced))
    }
}

impl Drop for Loan {
    fn drop(&mut self) {
        if let Some(pooled) = self.pooled.take() {
            self.pool.end(pooled);
        }
    }
}

/// Refusals after which a new attempt makes sense: the server has no connection left, is starting, does not listen
/// yet, or is not promoted yet.
fn refusal(error: &sqlx::Error) -> Option<ConnectionRefusal> {
    let (reason, detail) = match error {
        sqlx::Error::Io(io) if io.kind() == std::io::ErrorKind::ConnectionRefused => {
            (Outage::Unreachable, error.to_string())
        }
        _ if is_not_primary(error) => (Outage::ReadOnly, error.to_string()),
        sqlx::Error::Database(answer) => match answer.code()?.as_ref() {
            "53300" => (Outage::TooManyConnections, answer.message().to_owned()),
            "57P03" => (Outage::ShuttingDown, answer.message().to_owned()),
            _ => return None,
        },
        _ => return None,
    };
    Some(ConnectionRefusal { reason, detail })
}

async fn close(pooled: PooledConnection) {
    let PooledConnection { connection, _place, _open, .. } = pooled;
    drop(timeout(CLOSE, connection.close()).await);
}

async fn close_unneeded(pool: Weak<ConnectionPoolParts>, closed: CancellationToken, often: Duration) {
    while closed.run_until_cancelled(sleep(often)).await.is_some() {
        let Some(pool) = pool.upgrade().map(ConnectionPool) else { return };
        join_all(pool.take_unneeded().into_iter().map(close)).await;
    }
}

/// Between half of `pause` and all of it, so that callers who were refused together do not return together.
pub fn jittered(pause: Duration) -> Duration {
    let [random] = bytes::<1>(&OsRng);
    pause / 2 + pause / 2 * u32::from(random) / 255
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn jittered_pauses_differ_and_lie_in_the_upper_half() {
        let pause = Duration::from_millis(300);
        let pauses: Vec<_> = (0..100).map(|_| jittered(pause)).collect();
        assert!(pauses.iter().all(|one| (pause / 2..=pause).contains(one)), "{pauses:?}");
        assert!(pauses.iter().min() < pauses.iter().max());
    }
}
