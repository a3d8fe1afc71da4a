//! What an administrator may do, and in which tenant.
//!
//! A route names its task, and the guard checks it. The use case checks the tenant, because a request may name it in its
//! body, or by a client.

use std::sync::Arc;

use hellojohn_api::AdminTask;
use hellojohn_control::documents::TenantRole;
use hellojohn_control::{Slug, TenantEntry, View};
use hellojohn_domain::roles::role::Role;

use crate::{Code, Error, Result};

/// The rights of a caller or of an account in the administrators' API.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AdminRights {
    /// None.
    None,
    /// Those of these roles, in this tenant.
    Tenant(Slug, Vec<TenantRole>),
    /// All, in every tenant and in the cluster.
    Installation,
}

impl AdminRights {
    /// The only tenant that the rights hold in.
    pub fn own_tenant(&self) -> Option<&Slug> {
        match self {
            Self::Tenant(slug, _) => Some(slug),
            Self::None | Self::Installation => None,
        }
    }

    /// # Errors
    /// `forbidden` unless these are the rights of `sys:admin`.
    pub fn check_installation(&self) -> Result<()> {
        allowed_if(*self == Self::Installation, "this needs an administrator of the installation (sys:admin)")
    }

    /// # Errors
    /// `forbidden`, with the roles that may do the task.
    pub fn check_task(&self, task: AdminTask) -> Result<()> {
        allowed_if(self.may(task), task.refusal())
    }

    /// # Errors
    /// `forbidden` for a foreign tenant, whether it exists or not.
    pub fn check_tenant(&self, slug: &Slug) -> Result<()> {
        let reaches = *self == Self::Installation || self.own_tenant() == Some(slug);
        allowed_if(reaches, "your role holds in your own tenant only")
    }

    /// The tenant, even if it is suspended.
    ///
    /// # Errors
    /// `forbidden` for a foreign tenant; `tenant_not_found`.
    pub fn tenant<'a>(&self, view: &'a View, slug: &Slug) -> Result<&'a Arc<TenantEntry>> {
        self.check_tenant(slug)?;
        view.tenant(slug).ok_or_else(|| Code::TenantNotFound.into())
    }

    /// Checks that an account with `other` rights may be changed. Whoever changes an account can take it over.
    ///
    /// # Errors
    /// `forbidden` if the account has a right that these lack.
    pub(crate) fn check_covers(&self, other: &Self) -> Result<()> {
        let covers = match other {
            Self::None => true,
            Self::Tenant(slug, roles) => {
                let mut tasks = roles.iter().flat_map(|role| AdminTask::of(*role));
                self.check_tenant(slug).is_ok() && tasks.all(|task| self.may(*task))
            }
            Self::Installation => *self == Self::Installation,
        };
        allowed_if(covers, "the account has rights that you lack; ask an administrator who has them")
    }

    /// Checks that a tenant's administrator may change an account of that tenant which has these roles.
    ///
    /// # Errors
    /// `forbidden` if the account has a right that these lack.
    pub fn check_over(&self, sys_admin: bool, roles: &[Role]) -> Result<()> {
        let Some(tenant) = self.own_tenant() else { return Ok(()) };
        allowed_if(
            !(self.manages_only_users() && (sys_admin || roles.iter().any(Role::is_system))),
            "sys:tenant-users manages no account with a sys: role; ask a tenant administrator",
        )?;
        // These have no effect here, until the tenant is put into `ADMIN_TENANTS`.
        if sys_admin || roles.iter().any(|role| role.as_str() == Role::ADMIN) {
            return self.check_covers(&Self::Installation);
        }
        self.check_covers(&Self::Tenant(tenant.clone(), roles.iter().filter_map(Role::in_tenant).collect()))
    }

    /// Whether these are the rights of `sys:tenant-users` without those of `sys:tenant-admin`. They must lead to no other
    /// administrator, and to no write of the control plane.
    pub(crate) fn manages_only_users(&self) -> bool {
        self.may(AdminTask::ManageUsers) && !self.may(AdminTask::Manage)
    }

    /// Whether the rights allow the task.
    pub fn may(&self, task: AdminTask) -> bool {
        match self {
            Self::None => false,
            Self::Tenant(_, roles) => roles.iter().any(|role| AdminTask::of(*role).contains(&task)),
            Self::Installation => true,
        }
    }
}

fn allowed_if(allowed: bool, why_not: &'static str) -> Result<()> {
    if allowed { Ok(()) } else { Err(Error::new(Code::Forbidden).detail(why_not)) }
}

#[cfg(test)]
mod tests {
    use TenantRole::{Admin, Auditor, Support, Users};

    use super::*;

    fn of(tenant: &str, roles: &[TenantRole]) -> AdminRights {
        AdminRights::Tenant(Slug::parse(tenant).unwrap(), roles.to_vec())
    }

    #[test]
    fn nobody_covers_an_account_with_a_right_that_they_lack() {
        let accounts = [
            AdminRights::None,
            of("acme", &[Support]),
            of("acme", &[Auditor]),
            of("acme", &[Admin]),
            of("other", &[Support]),
            AdminRights::Installation,
        ];
        let covered = |by: AdminRights| accounts.each_ref().map(|account| by.check_covers(account).is_ok());
        assert_eq!(covered(of("acme", &[Support])), [true, true, false, false, false, false]);
        assert_eq!(covered(of("acme", &[Support, Auditor])), [true, true, true, false, false, false]);
        assert_eq!(covered(of("acme", &[Admin])), [true, true, true, true, false, false]);
        assert_eq!(covered(AdminRights::Installation), [true; 6]);
    }

    #[test]
    fn only_the_admins_role_widens_the_role_for_users() {
        assert!(of("acme", &[Users, Support, Auditor]).manages_only_users());
        assert!(!of("acme", &[Users, Admin]).manages_only_users());
        assert!(of("acme", &[Admin]).check_covers(&of("acme", &[Users])).is_ok());
        assert!(of("acme", &[Support, Auditor]).check_covers(&of("acme", &[Users])).is_err());
    }
}
