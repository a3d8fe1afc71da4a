//! A tenant's APIs: the resource servers (RFC 8707) that have scopes and an access rule of their own.

use super::declaration::declare::object;
use super::declaration::value::TextRule;
use super::resource::{is_same_resource, is_same_resource_in_format};
use super::sources::social::check_name;
use super::{Alg, Client, LoginRequirement, TenantSettings};
use crate::format::{ACCESS_FORMAT, CLAIMS_FORMAT, GRANTS_FORMAT};
use crate::validate::DocumentErrors;
use crate::{ClientId, ScopeName};

/// These give rights at hellojohn itself, so only a client's own `scopes` can have them.
const RESERVED_SCOPES: [&str; 3] = ["account", "offline_access", "sys:admin"];

object! {
    /// An API that accepts the tenant's access tokens, such as an MCP server.
    pub struct TenantApi in "camelCase", patch TenantApiPatch {
        /// The URL that clients send as `resource`. It is the audience of the API's tokens.
        RecentLogin resource: String [TextRule::Resource("https://mcp.example.com/mcp")] = String::new();
        /// The name on the consent page. Default: the name of the entry.
        RecentLogin display_name / "displayName": Option<String> [TextRule::Short("Wiki")] = None;
        /// The scopes that a client can request together with this API. Only the tenant's scopes are granted.
        RecentLogin scopes: Vec<ScopeName> = Vec::new();
        /// A user needs one of these groups or roles. An empty list refuses all users, unless `everybody` is set.
        RecentLogin allow: Vec<String> [TextRule::Short("engineering")] = Vec::new();
        /// Whether every user of the tenant may use the API. `allow` must then be empty. Default: false.
        RecentLogin everybody: bool = false;
        /// Whether the tenant's agents may request tokens for the API. An agent is a client with `metadata_url` or
        /// `open_registration`. The tenant needs its own issuer and endpoints. Default: false.
        RecentLogin agents: bool = false;
        /// The confidential clients that run the API. They may introspect its access tokens, and exchange them if they
        /// have the grant `token_exchange`.
        RecentLogin clients: Vec<ClientId> = Vec::new(), since GRANTS_FORMAT;
        /// The algorithm that signs the JWTs that are requested with the API's URL as `resource`. Default: that of the
        /// client.
        RecentLogin signing_alg / "signingAlg": Option<Alg> = None, since CLAIMS_FORMAT;
        /// The login rule for the API's tokens. Those of the tenant and the client apply as well. Default: none.
        RecentLogin require: Option<LoginRequirement> = None, since CLAIMS_FORMAT;
    }
}

impl TenantApi {
    /// Whether the client may request tokens for it.
    pub fn is_open_to(&self, client: &Client) -> bool {
        self.agents && client.is_agent()
            || client.resources.iter().any(|resource| is_same_resource(resource, &self.resource))
    }
}

impl TenantSettings {
    /// Whether a client runs an API. No other client can exchange tokens.
    pub fn offers_token_exchange(&self) -> bool {
        self.apis.values().any(|api| !api.clients.is_empty())
    }

    /// The API with this resource indicator, and its name. Of several, the one with the exact spelling wins.
    pub fn find_api(&self, resource: &str) -> Option<(&String, &TenantApi)> {
        let same = self.apis.iter().filter(|(_, api)| is_same_resource(&api.resource, resource));
        same.min_by_key(|(_, api)| api.resource != resource)
    }

    /// The APIs among these resource indicators, with their names. A tenant from before [`GRANTS_FORMAT`] can have several
    /// for one resource. The rules of all of them then apply.
    pub fn apis_among<'a>(
        &'a self,
        resources: &'a [String],
    ) -> impl Iterator<Item = (&'a String, &'a TenantApi)> {
        resources.iter().flat_map(move |resource| {
            self.apis.iter().filter(move |(_, api)| is_same_resource(&api.resource, resource))
        })
    }

    /// Refuses a new URL that is another spelling of an API's URL. Older pairs stay, so that their tenant can be changed.
    pub(super) fn check_new_api_urls(&self, before: &Self, format: u16, errors: &mut DocumentErrors) {
        for (name, api) in &self.apis {
            if before.apis.get(name).is_some_and(|old| old.resource == api.resource) {
                continue;
            }
            // `check_apis` reports those that every format takes for the same.
            let is_twin = |other: &TenantApi| {
                is_same_resource_in_format(format, &other.resource, &api.resource)
                    && !is_same_resource_in_format(ACCESS_FORMAT, &other.resource, &api.resource)
            };
            if let Some((other, _)) = self.apis.iter().find(|(_, other)| is_twin(other)) {
                add_duplicate_url(other, name, errors);
            }
        }
    }

    pub(super) fn check_apis(&self, errors: &mut DocumentErrors) {
        for (name, api) in &self.apis {
            let field = format!("settings.apis.{name}");
            check_name(name, &field, errors);
            let mut apis = self.apis.iter();
            let first = apis
                .find(|(_, other)| is_same_resource_in_format(ACCESS_FORMAT, &other.resource, &api.resource));
            if let Some((first, _)) = first.filter(|(first, _)| *first != name) {
                add_duplicate_url(first, name, errors);
            }
            if let Some(scope) = api.scopes.iter().find(|scope| RESERVED_SCOPES.contains(&scope.as_str())) {
                let message = format!("{scope} cannot belong to an API; add it to the scopes of the client");
                errors.add(format!("{field}.scopes"), "reserved", message);
            }
            if api.agents && !self.can_serve_agents() {
                let message = "needs the tenant's own issuer and endpoints; set issuerMode to path and discoveryEndpoints to tenant";
                errors.add(format!("{field}.agents"), "invalid_value", message);
            }
            if api.everybody && !api.allow.is_empty() {
                let message = "has no effect while everybody may use the API; set only one of the two";
                errors.add(format!("{field}.allow"), "invalid_value", message);
            }
        }
    }
}

fn add_duplicate_url(other: &str, name: &str, errors: &mut DocumentErrors) {
    let message = format!("the APIs {other} and {name} would have the same URL; keep one of them");
    errors.add(format!("settings.apis.{name}.resource"), "duplicate", message);
}
