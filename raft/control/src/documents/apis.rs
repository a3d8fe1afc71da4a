//! A tenant's APIs: the resource servers (RFC 8707) that have scopes and an access rule of their own.

use super::declare::object;
use super::social::check_name;
use super::value::TextRule;
use super::{Client, TenantSettings};
use crate::format::GRANTS_FORMAT;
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
        /// The confidential clients that run the API. They may introspect its access tokens.
        RecentLogin clients: Vec<ClientId> = Vec::new(), since GRANTS_FORMAT;
    }
}

impl TenantApi {
    /// Whether the client may request tokens for it.
    pub fn is_open_to(&self, client: &Client) -> bool {
        self.agents && client.is_agent()
            || client.resources.iter().any(|resource| is_same_resource(resource, &self.resource))
    }
}

/// An empty path equals `/` (RFC 3986 §6.2.3), and URL libraries turn the first into the second.
pub fn is_same_resource(one: &str, other: &str) -> bool {
    without_root_path(one) == without_root_path(other)
}

fn without_root_path(url: &str) -> &str {
    let is_origin = |rest: &&str| rest.split_once("://").is_some_and(|(_, host)| !host.contains(['/', '?']));
    url.strip_suffix('/').filter(is_origin).unwrap_or(url)
}

impl TenantSettings {
    /// The API with this resource indicator, and its name.
    pub fn find_api(&self, resource: &str) -> Option<(&String, &TenantApi)> {
        self.apis.iter().find(|(_, api)| is_same_resource(&api.resource, resource))
    }

    /// The APIs among these resource indicators, with their names.
    pub fn apis_among<'a>(
        &'a self,
        resources: &'a [String],
    ) -> impl Iterator<Item = (&'a String, &'a TenantApi)> {
        resources.iter().filter_map(move |resource| self.find_api(resource))
    }

    pub(super) fn check_apis(&self, errors: &mut DocumentErrors) {
        for (name, api) in &self.apis {
            let field = format!("settings.apis.{name}");
            check_name(name, &field, errors);
            if let Some((first, _)) = self.find_api(&api.resource).filter(|(first, _)| *first != name) {
                let message =
                    format!("the APIs {first} and {name} would have the same URL; keep one of them");
                errors.add(format!("{field}.resource"), "duplicate", message);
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_slash_after_a_host_makes_no_difference() {
        assert!(is_same_resource("https://a.example:8443", "https://a.example:8443/"));
        for url in ["https://a.example/", "https://a.example/mcp", "https://a.example?x", "urn:a:b"] {
            assert!(is_same_resource(url, url) && !is_same_resource(url, &format!("{url}/")), "{url}");
        }
    }
}
