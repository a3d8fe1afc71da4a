//! Checks a write that gives a tenant another database: it must work, and the tenant's users must be in it.

use std::time::Duration;

use hellojohn_api::operations::tenants::TenantInput;
use hellojohn_control::Slug;
use hellojohn_control::documents::Patch;
use hellojohn_store::maintenance::MaintenanceConnection;
use hellojohn_store::{Database, Dsn, StoreError, migrate};
use tokio::time::timeout;
use uuid::Uuid;

use crate::user_store::{UserStores, failed};
use crate::{Error, Result};

/// How long a database may take to say whether it has users.
const PATIENCE: Duration = Duration::from_secs(5);

impl UserStores {
    /// The database that `wanted` gives the tenant, unless it has it already. `Some(None)` is the global one. An unusable
    /// DSN is refused with the other fields.
    pub fn new_database(&self, slug: &Slug, wanted: &TenantInput) -> Option<Option<Dsn>> {
        let dsn = match &wanted.settings {
            Patch::Keep => return None,
            Patch::Clear => None,
            Patch::Set(settings) => match &settings.user_store {
                Patch::Keep => return None,
                Patch::Clear => None,
                Patch::Set(store) if matches!(store.dsn, Patch::Clear) => None,
                Patch::Set(store) => Some(Dsn::parse(store.dsn.as_set()?.expose()).ok()?),
            },
        };
        let now = self.view().tenant(slug).and_then(|entry| self.own_dsn(&entry.tenant).ok().flatten());
        (now != dsn).then_some(dsn)
    }

    /// # Errors
    /// `tenant_db_error` with the cause; `validation_failed` if the users would stay behind.
    pub async fn check_database_change(&self, slug: &Slug, wanted: &TenantInput) -> Result<()> {
        let Some(new) = self.new_database(slug, wanted) else { return Ok(()) };
        if let Some(dsn) = &new {
            Box::pin(migrate::test_connection(dsn)).await.map_err(|error| {
                let remedy = "correct settings.userStore.dsn, or set it all the same with `?force=1`";
                failed(&error).detail(format!("{error}; {remedy}"))
            })?;
        }
        let Some(old) = self.view().tenant(slug).and_then(|entry| self.database(&entry.tenant).ok()) else {
            return Ok(());
        };
        let (has_users, identity) = match new.as_ref().or(self.pools().global().map(Database::dsn)) {
            Some(dsn) => look_into(dsn, slug).await.unwrap_or_default(),
            None => (false, None),
        };
        let is_left = !has_users
            && match look_into(old.dsn(), slug).await {
                Some((had_users, _)) => had_users,
                // Its password may have changed. Then the identity shows that it is the same database.
                None => old.expected_identity().is_some_and(|recorded| Some(recorded) != identity),
            };
        if is_left {
            let why = format!(
                "this database has no user of the tenant, so its users could not log in; take them along with \
                 `hellojohn tenants move {slug}`, or leave them behind with `hellojohn tenants put --force` or `?force=1`"
            );
            return Err(Error::invalid_field("settings.userStore.dsn", "strands_users", why));
        }
        Ok(())
    }
}

/// Whether the database has users of the tenant, and its identity. `None` if it does not answer.
async fn look_into(dsn: &Dsn, slug: &Slug) -> Option<(bool, Option<Uuid>)> {
    let look = async {
        let mut connection = MaintenanceConnection::open(dsn).await?;
        Ok::<_, StoreError>((connection.has_users(slug).await?, connection.identity().await?))
    };
    timeout(PATIENCE, look).await.ok()?.ok()
}
