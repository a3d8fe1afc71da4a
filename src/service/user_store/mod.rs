//! The user databases of tenants: which one has a tenant's users, and the units of work on it.
//!
//! The users of a tenant with its own DSN are in that database only; all others are in the global one. Jobs reach the
//! tenants' own databases through [`visits::visit_database`], which limits each visit to a minute. `signals` wakes the jobs
//! that send what a commit has queued. `database_tenants` lets a job ask each database once for all its tenants.
//!
//! Higher folders add their own methods to [`UserStores`]. [`UserStores::new`] is in `delivery/commit_duties.rs`, beside
//! the duties that it gives to every commit.
//!
//! It may use only `error`. Must never fall back from one database to the other, and never put a DSN or a part of it into a
//! response.

pub(crate) mod database_tenants;
mod signals;
pub(crate) mod visits;

use std::sync::Arc;

use hellojohn_cluster::{ControlPlane, Sealing};
use hellojohn_control::databases::TenantMove;
use hellojohn_control::documents::Tenant;
use hellojohn_control::{Sealed, Slug, TenantEntry, Timestamp, View};
use hellojohn_crypto::subject_key::SubjectHasher;
use hellojohn_domain::accounts::email::Email;
use hellojohn_domain::roles::held_roles::HeldRoles;
use hellojohn_domain::runtime::opaque_arc::OpaqueArc;
use hellojohn_store::pg::events::pending::EventSwitch;
use hellojohn_store::pg::tokens::status::{ClaimedSession, TokenStatus};
use hellojohn_store::{
    self as store, CommitDuties, Database, Dsn, Outage, Pools, RequestScope, TenantGeneration, UnitOfWork,
};
use hellojohn_tasks::TaskContext;
use tokio::sync::Semaphore;
use uuid::Uuid;

pub use self::signals::OutboxSignal;
pub(crate) use self::signals::OutboxSignals;
use self::signals::WebhookSignals;
use super::{Code, Error, Result};

/// Most long queries that a node runs in the background, so that logins keep their connections.
const BACKGROUND_QUERIES: usize = 2;

/// The user databases of all tenants. Cheap to clone.
#[derive(Debug, Clone)]
pub struct UserStores {
    plane: ControlPlane,
    pools: OpaqueArc<Arc<Pools>>,
    sealing: Sealing,
    pub(crate) duties: Arc<dyn CommitDuties>,
    pub(crate) outbox_signals: Arc<OutboxSignals>,
    webhook_signals: Arc<WebhookSignals>,
    /// Limits the long queries that run in the background.
    pub(crate) background_permits: Arc<Semaphore>,
}

/// The events of a transaction name the request that caused them.
pub(crate) fn event_switch() -> EventSwitch {
    EventSwitch { correlation_id: TaskContext::correlation_id() }
}

impl UserStores {
    /// Only [`Self::new`] calls this, so that every commit has the same duties. They ring `outbox_signals`.
    pub(crate) fn with_commit_duties(
        plane: ControlPlane,
        pools: Arc<Pools>,
        sealing: Sealing,
        duties: Arc<dyn CommitDuties>,
        outbox_signals: Arc<OutboxSignals>,
    ) -> Self {
        Self {
            plane,
            pools: OpaqueArc::new(pools),
            sealing,
            duties,
            outbox_signals,
            webhook_signals: Arc::default(),
            background_permits: Arc::new(Semaphore::new(BACKGROUND_QUERIES)),
        }
    }

    /// Names the tenants whose log collectors can cover all tenants.
    #[must_use]
    pub fn with_admin_tenants(self, admin_tenants: &[Slug]) -> Self {
        let signals = WebhookSignals { admin_tenants: admin_tenants.to_vec(), ..WebhookSignals::default() };
        Self { webhook_signals: Arc::new(signals), ..self }
    }

    pub(super) fn webhook_signals(&self) -> &WebhookSignals {
        &self.webhook_signals
    }

    /// The control plane.
    pub(super) fn plane(&self) -> &ControlPlane {
        &self.plane
    }

    /// The pools, for health and shutdown.
    pub fn pools(&self) -> &Arc<Pools> {
        &self.pools
    }

    /// The database that holds the tenant's users.
    ///
    /// # Errors
    /// `storage_unavailable` when no global database is configured or too many tenant databases are in use;
    /// `tenant_db_error` when the tenant's DSN does not open on this node.
    pub fn database(&self, tenant: &Tenant) -> Result<Database> {
        self.database_by(tenant, |dsn| self.pools.tenant(&tenant.slug, dsn))
    }

    fn database_by(
        &self,
        tenant: &Tenant,
        own: impl FnOnce(&Dsn) -> std::result::Result<Database, store::StoreError>,
    ) -> Result<Database> {
        match (self.own_dsn(tenant)?, RequestScope::checking_server()) {
            (Some(dsn), None) => Ok(own(&dsn)?),
            (None, None) => self.global_database(),
            (None, Some(server)) => Ok(server),
            (Some(_), Some(_)) => {
                RequestScope::leave_checking_server();
                Err(Error::storage_unavailable("only the global database has standby checks"))
            }
        }
    }

    /// Runs a token check, also while the global database has no primary. See [`Database::check_token`].
    pub(crate) fn check_token<T: PartialEq, F: Future<Output = Result<T>>>(
        &self,
        check: impl Fn() -> F,
    ) -> impl Future<Output = Result<T>> {
        self.check_presented_token(false, check)
    }

    /// As [`Self::check_token`]. A DPoP proof must be used up, so its check waits for the primary.
    pub(crate) fn check_presented_token<T: PartialEq, F: Future<Output = Result<T>>>(
        &self,
        has_proof: bool,
        check: impl Fn() -> F,
    ) -> impl Future<Output = Result<T>> {
        Database::check_token(self.pools.global().filter(|_| !has_proof), check, is_outage)
    }

    /// The response acknowledges a revocation that another request or a job may have committed.
    pub(crate) fn acknowledge_revocation(&self, tenant: &Slug) {
        let is_global =
            self.view().tenant(tenant).is_some_and(|entry| matches!(self.own_dsn(&entry.tenant), Ok(None)));
        if let Some(global) = self.pools.global().filter(|_| is_global) {
            RequestScope::acknowledge_state_of(global);
        }
    }

    pub(crate) fn global_database(&self) -> Result<Database> {
        self.pools.global().cloned().ok_or_else(|| {
            Error::storage_unavailable("STORAGE_DSN is not set").detail(
                "this node has no user database: set STORAGE_DSN, or give the tenant a database of its own",
            )
        })
    }

    /// Whether no database is configured for the tenant's users.
    pub(super) fn has_no_database(&self, tenant: &Tenant) -> bool {
        tenant.settings.user_store.is_none() && self.pools.global().is_none()
    }

    /// Begins the one transaction of a request on the tenant's users.
    ///
    /// # Errors
    /// As [`Self::database`], and `storage_unavailable` when the database does not answer or has users of another
    /// generation of the tenant.
    pub async fn begin(&self, tenant: &Tenant) -> Result<UnitOfWork> {
        let (database, events) =
            (self.checked_database(tenant).await?, tenant.settings.has_events().then(event_switch));
        let work = database.begin_with_events(&tenant.slug, Some(&self.generation(tenant)), events).await?;
        let mut work = work.with_duties(self.duties.clone());
        work.roles().follow_renames(tenant)?;
        work.roles().read_at(self.now())?;
        Ok(work)
    }

    /// As [`Self::begin`], for reads only. Each statement sees what was committed when it begins.
    pub async fn read(&self, tenant: &Tenant) -> Result<UnitOfWork> {
        let mut work =
            self.checked_database(tenant).await?.read_in(&tenant.slug, &self.generation(tenant)).await?;
        work.roles().follow_renames(tenant)?;
        work.roles().read_at(self.now())?;
        Ok(work)
    }

    /// Runs and commits one statement that is a whole change, and harmless to repeat.
    pub(crate) async fn write_once<T>(
        &self,
        tenant: &Tenant,
        write: impl AsyncFnOnce(&mut UnitOfWork) -> std::result::Result<T, store::StoreError>,
    ) -> Result<T> {
        let database = self.checked_database(tenant).await?;
        Ok(database.write_once_in(&tenant.slug, &self.generation(tenant), write).await?)
    }

    /// The status of an access token of the tenant.
    pub async fn token_status(
        &self,
        tenant: &Tenant,
        claimed: ClaimedSession,
    ) -> Result<Option<TokenStatus>> {
        Ok(self.checked_database(tenant).await?.token_status(claimed).await?)
    }

    /// As [`Self::token_status`]. The same statement reads the user's roles, if they are wanted.
    pub(crate) async fn token_status_and_roles(
        &self,
        tenant: &Tenant,
        claimed: ClaimedSession,
        with_roles: bool,
    ) -> Result<Option<(TokenStatus, Option<HeldRoles>)>> {
        let database = self.checked_database(tenant).await?;
        if !with_roles {
            return Ok(database.token_status(claimed).await?.map(|status| (status, None)));
        }
        let found = database.status_with_roles(claimed).await?;
        Ok(found.map(|found| (found.status, Some(found.roles.at(self.now())))))
    }

    /// The database with the tenant's users, for a single statement.
    pub(super) async fn checked_database(&self, tenant: &Tenant) -> Result<Database> {
        let database = self.database_for_request(tenant)?;
        match database.check_generation(&tenant.slug, &self.generation(tenant)).await {
            Err(error) if error.reason() == Some(Outage::TenantClosed) => {
                Box::pin(self.follow_move(tenant, error)).await
            }
            checked => Ok(checked.map(|()| database)?),
        }
    }

    /// The caller may have read the tenant before its move. A request that cannot run again waits here for the move.
    async fn follow_move(&self, tenant: &Tenant, mut error: store::StoreError) -> Result<Database> {
        let mut revision = tenant.revision;
        loop {
            let is_newer = self.tenant(&tenant.slug)?.tenant.revision > revision;
            if !is_newer && !RequestScope::wait_half_way().await {
                return Err(error.into());
            }
            let newest = Arc::clone(&self.tenant(&tenant.slug)?.tenant);
            let database = self.database_for_request(&newest)?;
            match database.check_generation(&tenant.slug, &self.generation(&newest)).await {
                Ok(()) if newest.created_at == tenant.created_at => return Ok(database),
                Ok(()) => return Err(error.into()),
                Err(next) => (error, revision) = (next, newest.revision),
            }
        }
    }

    /// The database for a request on the tenant's users.
    fn database_for_request(&self, tenant: &Tenant) -> Result<Database> {
        self.database_by(tenant, |dsn| self.pools.tenant_for_request(&tenant.slug, dsn))
    }

    /// Checks that `database` has no users of a deleted tenant with the same slug.
    pub async fn check_generation(&self, database: &Database, tenant: &Tenant) -> Result<()> {
        Ok(database.check_generation(&tenant.slug, &self.generation(tenant)).await?)
    }

    /// Whether this is the tenant's database. The owner of any other could have forged the tenant's rows in it.
    pub(crate) fn is_home(&self, database: &Database, tenant: &Tenant) -> bool {
        self.database(tenant).is_ok_and(|home| home.is_same_pool(database))
    }

    /// Whether the tenant's rows in this database are those that a move has yet to use or to delete.
    pub(super) fn is_copy_of_move(&self, database: &Database, tenant: &Tenant) -> bool {
        self.view().moves().get(&tenant.slug).is_some_and(TenantMove::is_running)
            && !self.is_home(database, tenant)
    }

    /// The generation of the tenant.
    pub fn generation(&self, tenant: &Tenant) -> TenantGeneration {
        let view = self.plane.view();
        let cluster = view.formation().map_or_default(|formation| formation.cluster_id);
        TenantGeneration { created_at: tenant.created_at, revision: tenant.revision, cluster }
    }

    pub(super) fn tenants_with_own_database(&self) -> Vec<Slug> {
        self.entries_with_own_database().iter().map(|entry| entry.tenant.slug.clone()).collect()
    }

    pub(crate) fn entries_with_own_database(&self) -> Vec<Arc<TenantEntry>> {
        let view = self.view();
        view.tenants().values().filter(|entry| entry.tenant.settings.user_store.is_some()).cloned().collect()
    }

    /// The tenant's own database, if it exists and has one.
    pub(super) fn own_database(&self, slug: &Slug) -> Result<Option<Database>> {
        let view = self.view();
        let entry = view.tenant(slug).filter(|entry| entry.tenant.settings.user_store.is_some());
        entry.map(|entry| self.database(&entry.tenant)).transpose()
    }

    /// The control plane as this node knows it.
    pub(super) fn view(&self) -> Arc<View> {
        self.plane.view()
    }

    /// The time.
    pub(super) fn now(&self) -> Timestamp {
        self.plane.now()
    }

    /// The keyed hashes of an email address. New rows get the first.
    pub(super) fn email_hashes(&self, slug: &Slug, email: &Email) -> Vec<Vec<u8>> {
        self.sealing.email_hashes(&self.view(), slug, email)
    }

    /// The hashers of every master key that the cluster has had.
    pub(super) fn lasting_hashers(&self) -> Vec<SubjectHasher> {
        self.sealing.lasting_hashers(&self.view())
    }

    /// The first of [`Self::lasting_hashers`], which makes new hashes.
    pub(super) fn primary_hasher(&self) -> Result<SubjectHasher> {
        self.sealing.primary_hasher().ok_or_else(|| Error::internal("HMAC has refused a derived key"))
    }

    /// A random UUID.
    pub(super) fn random_id(&self) -> Uuid {
        self.sealing.new_id()
    }

    pub(crate) fn tenant(&self, slug: &Slug) -> Result<Arc<TenantEntry>> {
        self.plane.view().tenant(slug).cloned().ok_or_else(|| Code::TenantNotFound.into())
    }

    pub(crate) fn own_dsn(&self, tenant: &Tenant) -> Result<Option<Dsn>> {
        let own = tenant.settings.user_store.as_ref().and_then(|store| store.dsn.as_ref());
        own.map(|own| self.open_dsn(&tenant.slug, own)).transpose()
    }

    pub(crate) fn open_dsn(&self, slug: &Slug, own: &Sealed) -> Result<Dsn> {
        let unusable =
            || Error::new(Code::TenantDbError).detail("the DSN of the tenant's user database is unusable");
        let text = self.sealing.open_dsn(slug, own).map_err(|error| unusable().context(error))?;
        let text = std::str::from_utf8(text.expose()).map_err(|_| unusable().context("not UTF-8"))?;
        Dsn::parse(text).map_err(|error| unusable().context(error))
    }
}

fn is_outage<T>(result: &Result<T>) -> bool {
    result.as_ref().is_err_and(|error| error.code() == Code::StorageUnavailable)
}

/// Whether the running token check may note a last use. A single server takes no writes.
pub(crate) fn may_note_use() -> bool {
    RequestScope::checking_server().is_none()
}

/// Whether a job may delete rows that this view has no use for. Those of an unknown tenant need a record of its deletion.
pub(crate) async fn may_delete_rows(view: &View, database: &Database, tenant: &str) -> Result<bool> {
    let is_known = Slug::parse(tenant).is_ok_and(|slug| view.tenant(&slug).is_some());
    Ok(is_known || database.is_recorded_as_deleted(tenant).await?)
}

/// The error for somebody who wants to log in.
impl From<&store::StoreError> for Error {
    fn from(error: &store::StoreError) -> Self {
        match error {
            store::StoreError::Unavailable { reason, context } if reason.is_of_other_cluster() => {
                Error::storage_unavailable(format_args!("{error}: {context:?}"))
                    .detail("the user database belongs to another cluster than this node")
            }
            store::StoreError::Unavailable { context, .. } | store::StoreError::Conflict(context) => {
                Error::storage_unavailable(format_args!("{error}: {context:?}"))
            }
            store::StoreError::EmailTaken => Code::EmailTaken.into(),
            store::StoreError::Internal(context) => Error::internal(format_args!("{error}: {context:?}")),
        }
    }
}

impl From<store::StoreError> for Error {
    fn from(error: store::StoreError) -> Self {
        Self::from(&error)
    }
}

/// A failed batch has one error for all its callers.
impl From<Arc<store::StoreError>> for Error {
    fn from(error: Arc<store::StoreError>) -> Self {
        Self::from(&*error)
    }
}

pub(crate) fn missing() -> Error {
    Error::new(Code::TenantDbMissing)
        .detail("the tenant uses the global database; set settings.userStore.dsn to give it one of its own")
}

/// Converts an error of a tenant's own database for an administrator. The text of a store error is public; its
/// context is for the log.
pub(crate) fn failed(error: &store::StoreError) -> Error {
    let public = Error::new(Code::TenantDbError).detail(error.to_string());
    match error.context() {
        Some(context) => public.context(format_args!("{context:?}")),
        None => public,
    }
}
