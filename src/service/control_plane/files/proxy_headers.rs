//! Lets one apply take an attribute out of a client's headers, and open it to users.

use std::collections::BTreeMap;

use hellojohn_control::documents::{ClaimSource, Client, ClientPatch, ClientProxyPatch, Patch};
use hellojohn_control::field;
use serde_json::{Map, Value, json};

use super::draft::TenantDraft;
use crate::Result;

impl TenantDraft<'_> {
    /// Removes the headers that the files no longer fill with the same attribute. The tenant's step can then make it writable.
    pub(super) fn release_headers(&mut self, files: &BTreeMap<String, Map<String, Value>>) -> Result<()> {
        let Some(before) = self.before.clone() else { return Ok(()) };
        for (name, client) in &before.clients {
            let (Some(proxy), Some(file)) = (&client.proxy, files.get(name.as_str())) else { continue };
            let file = Value::Object(file.clone());
            let mut removals = BTreeMap::new();
            for (header, attribute) in proxy.attribute_headers() {
                if *field!(Client.proxy.headers[header]).of(&file)
                    != json!(ClaimSource::Custom(attribute.clone()))
                {
                    removals.insert(header.clone(), Patch::Clear);
                }
            }
            if removals.is_empty() {
                continue;
            }
            let proxy = ClientProxyPatch { headers: Patch::Set(removals), ..ClientProxyPatch::default() };
            self.patch_client(client, ClientPatch { proxy: Patch::Set(proxy), ..ClientPatch::default() })?;
        }
        Ok(())
    }
}
