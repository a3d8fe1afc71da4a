//! What administrators do with a tenant's own database: test the connection, and migrate it.

use hellojohn_control::Slug;
use hellojohn_store::migrate::{self, MigrationError, TestedConnection};

use crate::audit::{AdminAction, AdminEvent, Administrator};
use crate::user_store::{UserStores, failed, missing};
use crate::{Code, Error, Result};

impl UserStores {
    /// Connects to the tenant's own database and reads its version and schema.
    ///
    /// # Errors
    /// `tenant_not_found`, `tenant_db_missing`, `tenant_db_error`.
    pub async fn test_connection(&self, by: &Administrator, slug: &Slug) -> Result<TestedConnection> {
        let event = AdminEvent::of_tenant(by, AdminAction::TestUserStore, slug);
        self.audit_outcome(&event, self.tested(slug).await).await
    }

    async fn tested(&self, slug: &Slug) -> Result<TestedConnection> {
        let entry = self.tenant(slug)?;
        let dsn = self.own_dsn(&entry.tenant)?.ok_or_else(missing)?;
        migrate::test_connection(&dsn).await.map_err(|error| failed(&error))
    }

    /// Runs the missing migrations of the tenant's own database and returns their number.
    ///
    /// # Errors
    /// `tenant_not_found`, `tenant_db_missing`, `tenant_db_error`.
    pub async fn migrate(&self, by: &Administrator, slug: &Slug) -> Result<usize> {
        let event = AdminEvent::of_tenant(by, AdminAction::MigrateUserStore, slug);
        self.audit_outcome(&event, self.migrated(slug).await).await
    }

    async fn migrated(&self, slug: &Slug) -> Result<usize> {
        let entry = self.tenant(slug)?;
        let dsn = self.own_dsn(&entry.tenant)?.ok_or_else(missing)?;
        let database = self.pools().tenant(slug, &dsn).map_err(|error| failed(&error))?;
        database.migrate().await.map_err(|error| match error {
            // The text consists of a version number or an encoding, and a remedy.
            MigrationError::Unknown(_) | MigrationError::Altered(_) | MigrationError::Unsuitable(_) => {
                Error::new(Code::TenantDbError).detail(error.to_string())
            }
            MigrationError::Failed(error) => failed(&error),
        })
    }
}
