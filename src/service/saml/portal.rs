//! Which application the tile in an identity provider's portal opens.

use hellojohn_connectors::saml::binding::RELAY_STATE;
use hellojohn_control::{ClientId, Slug};
use hellojohn_domain::applications::start_url::invitation_url;
use url::Url;
use url::form_urlencoded::byte_serialize;

use super::SamlService;
use crate::{Code, Error, Result};

impl SamlService {
    /// The client of the provider's tile, and the URL that opens it. A URL that begins with a slash is a path of this server.
    ///
    /// # Errors
    /// `provider_not_allowed`, `client_not_found`.
    pub fn portal_target(
        &self,
        tenant: &Slug,
        name: &str,
        relay_state: Option<&str>,
    ) -> Result<(Option<ClientId>, String)> {
        let entry = self.entry(tenant)?;
        let provider = entry.tenant.settings.social_providers.get(name);
        let settings =
            provider.and_then(|provider| provider.saml.as_ref()).ok_or(Code::ProviderNotAllowed)?;
        let client = if let Some(id) = &settings.portal_client {
            let unknown = || {
                Error::new(Code::ClientNotFound).detail("the provider's saml.portalClient names no client")
            };
            Some(entry.clients.get(id.as_str()).ok_or_else(unknown)?)
        } else {
            let mut listing = entry
                .clients
                .values()
                .filter(|client| client.enabled && client.providers.iter().any(|listed| listed == name));
            listing.next().filter(|_| listing.next().is_none())
        };
        let url = match (client.and_then(|client| invitation_url(tenant, client)), relay_state) {
            (None, _) => format!("/t/{tenant}/account"),
            (Some(start), None) => start,
            (Some(start), Some(state)) => follow_relay_state(start, state),
        };
        Ok((client.map(|client| client.client_id.clone()), url))
    }
}

/// A stranger can choose the `RelayState`, so it must not lead away from the application.
fn follow_relay_state(start: String, state: &str) -> String {
    let Ok(home) = Url::parse(&start) else {
        return format!("{start}?{RELAY_STATE}={}", byte_serialize(state.as_bytes()).collect::<String>());
    };
    let page = if state.starts_with('/') { home.join(state) } else { Url::parse(state) };
    page.ok()
        .filter(|page| page.scheme() == home.scheme() && page.origin() == home.origin())
        .map_or(start, String::from)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_relay_state_stays_within_the_application() {
        const HOME: &str = "https://app.example/";
        for state in ["/a?b", "https://app.example/a?b"] {
            assert_eq!(follow_relay_state(HOME.to_owned(), state), "https://app.example/a?b");
        }
        for state in
            ["//evil.example", "/\\evil.example", "https://app.example@evil.example", "javascript:x", "a"]
        {
            assert_eq!(follow_relay_state(HOME.to_owned(), state), HOME);
        }
        assert_eq!(follow_relay_state("/start".to_owned(), "a&b"), "/start?RelayState=a%26b");
    }
}
