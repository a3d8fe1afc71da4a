//! Tests with real LDAP servers.

mod directory;
mod lost_access;
mod matrix;
mod networks;
mod sessions;
mod setup_link;
