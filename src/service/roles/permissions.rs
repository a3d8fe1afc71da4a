//! Administer the permissions of roles. Tokens that are issued afterwards have them.

use hellojohn_control::{Slug, Timestamp};
use hellojohn_domain::events::{EventType, NewEvent};
use hellojohn_domain::roles::role::{Permission, Role};
use hellojohn_store::UnitOfWork;
use serde_json::json;

use super::name_changes::check_count;
use super::{NameChanges, RoleService, check_known_to_all};
use crate::audit::{AdminAction, AdminEvent, Administrator};
use crate::{Code, Error, Result};

/// Most permissions of a role.
const MAX_PERMISSIONS: usize = 256;
const RESERVED: &str = "names that begin with sys: are reserved";

impl RoleService {
    /// The permissions of a role, ordered by name. An unknown role has none.
    ///
    /// # Errors
    /// `tenant_not_found`, `storage_unavailable`.
    pub async fn permissions_of_role(
        &self,
        by: &Administrator,
        tenant: &Slug,
        role: &Role,
    ) -> Result<Vec<Permission>> {
        let entry = self.entry(by, tenant)?;
        let mut work = self.0.stores.read(&entry.tenant).await?;
        let permissions = work.roles().of_role(role).await?;
        work.commit().await?;
        Ok(permissions)
    }

    /// Adds and removes permissions of a role. Returns its permissions.
    ///
    /// # Errors
    /// `tenant_not_found`; `validation_failed` for a permission in both lists, a reserved one, a reserved role, or too many
    /// permissions; `upgrade_pending`; `storage_unavailable`.
    pub async fn change_permissions(
        &self,
        by: &Administrator,
        tenant: &Slug,
        role: &Role,
        change: &NameChanges<Permission>,
    ) -> Result<Vec<Permission>> {
        let event = AdminEvent::of_tenant(by, AdminAction::ChangePermissions, tenant).to(role.as_str());
        self.0
            .stores
            .audit_refusal(&event, self.try_change_permissions(&event, tenant, role, change).await)
            .await
    }

    async fn try_change_permissions(
        &self,
        event: &AdminEvent<'_>,
        tenant: &Slug,
        role: &Role,
        change: &NameChanges<Permission>,
    ) -> Result<Vec<Permission>> {
        let entry = self.entry(event.by, tenant)?;
        check_permissions(role, change)?;
        check_known_to_all(&self.0.plane.view(), std::slice::from_ref(role))?;
        let mut work = self.0.stores.begin(&entry.tenant).await?;
        let permissions = write_permissions(&mut work, role, change, self.0.clock.now()).await?;
        self.0.stores.commit_with_audit(work, &[*event]).await?;
        Ok(permissions)
    }
}

/// # Errors
/// `invalid_parameter` for a reserved role; `validation_failed`.
pub(crate) fn check_permissions(role: &Role, change: &NameChanges<Permission>) -> Result<()> {
    if role.is_system() {
        return Err(Error::bad_input(Code::InvalidParameter, "a reserved role has no permissions"));
    }
    change.check(MAX_PERMISSIONS, RESERVED, Permission::is_system)
}

/// Writes a checked change with its event. Returns the role's permissions.
pub(crate) async fn write_permissions(
    work: &mut UnitOfWork,
    role: &Role,
    change: &NameChanges<Permission>,
    now: Timestamp,
) -> Result<Vec<Permission>> {
    let permissions = work.roles().change_role(role, &change.add, &change.remove, now).await?;
    check_count(permissions.len(), MAX_PERMISSIONS, "permissions")?;
    work.report(|tenant| {
        NewEvent::new(tenant, EventType::RoleChanged, None, json!({"role": role, "permissions": permissions}))
    });
    Ok(permissions)
}
