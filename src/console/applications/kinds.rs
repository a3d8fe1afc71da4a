//! The kind of an application. A client stores none, so its fields have to tell.

use hellojohn_control::documents::{Client, ClientType, GrantType};
use hellojohn_domain::applications::client_kind::is_service;

/// The name of the kind's text.
pub(super) fn kind_of(client: &Client) -> &'static str {
    match client.client_type {
        _ if client.saml.is_some() => "saml_application",
        _ if is_service(client) => "service",
        _ if client.proxy.is_some() => "proxy",
        _ if client.is_agent() => "agent",
        _ if only_holds_keys(client) => "api_keys",
        _ if is_device(client) => "device",
        ClientType::Confidential => "web",
        ClientType::Public if client.redirect_uris.iter().any(|uri| !uri.starts_with("http")) => "mobile",
        ClientType::Public if !client.allowed_origins.is_empty() => "spa",
        ClientType::Public => "public",
    }
}

/// Whether its logins begin at a device, and never in a browser.
pub(super) fn is_device(client: &Client) -> bool {
    client.grant_types.contains(&GrantType::DeviceCode)
        && !client.grant_types.contains(&GrantType::AuthorizationCode)
}

/// Whether API keys are all that it can give, as the client that the page of an API makes.
pub(super) fn only_holds_keys(client: &Client) -> bool {
    client.grant_types.is_empty()
        && !client.resources.is_empty()
        && !client.password_api
        && !client.allows_password_grant()
        && client.saml.is_none()
        && client.proxy.is_none()
}

/// Whether its own code asks for tokens. A service provider and a protected site have the usual grants without using them.
pub(super) fn requests_tokens(client: &Client) -> bool {
    if client.saml.is_none() && client.proxy.is_none() {
        return !only_holds_keys(client);
    }
    let is_usual =
        |grant: &GrantType| matches!(grant, GrantType::AuthorizationCode | GrantType::RefreshToken);
    !client.redirect_uris.is_empty() || !client.grant_types.iter().all(is_usual)
}
