//! Who has which role or group, and which permissions a role gives. All of it lies in the user database, and needs no quorum.
//!
//! `user_roles`, `role_expiry`, `permissions` and `group_members` are for administrators. In `membership_requests` a user asks for a
//! group, and an approver decides. The groups themselves are settings of the tenant, which `control_plane` writes.
//!
//! `HeldRoles::of_session` in `src/domain/roles/` says which roles count in a session. `users::expiry` removes expired roles.
//!
//! It may use `accounts`, `sessions`, `delivery` and `access`. It never writes to the control plane.

mod group_members;
mod membership_requests;
mod name_changes;
mod permissions;
mod role_expiry;
mod user_roles;

use std::sync::Arc;

use hellojohn_control::{Slug, TenantEntry};
use hellojohn_domain::runtime::opaque_arc::OpaqueArc;

pub use self::membership_requests::RequestableGroup;
pub use self::name_changes::NameChanges;
pub(crate) use self::permissions::{check_permissions, write_permissions};
pub use self::role_expiry::AdditionTerms;
pub(crate) use self::role_expiry::chosen_expiry;
pub(crate) use self::user_roles::{MAX_ROLES, check_known_to_all};
use crate::Result;
use crate::accounts::AccountChanges;
use crate::audit::Administrator;
use crate::base::{ServiceBase, deref_to_base};
use crate::delivery::MailWriter;
use crate::tokens::TokenIssuer;

/// The parts of a [`RoleService`].
#[derive(Debug)]
pub struct RoleParts {
    pub base: ServiceBase,
    /// Knows whether a stranger may hold an account.
    pub accounts: AccountChanges,
    /// Writes the mails about membership requests.
    pub mails: MailWriter,
    /// Knows which tenants have administrators.
    pub tokens: Arc<TokenIssuer>,
}

deref_to_base!(RoleParts);

/// The roles and groups of users, and the permissions of roles. Cheap to clone.
#[derive(Debug, Clone)]
pub struct RoleService(OpaqueArc<RoleParts>);

impl RoleService {
    /// A service made of `parts`.
    pub fn new(parts: RoleParts) -> Self {
        Self(OpaqueArc::new(parts))
    }

    fn entry(&self, by: &Administrator, tenant: &Slug) -> Result<Arc<TenantEntry>> {
        by.rights.tenant(&self.0.plane.view(), tenant).cloned()
    }
}
