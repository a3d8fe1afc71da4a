//! One user database: its connection pool, its circuit breaker, its watcher, and the clean-up of abandoned transactions.
//!
//! The task of the caller makes the connection that it needs, so a dead database delays only the callers that ask for
//! it.

use std::fmt;
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::{Duration, Instant};

use futures::future::join_all;
use hellojohn_control::Slug;
use sqlx::postgres::PgConnection;
use sqlx::{AssertSqlSafe, Connection as _, Executor as _, Row as _};
use tokio::time::timeout;
use tokio_util::sync::DropGuard;
use tokio_util::task::TaskTracker;
use uuid::Uuid;

use super::circuit_breaker::{BreakerDecision, CircuitBreaker};
use super::connect::{POOLED_BEGIN, POOLED_COMMIT, POOLED_ROLLBACK, connect};
use super::connection_pool::{ConnectionPool, ConnectionPoolLimits, ConnectionRefusal, Loan, NoConnection};
use super::dsn::Dsn;
use super::error::{Outage, StoreError};
use super::failover::{DatabaseWatch, FailoverSettings, RequestScope};
use super::identity::{other_database, read_identity};
use super::ownership::{ExpectedHeartbeat, OwnerCheck};
use super::pg::batched_query::QueryBatches;
use super::pg::events::pending::EventSwitch;
use super::pool_shares::{PlaceInShare, PoolShares};
use super::standbys::ServerPools;
use super::statement_guard::{StatementGuard, pool_replaced};
use super::tenant_generation::{KnownGenerations, TenantGeneration};
use super::unit_of_work::UnitOfWork;

/// Limit for one statement: the server's own limit plus time for the answer. Only a hanging server or a broken
/// network reaches it.
pub(super) const OPERATION: Duration = Duration::from_secs(12);

/// Limit for a rollback; after it the connection is closed.
const RELEASE: Duration = Duration::from_secs(2);

/// A handle on one user database; cloning it is cheap. Making it does not connect.
#[derive(Clone)]
pub struct Database(Arc<DatabaseParts>);

/// A handle that does not keep the pool open.
pub(super) struct WeakDatabase(Weak<DatabaseParts>);

/// What a pool is for.
#[derive(Debug)]
pub(super) enum PoolRole {
    /// It follows the primary. With `POSTGRES_STANDBY_CHECKS` it has the pools of the single servers.
    Primary(Vec<ServerPools>),
    WalPosition,
    /// It lends a connection once its server has caught up.
    TokenChecks,
}

struct DatabaseParts {
    pool: ConnectionPool,
    role: PoolRole,
    /// `None` if one tenant may use the whole pool.
    shares: Option<Arc<PoolShares>>,
    dsn: Dsn,
    limits: ConnectionPoolLimits,
    gatherings: QueryBatches,
    breaker: CircuitBreaker,
    /// The guard ends the watcher with the last handle.
    watch: Option<(Arc<DatabaseWatch>, DropGuard)>,
    generations: KnownGenerations,
    owner: Arc<OwnerCheck>,
    in_use: AtomicU32,
    /// When the pool was made, and how many milliseconds later the last connection came back after successful work.
    made: Instant,
    worked: AtomicU64,
    space: Mutex<Space>,
    tasks: TaskTracker,
}

/// What is known about free space on the server's disk.
#[derive(Debug, Default)]
struct Space {
    looked: Option<Instant>,
    missing: Option<Instant>,
}

/// Counts a connection as handed out for as long as it lives.
#[derive(Debug)]
struct InUse(Database);

/// A borrowed connection. [`Lease::give_back`] returns it; when it is dropped instead, it is closed. Behind a pooler
/// it comes within a transaction, which the borrower must end.
#[derive(Debug)]
pub(super) struct Lease {
    loan: Option<Loan>,
    in_use: InUse,
    _place: Option<PlaceInShare>,
}

impl Database {
    /// A pool for `dsn` that connects when it is first needed. Must be called within a Tokio runtime.
    pub(super) fn lazy(
        dsn: &Dsn,
        limits: ConnectionPoolLimits,
        failover: Option<&FailoverSettings>,
        owner: OwnerCheck,
        role: PoolRole,
    ) -> Self {
        let watch = failover.map(DatabaseWatch::new).map(|watch| {
            let guard = watch.stop.clone().drop_guard();
            (Arc::new(watch), guard)
        });
        Self(Arc::new(DatabaseParts {
            pool: ConnectionPool::new(dsn.clone(), limits.clone()),
            role,
            shares: PoolShares::of_pool(limits.max_open).filter(|_| limits.is_shared),
            dsn: dsn.clone(),
            limits,
            gatherings: QueryBatches::default(),
            breaker: CircuitBreaker::default(),
            watch,
            generations: KnownGenerations::default(),
            owner: Arc::new(owner),
            in_use: AtomicU32::new(0),
            made: Instant::now(),
            worked: AtomicU64::new(0),
            space: Mutex::default(),
            tasks: TaskTracker::new(),
        }))
    }

    /// Begins a transaction on the rows of `tenant`, whatever its generation. It may only end or revoke what is
    /// there. To make accounts or roles, use [`Database::begin_in`].
    ///
    /// Waits for the tenant's share and then for a connection, each for at most the acquire time-out. For about a second
    /// after a failure it refuses at once.
    pub async fn begin(&self, tenant: &Slug) -> Result<UnitOfWork, StoreError> {
        self.begin_with_events(tenant, None, None).await
    }

    /// As [`Database::begin_in`] with a generation, and as [`Database::begin`] without. With `events` it writes the
    /// tenant's events.
    pub async fn begin_with_events(
        &self,
        tenant: &Slug,
        generation: Option<&TenantGeneration>,
        events: Option<EventSwitch>,
    ) -> Result<UnitOfWork, StoreError> {
        if let Some(generation) = generation {
            self.check_generation(tenant, generation).await?;
        }
        let lease = self.lease(Some(tenant.as_str()), "begin").await?;
        UnitOfWork::begin(lease, tenant.clone(), generation.copied(), events).await
    }

    /// Whether both are handles of one pool. Every tenant with its own database has its own pool.
    pub fn is_same_pool(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }

    /// Asks the database for an answer, within `deadline`.
    pub async fn ping(&self, deadline: Duration) -> Result<(), StoreError> {
        let ask = self.run_without_ping("ping", async |connection| connection.ping().await);
        timeout(deadline, ask).await.unwrap_or_else(|_| {
            Err(StoreError::unavailable(Outage::TimedOut, "ping", "the deadline has passed"))
        })
    }

    /// What its watcher has found. `None` in a command, whose pools have no watchers.
    pub fn watch(&self) -> Option<&Arc<DatabaseWatch>> {
        self.0.watch.as_ref().map(|(watch, _)| watch)
    }

    pub(super) fn downgrade(&self) -> WeakDatabase {
        WeakDatabase(Arc::downgrade(&self.0))
    }

    /// The identity that the control plane has recorded for it.
    pub fn expected_identity(&self) -> Option<Uuid> {
        self.0.owner.identity.get()
    }

    pub(super) fn owner_check(&self) -> &Arc<OwnerCheck> {
        &self.0.owner
    }

    /// For a database that has turned out to be another one, or another cluster's. Every connection is checked anew.
    pub(super) fn distrust(&self) {
        self.0.pool.renew();
        self.0.generations.forget_all();
    }

    pub fn dsn(&self) -> &Dsn {
        &self.0.dsn
    }

    pub(super) fn pool(&self) -> &ConnectionPool {
        &self.0.pool
    }

    /// Empty without `POSTGRES_STANDBY_CHECKS`.
    pub(super) fn servers(&self) -> &[ServerPools] {
        if let PoolRole::Primary(servers) = &self.0.role { servers } else { &[] }
    }

    pub(super) fn is_for_token_checks(&self) -> bool {
        matches!(self.0.role, PoolRole::TokenChecks)
    }

    /// Questions that are sent together in one statement.
    pub(super) fn batches(&self) -> &QueryBatches {
        &self.0.gatherings
    }

    /// The generations of tenants that this process knows.
    pub(super) fn generations(&self) -> &KnownGenerations {
        &self.0.generations
    }

    /// Connections that are handed out now.
    pub fn in_use(&self) -> u32 {
        self.0.in_use.load(Ordering::Relaxed)
    }

    /// Connections that are open now, in use or idle.
    pub fn open(&self) -> u32 {
        self.0.pool.open()
    }

    /// Closes the pool: nobody gets a connection from now on. Waits for those on loan, at most `deadline`.
    pub async fn close(&self, deadline: Duration) {
        if let Some(watch) = self.watch() {
            watch.stop.cancel();
        }
        let servers = self.servers().iter().flat_map(ServerPools::both);
        let all = join_all(servers.chain([self]).map(|database| async move {
            database.0.tasks.close();
            database.0.pool.close().await;
            database.0.tasks.wait().await;
        }));
        if timeout(deadline, all).await.is_err() {
            tracing::warn!(
                in_use = self.in_use(),
                "connections to a user database were still in use at shutdown"
            );
        }
    }

    /// A connection within the share of `tenant`. `None` is for work that serves all tenants, or waits for no tenant's locks.
    pub(super) async fn lease(
        &self,
        tenant: Option<&str>,
        operation: &'static str,
    ) -> Result<Lease, StoreError> {
        loop {
            let error = match self.lease_now(tenant, operation).await {
                Ok(lease) => return Ok(lease),
                Err(error) => self.report(error),
            };
            // It bounds the number of waits too.
            if !Box::pin(RequestScope::wait_half_way()).await {
                return Err(error);
            }
        }
    }

    /// Fails while the watcher finds no primary.
    pub(super) fn check_primary(&self, operation: &'static str) -> Result<(), StoreError> {
        match self.watch().and_then(|watch| watch.refusal()) {
            Some(reason) => Err(StoreError::unavailable(reason, operation, "no server of the DSN commits")),
            None => Ok(()),
        }
    }

    /// A full share says nothing about the database, so the circuit breaker does not learn of it.
    async fn enter_share(
        &self,
        tenant: Option<&str>,
        operation: &'static str,
    ) -> Result<Option<PlaceInShare>, StoreError> {
        let (Some(shares), Some(tenant)) = (&self.0.shares, tenant) else { return Ok(None) };
        let place = shares.enter(tenant, self.0.limits.acquire).await;
        // An outage can have begun during the wait.
        self.check_primary(operation)?;
        if place.is_none() {
            metrics::counter!("hellojohn_db_share_timeouts_total").increment(1);
            let detail = format!("the tenant {tenant} uses its whole share of the connections");
            return Err(StoreError::unavailable(Outage::Busy, operation, detail));
        }
        Ok(place)
    }

    async fn lease_now(&self, tenant: Option<&str>, operation: &'static str) -> Result<Lease, StoreError> {
        let inner = &self.0;
        self.check_primary(operation)?;
        let place = self.enter_share(tenant, operation).await?;
        let _probe = match inner.breaker.admit(Instant::now()) {
            BreakerDecision::Go => None,
            BreakerDecision::Refused => {
                return Err(StoreError::unavailable(
                    Outage::FailedRecently,
                    operation,
                    "not asked again yet",
                ));
            }
            // The pool would try to connect until its time-out; one direct attempt tells at once. Boxed because it is
            // rare: otherwise the future of every request would reserve memory for it.
            BreakerDecision::Probe(probe) => {
                match Box::pin(self.dial(operation)).await {
                    Ok(_) | Err(StoreError::Unavailable { reason: Outage::TooManyConnections, .. }) => {}
                    Err(error) => {
                        self.failed(&error);
                        return Err(error);
                    }
                }
                Some(probe)
            }
        };
        let error = match inner.pool.get().await {
            Ok(loan) => {
                inner.in_use.fetch_add(1, Ordering::Relaxed);
                let mut lease = Lease { loan: Some(loan), in_use: InUse(self.clone()), _place: place };
                if self.is_for_token_checks() {
                    Box::pin(lease.catch_up(operation)).await.inspect_err(|error| self.failed(error))?;
                }
                inner.breaker.succeeded();
                if let Some(cluster) = inner.owner.cluster_id()
                    && lease.loan.as_mut().and_then(Loan::admitted).is_some_and(|seen| *seen != Some(cluster))
                {
                    lease = Box::pin(lease.check_owner(cluster, operation)).await?;
                }
                if lease.is_behind_pooler() {
                    Box::pin(lease.begin_pooled(operation)).await?;
                }
                if let Some(expected) = self.expected_identity()
                    && lease
                        .loan
                        .as_mut()
                        .and_then(Loan::identity)
                        .is_some_and(|seen| *seen != Some(expected))
                {
                    return Box::pin(lease.check_identity(expected, operation)).await;
                }
                return Ok(lease);
            }
            Err(NoConnection::Replaced) => return Err(pool_replaced(operation)),
            // The database works; other clients have its connections.
            Err(NoConnection::Refused(ConnectionRefusal {
                reason: reason @ Outage::TooManyConnections,
                detail,
            })) => {
                return Err(StoreError::unavailable(reason, operation, detail));
            }
            // All connections are in use, or one came back shortly before this one was wanted. So the database works,
            // and the circuit breaker stays closed.
            Err(NoConnection::TimedOut)
                if self.in_use() >= inner.limits.max_open || self.worked_within(2 * inner.limits.acquire) =>
            {
                let (open, most) = (self.open(), inner.limits.max_open);
                let reason = if open < most { Outage::SlowToConnect } else { Outage::Busy };
                let detail = format!("no connection came back in time; {open} of {most} are open");
                return Err(StoreError::unavailable(reason, operation, detail));
            }
            Err(NoConnection::Refused(ConnectionRefusal { reason, detail })) => {
                StoreError::unavailable(reason, operation, detail)
            }
            Err(NoConnection::TimedOut) => {
                StoreError::unavailable(Outage::TimedOut, operation, "no connection in time")
            }
            Err(NoConnection::Closed) => {
                StoreError::unavailable(Outage::ShuttingDown, operation, "the pool is closed")
            }
            Err(NoConnection::Failed(error)) => StoreError::from_sqlx(operation, &error),
        };
        self.failed(&error);
        Err(error)
    }

    /// Tells the other callers, the watcher and the running request of a failure, and returns it.
    pub(super) fn report(&self, error: StoreError) -> StoreError {
        if let Some(reason) = error.reason() {
            self.learn_from(reason);
        }
        self.interrupt_request(&error);
        error
    }

    /// Lets the running request wait for this database, if a failover may be the cause of the error.
    pub(super) fn interrupt_request(&self, error: &StoreError) {
        if let Some(watch) = self.watch() {
            RequestScope::note_failure(watch, error);
        }
    }

    /// Closes the circuit breaker, unless it is open for a reason that a working primary does not end.
    pub(super) fn forget_lost_primary(&self) {
        if self.0.breaker.reason().is_some_and(|reason| reason.is_lost_primary() || reason.is_delay()) {
            self.0.breaker.succeeded();
        }
    }

    /// Applies an answer that one caller got to all callers.
    pub(super) fn learn_from(&self, reason: Outage) {
        if let Some(watch) = self.watch() {
            watch.report(reason);
        }
        match reason {
            // The address may lead to another primary by now.
            Outage::ReadOnly => self.0.pool.renew(),
            Outage::Pooler => self.0.dsn.found_pooler(),
            Outage::DiskFull => self.space().missing = Some(Instant::now()),
            _ => {}
        }
    }

    /// Whether a write found no space within that time.
    pub(super) fn was_full_within(&self, time: Duration) -> bool {
        self.space().missing.is_some_and(|missing| missing.elapsed() < time)
    }

    /// Whether `every` has passed since this was true last.
    pub(super) fn is_due_to_look_for_space(&self, every: Duration) -> bool {
        let mut space = self.space();
        let due = space.looked.is_none_or(|looked| looked.elapsed() >= every);
        if due {
            space.looked = Some(Instant::now());
        }
        due
    }

    fn space(&self) -> MutexGuard<'_, Space> {
        self.0.space.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Why no connection could be had, if that was found out since `since` or is still remembered.
    pub(super) fn last_failure(&self, since: Instant) -> Option<Outage> {
        let refused = self.0.pool.refused_since(since).map(|refusal| refusal.reason);
        refused.or_else(|| self.0.breaker.reason())
    }

    /// Finishes `work` in the background. [`Self::close`] waits for it. It inherits no `TaskContext`.
    pub fn finish_in_background(&self, work: impl Future<Output = ()> + Send + 'static) {
        // Without a runtime the process is ending, and dropping the task closes the connection.
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            self.0.tasks.spawn_on(work, &runtime);
        }
    }

    /// Whether a connection came back within `time` after successful work.
    pub(super) fn worked_within(&self, time: Duration) -> bool {
        let inner = &self.0;
        let worked = inner.worked.load(Ordering::Relaxed);
        worked > 0 && inner.made.elapsed().saturating_sub(Duration::from_millis(worked)) < time
    }

    /// Remembers that no connection could be had. Logged at most once a second after the first callers.
    fn failed(&self, error: &StoreError) {
        self.0.breaker.failed(Instant::now(), error.reason());
        // A single server may be down for days, and `doctor` tells that.
        if matches!(self.0.role, PoolRole::Primary(_)) {
            tracing::warn!(error = %error, context = ?error.context(), "no connection to a user database");
        }
    }

    /// A connection of its own, outside the pool.
    pub(super) async fn dial(&self, operation: &'static str) -> Result<PgConnection, StoreError> {
        dial(&self.0.dsn, self.0.limits.acquire, operation).await
    }

    /// Whether connections go through a pooler in transaction mode. It is known once one has been made.
    pub(super) fn is_behind_pooler(&self) -> bool {
        self.0.dsn.is_behind_pooler()
    }
}

impl WeakDatabase {
    pub(super) fn upgrade(&self) -> Option<Database> {
        self.0.upgrade().map(Database)
    }
}

/// Connects within `limit` and sets the session up.
pub(super) async fn dial(
    dsn: &Dsn,
    limit: Duration,
    operation: &'static str,
) -> Result<PgConnection, StoreError> {
    match timeout(limit, connect(dsn)).await {
        Ok(Ok(connected)) => Ok(connected.connection),
        Ok(Err(error)) => Err(StoreError::from_sqlx(operation, &error)),
        Err(_) => Err(StoreError::unavailable(Outage::TimedOut, operation, "no connection in time")),
    }
}

impl Lease {
    /// Where the connection is from.
    pub(super) fn database(&self) -> &Database {
        &self.in_use.0
    }

    /// The connection, and the guard in which to run a statement on it.
    pub(super) fn connection(
        &mut self,
        operation: &'static str,
    ) -> Result<(&mut PgConnection, StatementGuard<'_>), StoreError> {
        let lent = self.loan.as_mut().and_then(Loan::connection);
        let (connection, replaced) =
            lent.ok_or_else(|| StoreError::internal(operation, "the connection was given back already"))?;
        Ok((connection, StatementGuard { database: &self.in_use.0, replaced, operation, may_be_slow: false }))
    }

    /// Whether the lease came within a transaction.
    pub(super) fn is_behind_pooler(&self) -> bool {
        self.loan.as_ref().is_some_and(Loan::is_behind_pooler)
    }

    /// The statement that commits a transaction on this connection.
    pub(super) fn commit_statement(&self) -> &'static str {
        if self.is_behind_pooler() { POOLED_COMMIT } else { "COMMIT" }
    }

    /// The pooler answers when it has a session of the server, so the limit is that of waiting for a connection.
    async fn begin_pooled(&mut self, operation: &'static str) -> Result<(), StoreError> {
        let (patience, check) = (self.database().0.limits.acquire, Arc::clone(self.database().owner_check()));
        let (connection, guard) = self.connection(operation)?;
        let begin = async {
            // The connection outlives a failover behind the pooler, so its first admission proves nothing.
            if let Some(heartbeat) = check.expected_heartbeat().filter(ExpectedHeartbeat::ends_sessions) {
                let begin = format!("{POOLED_BEGIN}; SELECT {}", heartbeat.is_stored());
                if connection.fetch_one(AssertSqlSafe(begin)).await?.try_get(0)? {
                    return Ok(Ok(()));
                }
                connection.execute(POOLED_ROLLBACK).await?;
                if let refusal @ Err(_) = Box::pin(check.admit(connection)).await? {
                    return Ok(refusal);
                }
            }
            connection.execute(POOLED_BEGIN).await.map(|_| Ok(()))
        };
        guard.run(patience, Box::pin(begin)).await.map_err(StoreError::harmless)??;
        if let Some(loan) = &mut self.loan {
            loan.alive = true;
        }
        Ok(())
    }

    async fn check_owner(mut self, cluster: Uuid, operation: &'static str) -> Result<Self, StoreError> {
        let (patience, check) = (self.first_statement_limit(), Arc::clone(self.database().owner_check()));
        let (connection, guard) = self.connection(operation)?;
        let admission =
            guard.run(patience, Box::pin(check.admit(connection))).await.map_err(StoreError::harmless)?;
        if let Err(refusal) = admission {
            self.database().generations().forget_all();
            self.give_back();
            return Err(refusal);
        }
        if let Some(seen) = self.loan.as_mut().and_then(Loan::admitted) {
            *seen = Some(cluster);
        }
        Ok(self)
    }

    async fn check_identity(mut self, expected: Uuid, operation: &'static str) -> Result<Self, StoreError> {
        let patience = self.first_statement_limit();
        let (connection, guard) = self.connection(operation)?;
        let found = guard.run(patience, read_identity(connection)).await.map_err(StoreError::harmless)?;
        if found != Some(expected) {
            // The operator may accept or restore this database, and then it has other rows.
            self.database().generations().forget_all();
            if !self.is_behind_pooler() {
                self.give_back();
            }
            return Err(other_database(operation, expected, found));
        }
        if let Some(seen) = self.loan.as_mut().and_then(Loan::identity) {
            *seen = found;
        }
        Ok(self)
    }

    /// Limit for the first statement: the normal one if the connection is known to be alive, else at most the acquire
    /// time-out. That notices a silent server early, in place of a ping. See [`StatementGuard::may_be_slow`].
    pub(super) fn first_statement_limit(&self) -> Duration {
        match &self.loan {
            Some(Loan { alive: true, .. }) => OPERATION,
            _ => OPERATION.min(self.database().0.limits.acquire),
        }
    }

    /// Pings the connection, unless it has just answered.
    pub(super) async fn ensure_alive(&mut self, operation: &'static str) -> Result<(), StoreError> {
        let patience = self.first_statement_limit();
        if self.loan.as_ref().is_none_or(|loan| loan.alive) {
            return Ok(());
        }
        let (connection, guard) = self.connection(operation)?;
        guard.run(patience, connection.ping()).await.map_err(StoreError::harmless)?;
        if let Some(loan) = &mut self.loan {
            loan.alive = true;
        }
        Ok(())
    }

    /// Gives the connection back. It must not be within a transaction.
    pub(super) fn give_back(mut self) {
        let inner = &self.in_use.0.0;
        let now = u64::try_from(inner.made.elapsed().as_millis()).unwrap_or(u64::MAX);
        inner.worked.store(now.max(1), Ordering::Relaxed);
        if let Some(loan) = self.loan.take() {
            inner.pool.take_back(loan);
        }
    }

    /// Rolls the transaction back in the background and returns the connection.
    pub(super) fn roll_back(mut self) {
        if let Some(mut loan) = self.loan.take() {
            let database = self.database().clone();
            self.database().finish_in_background(async move {
                let statement = if loan.is_behind_pooler() { POOLED_ROLLBACK } else { "ROLLBACK" };
                let Some((connection, replaced)) = loan.connection() else { return };
                let rollback = replaced.run_until_cancelled(connection.execute(statement));
                if let Ok(Some(Ok(_))) = timeout(RELEASE, rollback).await {
                    database.0.pool.take_back(loan);
                }
            });
        }
    }
}

impl Drop for InUse {
    fn drop(&mut self) {
        self.0.0.in_use.fetch_sub(1, Ordering::Relaxed);
    }
}

impl fmt::Debug for Database {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Database")
            .field("open", &self.open())
            .field("in_use", &self.in_use())
            .finish_non_exhaustive()
    }
}
