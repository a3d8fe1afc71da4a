//! Warns of pasted keys after a change, if their issuer publishes its keys.

use hellojohn_api::operations::tenants::ListDiscoverableIssuers;
use hellojohn_domain::control_plane::config_warnings::ConfigWarning;
use serde_json::{Value, json};

use crate::frame::visit::Visit;

/// The warnings about all issuers, or `only` one. Other views of a page have none, because the node may wait for the issuers.
pub(crate) async fn read_issuer_warnings(visit: &Visit, only: Option<&str>) -> Vec<Value> {
    if visit.value("done").is_empty() {
        return Vec::new();
    }
    // The change is saved, so a failure here must not replace its confirmation.
    let Ok(found) = visit.read(ListDiscoverableIssuers::call(&visit.slug)).await else { return Vec::new() };
    let names = found.issuers.iter().map(String::as_str).filter(|name| only.is_none_or(|only| only == *name));
    names.map(|value| json!(ConfigWarning::PastedKeys { value })).collect()
}
