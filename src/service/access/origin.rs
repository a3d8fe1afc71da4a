//! Keeps the accounts that organizations created out of internal applications.

use hellojohn_control::documents::Client;
use hellojohn_domain::accounts::user::User;
use hellojohn_domain::accounts::user_origin::UserOrigin;

use super::AccessRefusal;

/// An unknown origin passes, because most older accounts are the tenant's own.
pub(super) fn check_origin(client: &Client, user: &User) -> Result<(), AccessRefusal> {
    if client.exclude_organization_accounts && user.origin == UserOrigin::Organization {
        Err(AccessRefusal::OrganizationAccount)
    } else {
        Ok(())
    }
}
