//! Organizations and their members. Administrators, owners and identity sources all change them through this module.

mod administration;
pub(crate) mod invitations;
mod locked;
mod member_login;
pub(crate) mod own_organizations;
mod sources;

pub use self::invitations::{InvitationId, OrganizationManager};
pub use self::own_organizations::MemberSession;

use hellojohn_control::documents::{OrganizationSettings, Tenant};
use hellojohn_domain::organizations::OrganizationRef;
pub use locked::{LastOwner, LockedOrganization};
pub(crate) use member_login::MemberLogin;
pub(crate) use sources::{BoundSource, lock_organizations_first, take_mapped_roles};

use crate::{Code, Error, Result};

/// The tenant's settings for organizations.
///
/// # Errors
/// `organizations_off`.
pub fn organization_settings(tenant: &Tenant) -> Result<&OrganizationSettings> {
    tenant.settings.organizations.as_ref().ok_or_else(|| {
        Error::new(Code::OrganizationsOff).detail(format!(
            "organizations are off in the tenant {}; set settings.organizations to {{}} to switch them on",
            tenant.slug
        ))
    })
}

/// The roles as they are stored: in lower case, sorted, and each once. An empty list gives the default role.
///
/// # Errors
/// `validation_failed` for a role that the tenant has not declared.
pub fn checked_member_roles(settings: &OrganizationSettings, roles: &[String]) -> Result<Vec<String>> {
    let mut roles: Vec<String> = roles.iter().map(|role| role.trim().to_ascii_lowercase()).collect();
    if !roles.iter().all(|role| settings.has_role(role)) {
        let known = Vec::from_iter(settings.role_names()).join(", ");
        return Err(Error::invalid_field(
            "roles",
            "unknown_role",
            format!("each role must be one of {known}"),
        ));
    }
    if roles.is_empty() {
        roles.push(settings.role_of_new_members().to_owned());
    }
    roles.sort_unstable();
    roles.dedup();
    Ok(roles)
}

pub(crate) fn organization_not_found(tenant: &Tenant, named: &OrganizationRef) -> Error {
    Error::new(Code::OrganizationNotFound)
        .detail(format!("the tenant {} has no organization {named}", tenant.slug))
}
