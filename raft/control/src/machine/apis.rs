//! An API's access rule stays while a client lists its URL. A URL without an API is open to all users of the client.

use super::invalid;
use crate::documents::{Tenant, is_same_resource_in_format};
use crate::outcome::Reject;
use crate::state::TenantEntry;
use crate::validate::DocumentErrors;

/// A change of an API's URL removes the rule of the old URL too.
pub(super) fn check_removed_apis(before: &TenantEntry, after: &Tenant, format: u16) -> Result<(), Reject> {
    let mut errors = DocumentErrors::default();
    for (name, api) in &before.tenant.settings.apis {
        let url = &api.resource;
        let is_same = |other: &String| is_same_resource_in_format(format, other, url);
        if api.everybody || after.settings.apis.values().any(|kept| is_same(&kept.resource)) {
            continue;
        }
        let mut clients = before.clients.values();
        if let Some(client) = clients.find(|client| client.resources.iter().any(is_same)) {
            let message = format!(
                "all users of the client {} would get tokens for {url}; take the URL out of its resources first",
                client.client_id
            );
            errors.add(format!("settings.apis.{name}.resource"), "api_in_use", message);
        }
    }
    errors.into_result().map_err(invalid)
}
