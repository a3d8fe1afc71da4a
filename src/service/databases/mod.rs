//! What administrators do with whole user databases: move or restore a tenant, accept a replaced database, and see the last
//! backup. `administration` tests and migrates a tenant's own database.
//!
//! A move of a tenant has these steps:
//! 1. `Command::MoveTenant` records the move in the control plane. The leader's job in `move_job` does the work.
//! 2. `TenantFence` adds triggers to the source. They note the key of each row that the tenant writes.
//! 3. `TenantCopy` streams the rows into one transaction of the target, and compares checksums. It then copies the noted rows in rounds.
//! 4. The fence makes the source refuse the tenant's writes. So a node with an old view cannot write there. Requests wait in the
//!    queue of a failover.
//! 5. The target commits after the last round. One command switches the tenant's DSN. The job then deletes the source's rows.
//!
//! Each attempt has a higher number, so a former leader cannot disturb a later one. `hellojohn restore --tenant` uses the same
//! copy, from a scratch database. Both types are in `src/store/maintenance/`. Add every new table to `tables.rs` there, because
//! backups and moves go by its lists.
//!
//! `health::lost_time` reports a database that has gone back in time.
//!
//! May use `user_store` and `control_plane`. Must never put a DSN or a part of it into a response.

mod administration;
mod identities;
mod last_backup;
mod move_job;
mod moves;
mod replaced_secrets;
mod restore_tenant;

use std::ops::Deref;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use hellojohn_cluster::{ControlPlane, Sealing};
use hellojohn_control::Slug;
use hellojohn_domain::runtime::opaque_arc::OpaqueArc;

pub use self::last_backup::LastBackup;
use crate::control_plane::{ControlPlaneService, ControlPlaneWriter};
use crate::user_store::UserStores;

/// What a [`DatabaseService`] is built from.
#[derive(Debug)]
pub struct DatabaseServiceParts {
    /// The control plane, for reads.
    pub plane: ControlPlane,
    /// Proposes commands.
    pub writer: ControlPlaneWriter,
    /// Checks a tenant's document, and lists its changes.
    pub control_plane: ControlPlaneService,
    /// The master keys.
    pub sealing: Sealing,
    /// The user databases.
    pub stores: UserStores,
    /// `ADMIN_TENANTS`, whose log collectors can cover all tenants.
    pub admin_tenants: Arc<[Slug]>,
    /// How long security events are kept in the databases (`AUDIT_RETENTION`); `None` keeps them forever.
    pub event_retention: Option<Duration>,
}

/// Moves, restores and identities of user databases. Cheap to clone.
#[derive(Debug, Clone)]
pub struct DatabaseService {
    parts: OpaqueArc<DatabaseServiceParts>,
    last_backup: Arc<Mutex<Option<LastBackup>>>,
}

impl Deref for DatabaseService {
    type Target = DatabaseServiceParts;

    fn deref(&self) -> &DatabaseServiceParts {
        &self.parts
    }
}

impl DatabaseService {
    /// Builds the service.
    pub fn new(parts: DatabaseServiceParts) -> Self {
        Self { parts: OpaqueArc::new(parts), last_backup: Arc::default() }
    }
}
