//! Agents: public clients, such as those of MCP, that find their registration without being configured.

use std::sync::Arc;

use super::{Client, ClientType, DiscoveryEndpoints, IssuerMode, TenantSettings};
use crate::TenantEntry;
use crate::validate::{DocumentErrors, is_loopback_redirect, is_on_loopback_origin};

impl Client {
    /// Whether programs that no administrator has configured use this client.
    pub fn is_agent(&self) -> bool {
        self.open_registration || self.metadata_url.is_some()
    }

    /// The `client_id` by which the application knows itself, and which it expects in ID tokens.
    pub fn public_id(&self) -> &str {
        self.metadata_url.as_deref().unwrap_or(self.client_id.as_str())
    }

    /// A client with a hosted redirect URI or a document stands for one product, whose name no other agent should get.
    fn is_for_local_agents(&self) -> bool {
        self.open_registration
            && self.metadata_url.is_none()
            && !self.redirect_uris.is_empty()
            && self.redirect_uris.iter().all(|uri| is_loopback_redirect(uri))
    }

    pub(super) fn check_agent(&self, errors: &mut DocumentErrors) {
        if self.is_agent() && self.client_type != ClientType::Public {
            errors.add(
                "client_type",
                "invalid_value",
                "must be public for a client with metadata_url or open_registration",
            );
        }
        let lacks_path = |url: &str| url.splitn(4, '/').nth(3).is_none_or(str::is_empty);
        if self.metadata_url.as_deref().is_some_and(lacks_path) {
            errors.add("metadata_url", "invalid_url", "must have a path, such as /oauth/client.json");
        }
    }
}

impl TenantSettings {
    /// Whether discovery invites agents.
    pub(crate) fn has_api_for_agents(&self) -> bool {
        self.apis.values().any(|api| api.agents)
    }

    /// An agent names no tenant, and many tenants have the same agents. With the global issuer, a tenant's administrator
    /// could also get tokens for the APIs of other tenants.
    pub(super) fn can_serve_agents(&self) -> bool {
        self.issuer_mode == IssuerMode::Path && self.discovery_endpoints == DiscoveryEndpoints::Tenant
    }
}

impl TenantEntry {
    /// The client with this `metadata_url`.
    pub fn client_with_metadata_url(&self, url: &str) -> Option<&Arc<Client>> {
        self.clients.values().find(|client| client.metadata_url.as_deref() == Some(url))
    }

    /// The client of agents whose metadata document no client lists, while discovery invites documents. A token request has
    /// no redirect URI to choose by. So one that allows any path wins, and then the oldest, which a new client leaves in place.
    pub fn client_of_local_agents(&self) -> Option<&Arc<Client>> {
        if !self.tenant.settings.has_api_for_agents() {
            return None;
        }
        let open = self.clients.values().filter(|client| client.enabled && client.is_for_local_agents());
        open.min_by_key(|client| {
            let allows_any_path = client.redirect_uris.iter().any(|uri| is_on_loopback_origin(uri, uri));
            (!allows_any_path, client.created_at)
        })
    }
}
