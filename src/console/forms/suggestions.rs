//! The groups and applications that forms offer.

use hellojohn_control::documents::{Client, Tenant, TenantApi};
use hellojohn_control::{TenantEntry, field};
use hellojohn_service::AdminTask;
use serde_json::{Value, json};

use super::fields::FormField;
use crate::frame::api::ApiProblem;
use crate::frame::visit::VisitParts;

/// Most names that a field suggests. The visitor can type any other.
const MAX_SUGGESTIONS: usize = 200;

/// What a field suggests unless its page says otherwise.
pub(super) fn suggestions_for(field: &FormField, entry: Option<&TenantEntry>) -> Vec<String> {
    let Some(settings) = entry.map(|entry| &entry.tenant.settings) else { return Vec::new() };
    match field.path.as_str() {
        path if path == field!(Client.claim_sources).dotted()
            || path == field!(Client.claims).dotted()
            || path == field!(Client.service_claims).dotted() =>
        {
            ["groups", "roles", "permissions", "custom.", "email", "username", "name", "text:", "by_role:"]
                .map(str::to_owned)
                .into()
        }
        path if path == field!(Tenant.settings.saml.active_key).dotted() => {
            settings.saml.iter().flat_map(|saml| saml.keys.keys()).cloned().collect()
        }
        path if path == field!(Client.resources).dotted() => {
            settings.apis.values().map(|api| api.resource.clone()).collect()
        }
        path if path == field!(TenantApi.allow).dotted() || path.to_lowercase().ends_with("roles") => {
            settings.groups.keys().take(MAX_SUGGESTIONS).cloned().collect()
        }
        _ => Vec::new(),
    }
}

impl VisitParts {
    /// The value `known` of templates.
    pub(crate) async fn suggestions(&self) -> Result<Value, ApiProblem> {
        let entry = self.tenant_entry().await?;
        let groups: Vec<_> = entry.tenant.settings.groups.keys().take(MAX_SUGGESTIONS).collect();
        let most_clients = if self.rights().may(AdminTask::Read) { MAX_SUGGESTIONS } else { 0 };
        let clients: Vec<_> = entry.clients.keys().take(most_clients).collect();
        Ok(json!({"groups": groups, "clients": clients}))
    }
}
