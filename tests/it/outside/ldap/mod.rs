//! Tests with real LDAP servers.

mod directory;
mod lost_access;
mod networks;
mod organization;
pub(super) mod provisioning;
mod sessions;
mod setup_link;
mod smoke;
