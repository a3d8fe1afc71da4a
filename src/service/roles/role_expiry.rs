//! The expiry of a role or membership: what an addition does to it, and how an administrator changes it.

use hellojohn_api::operations::rbac::{RoleExpiryChange, RolesAnswer};
use hellojohn_control::documents::Tenant;
use hellojohn_control::{Slug, Timestamp};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::roles::role::Role;
use hellojohn_store::UnitOfWork;

use super::RoleService;
use super::user_roles::without_deleted_groups;
use crate::accounts::expiry::{check_expiry, check_roles_do_not_outlast};
use crate::accounts::lookup::lock_user;
use crate::audit::{AdminAction, AdminEvent, Administrator};
use crate::{Error, Result};

/// How a request adds roles or members.
#[derive(Debug, Clone, Copy, Default)]
pub struct AdditionTerms {
    /// The caller has found the users by their email addresses.
    pub by_email: bool,
    /// When the added roles expire.
    pub until: Option<Timestamp>,
    /// A role that has an expiry keeps it.
    pub keep_expiry: bool,
}

impl AdditionTerms {
    /// Those of `added` that are to be stored for a user whose row is locked.
    pub(super) async fn roles_to_store(
        self,
        work: &mut UnitOfWork,
        tenant: &Tenant,
        id: UserId,
        added: &[Role],
    ) -> Result<Vec<Role>> {
        let mut roles = added.to_vec();
        if self.keep_expiry && !roles.is_empty() {
            let expiries = work.roles().held(id).await?.expiries(tenant);
            roles.retain(|role| !expiries.contains_key(role.as_str()));
        }
        Ok(roles)
    }
}

/// A request must name a permanent membership, so that an unset variable of a script makes none.
///
/// # Errors
/// `validation_failed` unless exactly one of the two is given.
pub(crate) fn chosen_expiry(until: Option<Timestamp>, permanent: bool) -> Result<Option<Timestamp>> {
    if until.is_some() == permanent {
        return Err(Error::invalid_field("until", "invalid", "send either until or permanent"));
    }
    Ok(until)
}

impl RoleService {
    /// Sets or removes the expiry of a role or group that the user has. Returns the user's roles.
    ///
    /// # Errors
    /// `tenant_not_found`, `user_not_found`, `forbidden`; `validation_failed` if the user lacks the role, or has it from a source;
    /// `upgrade_pending`; `storage_unavailable`.
    pub async fn set_role_expiry(
        &self,
        by: &Administrator,
        tenant: &Slug,
        id: UserId,
        role: &Role,
        change: RoleExpiryChange,
    ) -> Result<RolesAnswer> {
        let object = id.to_string();
        let event = AdminEvent::of_tenant(by, AdminAction::ChangeRoleExpiry, tenant).to(&object);
        let changed = self.try_set_role_expiry(&event, tenant, id, role, change).await;
        self.0.stores.audit_refusal(&event, changed).await
    }

    async fn try_set_role_expiry(
        &self,
        event: &AdminEvent<'_>,
        tenant: &Slug,
        id: UserId,
        role: &Role,
        change: RoleExpiryChange,
    ) -> Result<RolesAnswer> {
        let entry = self.entry(event.by, tenant)?;
        let mut work = self.0.stores.begin(&entry.tenant).await?;
        let user = lock_user(&mut work, event.by, id).await?;
        let until = chosen_expiry(change.until, change.permanent)?;
        check_expiry(&self.0.plane.view(), "until", until, self.0.clock.now())?;
        let (name, before) = (entry.tenant.present_name(role.as_str()), work.roles().held(id).await?);
        if !before.has_stored(&entry.tenant, name) {
            let why = format!("{} does not have {name} directly; add it instead", user.label());
            return Err(Error::invalid_field("role", "not_member", why));
        }
        if before.is_mapped(&entry.tenant, name) {
            let why = format!("{} has {name} from a source; change it there", user.label());
            return Err(Error::invalid_field("role", "from_source", why));
        }
        work.roles().set_expiry(id, name, until).await?;
        check_roles_do_not_outlast(&mut work, event.by, &user, before).await?;
        let roles = without_deleted_groups(&entry, work.roles().of_user(id).await?);
        let expires_at = work.roles().held(id).await?.expiries(&entry.tenant);
        self.0.stores.commit_with_audit(work, &[*event]).await?;
        Ok(RolesAnswer { roles, expires_at })
    }
}
