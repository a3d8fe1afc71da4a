//! An API's access rule stays while a client lists its URL. A URL without an API is open to all users of the client.

use super::invalid;
use crate::documents::{Tenant, is_same_resource};
use crate::outcome::Reject;
use crate::state::TenantEntry;
use crate::validate::DocumentErrors;

/// A change of an API's URL removes the rule of the old URL too.
pub(super) fn check_removed_apis(before: &TenantEntry, after: &Tenant) -> Result<(), Reject> {
    let mut errors = DocumentErrors::default();
    for (name, api) in &before.tenant.settings.apis {
        let url = &api.resource;
        if api.everybody || after.settings.find_api(url).is_some() {
            continue;
        }
        let mut clients = before.clients.values();
        if let Some(client) =
            clients.find(|client| client.resources.iter().any(|own| is_same_resource(own, url)))
        {
            let message = format!(
                "all users of the client {} would get tokens for {url}; take the URL out of its resources first",
                client.client_id
            );
            errors.add(format!("settings.apis.{name}.resource"), "api_in_use", message);
        }
    }
    errors.into_result().map_err(invalid)
}
