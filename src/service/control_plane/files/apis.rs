//! Lets one apply delete an API or change its URL, together with the clients that list it.

use std::collections::BTreeMap;

use hellojohn_control::documents::{ClientPatch, Patch, is_same_resource};
use hellojohn_domain::control_plane::tenant_files::{TENANT_DOCUMENT, client_document};
use serde_json::{Map, Value};

use super::draft::TenantDraft;
use crate::Result;
use crate::control_plane::clients::check_is_unnamed;

impl TenantDraft<'_> {
    /// Takes an API out of the clients whose files lack it. The tenant's step can then remove its URL.
    pub(super) fn release_apis(&mut self, files: &BTreeMap<String, Map<String, Value>>) -> Result<()> {
        let Some(before) = self.before.clone() else { return Ok(()) };
        for (name, client) in &before.clients {
            let Some(file) = files.get(name.as_str()) else { continue };
            let listed = file.get("resources").and_then(Value::as_array);
            let mut resources = client.resources.clone();
            resources.retain(|url| {
                before.tenant.settings.find_api(url).is_none()
                    || listed
                        .into_iter()
                        .flatten()
                        .filter_map(Value::as_str)
                        .any(|own| is_same_resource(own, url))
            });
            if resources != client.resources {
                let patch = ClientPatch { resources: Patch::Set(resources), ..ClientPatch::default() };
                self.patch_client(client, patch)?;
            }
        }
        Ok(())
    }

    /// Follows the tenant's step, so that one apply can delete a client and take it out of its API.
    pub(super) fn refuse_deleted_clients_of_apis(&mut self) -> Result<()> {
        let Some(before) = self.before.clone() else { return Ok(()) };
        let after = self.entry()?;
        for name in before.clients.keys().filter(|name| !after.clients.contains_key(*name)) {
            self.report(TENANT_DOCUMENT, check_is_unnamed(&after, name))?;
        }
        Ok(())
    }

    /// The tenant's step does not see a client that gets the URL later in the same apply, such as a renamed one.
    pub(super) fn refuse_urls_of_removed_apis(&mut self) -> Result<()> {
        let Some(before) = self.before.clone() else { return Ok(()) };
        let after = self.entry()?;
        let loses_rule = |url: &&String| {
            before.tenant.settings.find_api(url).is_some_and(|(_, api)| !api.everybody)
                && after.tenant.settings.find_api(url).is_none()
        };
        for (name, client) in &after.clients {
            if let Some(url) = client.resources.iter().find(loses_rule) {
                let why = format!(
                    "all users of this client would get tokens for {url}; remove the URL, or keep its API"
                );
                self.add_problem(&client_document(name.as_str()), "resources", "api_in_use", &why);
            }
        }
        Ok(())
    }
}
