//! The settings that the console and `tenants put --recommended` give a new tenant. The defaults of the API lack them.

use hellojohn_control::documents::{DiscoveryEndpoints, IssuerMode, Tenant};
use hellojohn_control::field;
use hellojohn_control::format::{ACCESS_FORMAT, LEAN_REFRESH_FORMAT};
use serde_json::{Value, json};
use url::Url;

/// A tenant's patch with those settings that a cluster of this format knows.
pub fn recommended_tenant(format: u16, public_url: &Url) -> Value {
    // With an issuer and endpoints of its own, a tenant's applications cannot let in the users of another.
    let mut patch = field!(Tenant.settings.issuer_mode).patch(json!(IssuerMode::Path));
    field!(Tenant.settings.discovery_endpoints).set(&mut patch, json!(DiscoveryEndpoints::Tenant));
    field!(Tenant.settings.self_registration).set(&mut patch, json!(false));
    if format >= ACCESS_FORMAT {
        field!(Tenant.settings.password_policy.refuse_predictable).set(&mut patch, json!(true));
        field!(Tenant.settings.events.enabled).set(&mut patch, json!(true));
        add_passkeys(&mut patch, public_url);
    }
    if format >= LEAN_REFRESH_FORMAT {
        field!(Tenant.settings.audit.hourly_refreshes).set(&mut patch, json!(true));
    }
    patch
}

/// Switches passkeys on, unless the public URL has an IP address. Browsers make no passkeys for one.
pub fn add_passkeys(patch: &mut Value, public_url: &Url) {
    if public_url.domain().is_some() {
        field!(Tenant.settings.passkeys.enabled).set(patch, json!(true));
    }
}
