//! The scopes that a client gets by default.

use hellojohn_control::documents::{Client, ClientDefaults};
use hellojohn_control::{ScopeName, TenantEntry};

/// Scopes of a new client that names none, as far as the scope catalogue has them.
const USUAL_SCOPES: [&str; 4] = ["openid", "profile", "email", "offline_access"];

/// The usual scopes that the tenant's scope catalogue has.
pub fn usual_scopes(entry: &TenantEntry) -> Vec<ScopeName> {
    let known = USUAL_SCOPES.into_iter().filter_map(|name| ScopeName::parse(name).ok());
    known.filter(|name| entry.scopes.contains(name)).collect()
}

/// Whether the client has just the usual scopes, so that it does not insist on any of them.
pub fn has_usual_scopes(client: &Client, entry: &TenantEntry) -> bool {
    entry.tenant.settings.client_defaults == ClientDefaults::Compatible
        && client.scopes == usual_scopes(entry)
}
