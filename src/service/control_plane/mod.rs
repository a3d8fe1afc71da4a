//! Use cases of the control plane: administration of tenants, clients, scopes, keys and cluster members.
//!
//! Checks what needs more than the document itself, makes keys and secrets before a proposal, and maps refusals to
//! errors. The replicated state machine makes the final decision on every document.

mod changes;
mod checks;
mod clients;
mod cluster;
mod drafted_change;
mod files;
mod gate;
pub(crate) mod groups;
mod keys;
pub(super) mod new_documents;
mod picture_cleanup;
mod revert;
mod scopes;
mod sources;
pub mod tenant_presets;
mod tenants;
mod wildcards;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

pub use clients::StoredClient;
pub use cluster::archive::SavedArchive;
pub use cluster::format::ClusterFormat;
pub use cluster::members::MemberChange;
pub use drafted_change::DraftedChange;
use hellojohn_cluster::{AppliedWrite, ControlPlane, ProposeError, Sealing, WriteOrigin};
use hellojohn_config::value::url::BaseUrl;
use hellojohn_control::documents::ClientDefaults;
use hellojohn_control::{Command, Idempotency, Outcome, Sealed, Slug, TenantEntry};
use hellojohn_crypto::hash_pool::HashPool;
use hellojohn_domain::runtime::opaque_arc::OpaqueArc;
use hellojohn_store::Pools;
use hellojohn_tasks::TaskContext;
pub use keys::FinishedRotation;
use tokio::sync::Semaphore;
use tokio::time::Instant;

use self::keys::spare::SpareKeys;
use crate::access::AccessPolicy;
use crate::databases::LastBackup;
use crate::request::write_context::WriteCondition;
use crate::tokens::TokenLifetimes;
use crate::upkeep::access_cleanup::CleanedTenants;
use crate::{Code, Error, Result, WriteContext};

/// The configuration of the use cases.
#[derive(Debug, Clone)]
pub struct ControlPlaneSettings {
    /// `KEY_ROTATION_GRACE_SECONDS`, unless the request says otherwise.
    pub grace_seconds: Option<u32>,
    /// How long tokens live, and so the keys that verify them.
    pub lifetimes: TokenLifetimes,
    /// `CLIENT_DEFAULTS`.
    pub client_defaults: Option<ClientDefaults>,
    /// `Retry-After` of refused writes.
    pub retry_after: Duration,
    /// `ADMIN_TENANTS`: their users may administer, so they have no database of their own.
    pub admin_tenants: Arc<[Slug]>,
    /// `SERVER_PUBLIC_URL`, from which the defaults of passkeys and SAML follow.
    pub public_url: BaseUrl,
    /// How long security events are kept in the databases (`AUDIT_RETENTION`); `None` keeps them forever.
    pub event_retention: Option<Duration>,
}

/// The use cases of the control plane. Cheap to clone.
#[derive(Debug, Clone)]
pub struct ControlPlaneService {
    plane: ControlPlane,
    sealing: Sealing,
    defaults: ControlPlaneSettings,
    access: AccessPolicy,
    /// Hashes short client secrets.
    hashes: Arc<HashPool>,
    pools: OpaqueArc<Arc<Pools>>,
    /// One rotation at a time. A rotation waits until all nodes have its key, and a second one would be refused.
    rotations: Arc<Semaphore>,
    /// One key is made at a time, because it takes a whole core.
    minting: Arc<Semaphore>,
    spare_keys: SpareKeys,
    cleaned: CleanedTenants,
    /// The revision of each tenant at which this node has emptied its deleted groups.
    groups_emptied_at: Arc<Mutex<BTreeMap<Slug, u64>>>,
    /// Until when a new tenant waits for the format of a new cluster.
    settled_by: Arc<OnceLock<Instant>>,
    // Permits for reads that wait for an index.
    waiting: Arc<Semaphore>,
    /// One archive is made or sent at a time.
    archives: Arc<Semaphore>,
    last_backup: Arc<Mutex<Option<LastBackup>>>,
}

/// Most attempts of a tenant's admin to write a document that others change between the check and the write.
const CHECKED_ATTEMPTS: usize = 5;

/// Most reads that wait for an index at a time. Anybody can ask a public read to wait, so waiting reads must not use up
/// all connections.
pub const MAX_WAITING_READS: usize = 128;

impl ControlPlaneService {
    /// The use cases on `plane`.
    pub fn new(
        plane: ControlPlane,
        sealing: Sealing,
        defaults: ControlPlaneSettings,
        access: AccessPolicy,
        hashes: Arc<HashPool>,
        pools: Arc<Pools>,
    ) -> Self {
        Self {
            plane,
            sealing,
            defaults,
            access,
            hashes,
            pools: OpaqueArc::new(pools),
            rotations: Arc::new(Semaphore::new(1)),
            minting: Arc::new(Semaphore::new(1)),
            spare_keys: SpareKeys::default(),
            cleaned: CleanedTenants::default(),
            groups_emptied_at: Arc::default(),
            settled_by: Arc::default(),
            waiting: Arc::new(Semaphore::new(MAX_WAITING_READS)),
            archives: Arc::new(Semaphore::new(1)),
            last_backup: Arc::default(),
        }
    }

    /// The control plane, for reads.
    pub fn plane(&self) -> &ControlPlane {
        &self.plane
    }

    /// The tenant of that slug in the newest view.
    ///
    /// # Errors
    /// `tenant_not_found`.
    pub fn tenant(&self, slug: &Slug) -> Result<Arc<TenantEntry>> {
        self.plane.view().tenant(slug).cloned().ok_or_else(|| Error::new(Code::TenantNotFound))
    }

    /// Waits until this node has applied `index`, at most `within`. Returns whether it has. Does not wait when too many
    /// reads wait already.
    pub async fn wait_applied(&self, index: u64, within: Duration) -> bool {
        if self.plane.view().applied_index() >= index {
            return true;
        }
        let Ok(_place) = self.waiting.try_acquire() else { return false };
        self.plane.node().wait_applied(index, within).await
    }

    /// Waits until this node may answer a read that sees every acknowledged write, at most `within`.
    ///
    /// # Errors
    /// `no_leader`; `busy` where too many wait already.
    pub async fn linearize(&self, within: Duration) -> Result<()> {
        let Ok(_place) = self.waiting.try_acquire() else { return Err(Error::new(Code::Busy)) };
        self.plane.node().wait_linearizable(within).await.map_err(|error| self.refused(error))
    }

    /// Whether the request was done before. Then the current state is no reason to refuse it.
    fn was_done(&self, context: &WriteContext) -> bool {
        let actor = context.principal.actor();
        asked(context).is_some_and(|asked| self.plane.view().was_done(&actor, &asked, self.plane.now()))
    }

    /// Proposes a command, with the request's idempotency key if it has one.
    async fn write(
        &self,
        context: &WriteContext,
        command: Command,
    ) -> std::result::Result<AppliedWrite, ProposeError> {
        self.write_with(context, None, command).await
    }

    /// As [`Self::write`], with the sealed secret that the answer will show.
    async fn write_with(
        &self,
        context: &WriteContext,
        secret: Option<Sealed>,
        command: Command,
    ) -> std::result::Result<AppliedWrite, ProposeError> {
        let idempotency = asked(context).map(|asked| Idempotency { secret, ..asked });
        let written = self.propose(&WriteOrigin { idempotency, ..origin(context) }, command).await?;
        if let Some(asked) = context.idempotency.as_ref().filter(|_| written.replayed) {
            asked.mark_replayed();
        }
        Ok(written)
    }

    async fn propose(
        &self,
        origin: &WriteOrigin,
        command: Command,
    ) -> std::result::Result<AppliedWrite, ProposeError> {
        self.plane.propose(origin, command).await
    }

    fn refused(&self, error: ProposeError) -> Error {
        crate::error::refusals::from_propose_error(error, self.defaults.retry_after)
    }
}

/// The idempotency key of the request.
fn asked(context: &WriteContext) -> Option<Idempotency> {
    context.idempotency.as_ref().map(|asked| Idempotency {
        key: asked.key.clone(),
        method: asked.method.clone(),
        path: asked.path.clone(),
        body_hash: asked.body_hash.clone(),
        secret: None,
    })
}

/// Actor and request id for the command.
fn origin(context: &WriteContext) -> WriteOrigin {
    WriteOrigin {
        correlation_id: TaskContext::correlation_id_other_than(&context.request_id),
        actor: context.principal.actor(),
        request_id: context.request_id.clone(),
        ip: Some(context.client_ip),
        precondition: match context.precondition {
            WriteCondition::None | WriteCondition::Any => None,
            WriteCondition::Revision(revision) => {
                Some(hellojohn_control::Precondition::Revision(vec![revision]))
            }
            WriteCondition::Absent => Some(hellojohn_control::Precondition::Absent),
        },
        idempotency: None,
    }
}

/// The state machine returned the outcome of another command, which is a bug.
pub(crate) fn unexpected(outcome: &Outcome) -> Error {
    Error::internal(format!("unexpected outcome of a command: {outcome:?}"))
}
