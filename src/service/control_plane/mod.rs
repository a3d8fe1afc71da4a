//! Writes to the control plane: tenants, clients, groups, sources and scopes, with the list of changes and their revert.
//! `keys/` and `cluster/` have services of their own.
//!
//! A write has these steps:
//! 1. The route's guard checks the caller's rights (401, 403), and then that this node is the leader (409, 307, 503). Only
//!    this check creates a `WriteContext`, which every writing service requires.
//! 2. The service checks the caller's tenant and the document (`checks/`), encrypts its secrets, and proposes a command
//!    (`writer`). All random values are chosen here. The state machine makes the final decision on every document.
//! 3. Commands that arrive while an entry is being replicated share the next entry. An entry is committed when a majority
//!    has it on disk.
//! 4. Every node applies the entry to the state machine and publishes a new immutable view. The leader responds with
//!    `ETag` and `X-Applied-Index`.
//! 5. `raft/src/projection` writes the changed YAML files. A job copies the record of the write to `audit_events`.
//!
//! A refused command is a normal result that changes nothing. An error while applying an entry stops the node, because its
//! state would differ from that of its peers. If the leader fails during a write, the response can be 503 `outcome_unknown`.
//!
//! A tenant can have thousands of sources. They are in a `SourceMap`, whose versions share their entries. A request finds a source
//! by its name or by a `SourceKey`, such as a domain. A write checks, compares and returns `Tenant::narrowed`, which lacks the
//! sources of organizations that the write does not touch. Snapshots hold all sources inside the tenant.
//!
//! `hellojohn apply` follows these steps too. `files/` turns files into ordinary commands, and tries them on a copy of the state.
//! `Command::ApplyTenant` then runs all of them or none, if the tenant has not changed since.
//!
//! May use `user_store` and `access` for its checks, and `upkeep` for the sessions, tokens and roles that a write ends.
//! Must never propose a command except through [`ControlPlaneWriter`].

mod changes;
mod checks;
mod clients;
mod cluster;
mod drafted_change;
mod files;
mod gate;
mod groups;
mod keys;
pub(super) mod new_documents;
mod revert;
mod scopes;
mod sources;
pub mod tenant_presets;
mod tenants;
mod wildcards;
mod writer;

use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use hellojohn_cluster::{ControlPlane, Sealing};
use hellojohn_config::value::url::BaseUrl;
use hellojohn_control::documents::ClientDefaults;
use hellojohn_control::{Slug, TenantEntry};
use hellojohn_crypto::hash_pool::HashPool;
use hellojohn_domain::runtime::opaque_arc::OpaqueArc;
use tokio::time::Instant;

pub use self::clients::StoredClient;
pub use self::cluster::{ClusterFormat, ClusterService, ClusterServiceParts, MemberChange, SavedArchive};
pub use self::drafted_change::{DraftedChange, DraftedEffect};
pub use self::keys::{FinishedRotation, KeyService, KeyServiceParts};
pub use self::writer::ControlPlaneWriter;
use self::writer::origin;
pub(crate) use self::writer::unexpected;
use crate::Result;
use crate::access::AccessPolicy;
use crate::upkeep::UpkeepService;
use crate::user_store::UserStores;

/// Most attempts of a tenant's admin to write a document that others change between the check and the write.
const CHECKED_ATTEMPTS: usize = 5;

/// What a [`ControlPlaneService`] is built from.
#[derive(Debug, Clone)]
pub struct ControlPlaneParts {
    /// The control plane, for reads.
    pub plane: ControlPlane,
    /// Proposes commands.
    pub writer: ControlPlaneWriter,
    /// Makes the signing keys of tenants.
    pub keys: KeyService,
    /// Ends the sessions, tokens and roles that a write takes away.
    pub upkeep: UpkeepService,
    /// The master keys.
    pub sealing: Sealing,
    /// The user databases.
    pub stores: UserStores,
    /// Decides about access.
    pub access: AccessPolicy,
    /// Hashes short client secrets.
    pub hashes: Arc<HashPool>,
    /// `CLIENT_DEFAULTS`.
    pub client_defaults: Option<ClientDefaults>,
    /// `ADMIN_TENANTS`: their users may administer, so they have no database of their own.
    pub admin_tenants: Arc<[Slug]>,
    /// `SERVER_PUBLIC_URL`, from which the defaults of passkeys and SAML follow.
    pub public_url: BaseUrl,
}

/// Administration of tenants and their documents. Cheap to clone.
#[derive(Debug, Clone)]
pub struct ControlPlaneService {
    parts: OpaqueArc<ControlPlaneParts>,
    /// Until when a new tenant waits for the format of a new cluster.
    settled_by: Arc<OnceLock<Instant>>,
}

impl Deref for ControlPlaneService {
    type Target = ControlPlaneParts;

    fn deref(&self) -> &ControlPlaneParts {
        &self.parts
    }
}

impl ControlPlaneService {
    /// Builds the service.
    pub fn new(parts: ControlPlaneParts) -> Self {
        Self { parts: OpaqueArc::new(parts), settled_by: Arc::default() }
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
        self.stores.tenant(slug)
    }
}
