//! Administer the roles of users. Tokens that are issued afterwards have them. The roles of administrators
//! end at once, because each administrative request checks them in the database.

use hellojohn_api::operations::rbac::RolesAnswer;
use hellojohn_control::documents::TenantRole;
use hellojohn_control::format::{APPLICATIONS_FORMAT, FIRST_FORMAT, IMPERSONATION_FORMAT, PRODUCTS_FORMAT};
use hellojohn_control::{Reject, Slug, TenantEntry, View};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::roles::role::Role;

use super::name_changes::check_count;
use super::{AdditionTerms, NameChanges, RoleService};
use crate::accounts::expiry::{check_added_roles_expire, check_expiry, check_roles_do_not_outlast};
use crate::accounts::lookup::{find_user, lock_user};
use crate::audit::{AdminAction, AdminEvent, Administrator};
use crate::{AdminTask, Code, Error, Result};

/// Most roles that an administrator can give a user. Groups do not count.
pub(crate) const MAX_ROLES: usize = 64;
const RESERVED_ROLES: &str = "names that begin with sys: are reserved: sys:admin is for the tenants of ADMIN_TENANTS; \
    sys:tenant-admin, sys:tenant-users, sys:tenant-support, sys:tenant-auditor and sys:tenant-impersonator are for all others";

impl RoleService {
    /// The roles of an account, ordered by name.
    ///
    /// # Errors
    /// `tenant_not_found`, `user_not_found`, `storage_unavailable`.
    pub async fn roles_of_user(&self, by: &Administrator, tenant: &Slug, id: UserId) -> Result<RolesAnswer> {
        let entry = self.entry(by, tenant)?;
        let mut work = self.0.stores.read(&entry.tenant).await?;
        find_user(&mut work, id).await?;
        let roles = work.roles().of_user(id).await?;
        let expires_at = work.roles().held(id).await?.expiries(&entry.tenant);
        work.commit().await?;
        Ok(RolesAnswer { roles: without_deleted_groups(&entry, roles), expires_at })
    }

    /// Adds and removes roles of an account. Returns its roles.
    ///
    /// # Errors
    /// `tenant_not_found`, `user_not_found`; `validation_failed` for a role in both lists, a reserved role, or too many roles;
    /// `forbidden` if `sys:tenant-users` gives a `sys:` role; `upgrade_pending`; `storage_unavailable`.
    pub async fn change_roles(
        &self,
        by: &Administrator,
        tenant: &Slug,
        id: UserId,
        change: &NameChanges<Role>,
        terms: AdditionTerms,
    ) -> Result<RolesAnswer> {
        let object = id.to_string();
        let event = AdminEvent::of_tenant(by, AdminAction::ChangeRoles, tenant).to(&object);
        self.0
            .stores
            .audit_refusal(&event, self.try_change_roles(&event, tenant, id, change, terms).await)
            .await
    }

    async fn try_change_roles(
        &self,
        event: &AdminEvent<'_>,
        tenant: &Slug,
        id: UserId,
        change: &NameChanges<Role>,
        terms: AdditionTerms,
    ) -> Result<RolesAnswer> {
        let entry = self.entry(event.by, tenant)?;
        let AdditionTerms { by_email, until, .. } = terms;
        change.check(MAX_ROLES, RESERVED_ROLES, |role| role.is_system() && !self.may_have(&entry, role))?;
        if change.add.iter().any(Role::is_system) {
            event.by.rights.check_task(AdminTask::Manage)?;
        }
        check_known_to_all(&self.0.plane.view(), &change.add)?;
        check_expiry(&self.0.plane.view(), "until", until, self.0.clock.now())?;
        if let Some(index) =
            change.add.iter().position(|role| entry.tenant.deleted_groups.contains(role.as_str()))
        {
            let why = "is the name of a deleted group; create the group again first";
            return Err(Error::invalid_field(format!("add[{index}]"), "deleted_group", why));
        }
        let mut work = self.0.stores.begin(&entry.tenant).await?;
        let user = lock_user(&mut work, event.by, id).await?;
        if by_email && !change.add.is_empty() {
            self.0.accounts.check_owns_email(&mut work, &user, "add").await?;
        }
        let (now, before) = (self.0.clock.now(), work.roles().held(id).await?);
        let added = terms.roles_to_store(&mut work, &entry.tenant, id, &change.add).await?;
        let roles = work
            .roles()
            .change_user_until(id, &added, &change.remove, until, now)
            .await?
            .ok_or(Code::UserNotFound)?;
        if until.is_some() {
            check_added_roles_expire(&mut work, &entry.tenant, &user, &change.add).await?;
        }
        check_roles_do_not_outlast(&mut work, event.by, &user, before).await?;
        let roles = without_deleted_groups(&entry, roles);
        let counts = |role: &Role| !entry.tenant.settings.groups.contains_key(role.as_str());
        // Sources can map more roles, and that must not keep an administrator from removing one.
        if change.add.iter().any(counts) {
            check_count(roles.iter().filter(|role| counts(role)).count(), MAX_ROLES, "roles")?;
        }
        if roles.iter().any(Role::is_system) {
            work.users().note_known_owner(id).await?;
        }
        let expires_at = work.roles().held(id).await?.expiries(&entry.tenant);
        self.0.stores.commit_with_audit(work, &[*event]).await?;
        Ok(RolesAnswer { roles, expires_at })
    }

    /// Whether users of the tenant may have a reserved role.
    fn may_have(&self, entry: &TenantEntry, role: &Role) -> bool {
        match role.in_tenant() {
            // Whoever manages the users of such a tenant could become `sys:admin`.
            Some(_) => !self.0.tokens.is_admin_tenant(entry),
            None => role.as_str() == Role::ADMIN && self.0.tokens.has_administrators(entry),
        }
    }
}

/// # Errors
/// `upgrade_pending` for a role that an older node could not read, or would not honour.
pub(crate) fn check_known_to_all(view: &View, roles: &[Role]) -> Result<()> {
    let (needed, format) = (roles.iter().map(format_of_role).max().unwrap_or(FIRST_FORMAT), view.format());
    if format >= needed {
        return Ok(());
    }
    Err(Error::new(Code::UpgradePending).detail(Reject::UpgradePending { needed, format }.to_string()))
}

/// The first format in which every node knows the role.
fn format_of_role(role: &Role) -> u16 {
    match role.in_tenant() {
        Some(TenantRole::Users) => PRODUCTS_FORMAT,
        Some(TenantRole::Impersonator) => IMPERSONATION_FORMAT,
        None if role.is_known_to_first_release() => FIRST_FORMAT,
        Some(_) | None => APPLICATIONS_FORMAT,
    }
}

pub(super) fn without_deleted_groups(entry: &TenantEntry, mut roles: Vec<Role>) -> Vec<Role> {
    roles.retain(|role| !entry.tenant.deleted_groups.contains(role.as_str()));
    roles
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_role_waits_for_the_nodes_that_know_it() {
        let formats = ["editor", "Editor", "sys:tenant-admin", "sys:tenant-users"]
            .map(|name| format_of_role(&Role::parse(name).unwrap()));
        assert_eq!(formats, [FIRST_FORMAT, APPLICATIONS_FORMAT, APPLICATIONS_FORMAT, PRODUCTS_FORMAT]);
    }
}
