//! Where each field of a client is edited, and which applications show it.
//!
//! An application shows the fields that it can use, and every field that is set.

use hellojohn_api::operations::clients::ShownClient;
use hellojohn_control::documents::{ClientType, GrantType};
use hellojohn_domain::applications::client_kind::is_service;
use serde_json::json;

use self::FieldUser::{
    Agent, Any, Browser, Confidential, KeyOffer, KeysOnly, Native, OAuth, OAuthWithUsers, Organizations,
    OwnTokens, Proxy, Redirects, Saml, Visited, WithUsers,
};
use super::kinds::{is_device, kind_of, only_holds_keys, requests_tokens};
use super::pages::OpenApplication;
use crate::forms::fields::CLIENT;
use crate::forms::form_values::is_set;

/// The fields that the page MFA edits. The tab Login leads there.
const LOGIN_RULE: [&str; 2] = ["require", "two_factor_roles"];

/// The applications that can use a field.
#[derive(Clone, Copy)]
enum FieldUser {
    Any,
    WithUsers,
    /// Users open it, and see its name and logo.
    Visited,
    /// It has users, in a tenant with organizations.
    Organizations,
    OAuth,
    OAuthWithUsers,
    /// Its pages may call the API.
    Browser,
    Redirects,
    Confidential,
    OwnTokens,
    /// It has users and an API.
    KeyOffer,
    KeysOnly,
    Agent,
    /// It runs on the user's machine, so it can become an agent.
    Native,
    Proxy,
    Saml,
}

impl FieldUser {
    fn includes(self, open: &OpenApplication) -> bool {
        let client = &*open.client;
        let (has_users, is_oauth) = (!is_service(client), requests_tokens(client));
        match self {
            Any => true,
            WithUsers => has_users,
            Visited => has_users && !only_holds_keys(client),
            Organizations => has_users && open.entry.tenant.settings.organizations.is_some(),
            OAuth => is_oauth,
            OAuthWithUsers => is_oauth && has_users,
            Browser => is_oauth && has_users && !is_device(client),
            Redirects => is_oauth && client.grant_types.contains(&GrantType::AuthorizationCode),
            Confidential => is_oauth && client.client_type == ClientType::Confidential,
            OwnTokens => client.grant_types.contains(&GrantType::ClientCredentials),
            KeyOffer => has_users && !client.resources.is_empty(),
            KeysOnly => only_holds_keys(client),
            Agent => client.is_agent(),
            Native => matches!(kind_of(client), "mobile" | "public"),
            Proxy => client.proxy.is_some(),
            Saml => client.saml.is_some(),
        }
    }
}

/// A tab, the text that heads one of its sections, and the fields there.
type FieldPlace = (&'static str, &'static str, &'static [(&'static str, &'static [FieldUser])]);

/// The path of an object means the box that removes it.
const PLACES: &[FieldPlace] = &[
    ("settings", "app_general", &[("name", &[Any]), ("enabled", &[Any])]),
    ("settings", "app_service", &[("admin_role", &[OwnTokens]), ("service_roles", &[OwnTokens])]),
    (
        "settings",
        "app_proxy",
        &[
            ("proxy.origins", &[Proxy]),
            ("proxy.headers", &[Proxy]),
            ("proxy.allow_preflight", &[Proxy]),
            ("proxy", &[Proxy]),
        ],
    ),
    (
        "settings",
        "app_saml",
        &[
            ("saml.entity_id", &[Saml]),
            ("saml.acs_urls", &[Saml]),
            ("saml.metadata_url", &[Saml]),
            ("saml.metadata", &[Saml]),
            ("saml", &[Saml]),
        ],
    ),
    (
        "settings",
        "app_urls",
        &[
            ("redirect_uris", &[Redirects]),
            ("post_logout_redirect_uris", &[Redirects]),
            ("allowed_origins", &[Browser]),
            ("backchannel_logout_uri", &[Browser]),
        ],
    ),
    (
        "settings",
        "app_links",
        &[
            ("client_uri", &[Visited]),
            ("initiate_login_uri", &[Visited]),
            ("impersonation", &[OAuthWithUsers]),
            ("logo_uri", &[Visited]),
            ("policy_uri", &[OAuthWithUsers]),
            ("tos_uri", &[OAuthWithUsers]),
        ],
    ),
    (
        "settings",
        "kind_agent",
        &[("metadata_url", &[Agent, Native]), ("open_registration", &[Agent, Native])],
    ),
    (
        "login",
        "app_login",
        &[
            ("providers", &[WithUsers]),
            ("require_verified_email", &[WithUsers]),
            ("default_max_age", &[Visited]),
        ],
    ),
    ("login", "app_consent", &[("first_party", &[OAuthWithUsers]), ("require_consent", &[OAuthWithUsers])]),
    (
        "branding",
        "app_tab_branding",
        &[
            ("branding.displayName", &[Visited]),
            ("branding.logoUrl", &[Visited]),
            ("branding.darkLogoUrl", &[Visited]),
            ("branding.iconUrl", &[Visited]),
            ("branding.primaryColor", &[Visited]),
            ("branding.supportUrl", &[Visited]),
            ("branding.theme", &[Visited]),
            ("branding.backgroundColor", &[Visited]),
            ("branding.backgroundImageUrl", &[Visited]),
            ("branding.layout", &[Visited]),
            ("branding.font", &[Visited]),
            ("branding.fontUrl", &[Visited]),
            ("branding.cornerRadius", &[Visited]),
            ("branding.css", &[Visited]),
        ],
    ),
    (
        "tokens",
        "app_saml_user",
        &[
            ("saml.name_id", &[Saml]),
            ("saml.use_preferred_username", &[Saml]),
            ("saml.attributes", &[Saml]),
            ("saml.default_attributes", &[Saml]),
            ("saml.role_attributes", &[Saml]),
            ("saml.fixed_attributes", &[Saml]),
        ],
    ),
    (
        "tokens",
        "app_claims",
        &[
            ("organizations", &[Organizations]),
            ("claims", &[OAuthWithUsers, KeysOnly]),
            ("claim_sources", &[OAuthWithUsers]),
            ("service_claims", &[OwnTokens]),
        ],
    ),
    (
        "tokens",
        "app_rights",
        &[
            ("scopes", &[OAuth, KeysOnly]),
            ("resources", &[OAuth, KeysOnly]),
            ("only_listed_scopes", &[OAuth, KeysOnly]),
            ("default_scopes", &[OAuth]),
            ("default_audiences", &[OAuth]),
        ],
    ),
    (
        "tokens",
        "app_lifetimes",
        &[
            ("access_ttl_seconds", &[OAuth]),
            ("refresh_ttl_seconds", &[OAuthWithUsers, Proxy]),
            ("ends_with_session", &[OAuthWithUsers]),
            ("api_key_max_days", &[KeyOffer]),
        ],
    ),
    (
        "tokens",
        "app_formats",
        &[
            ("id_token_signed_response_alg", &[OAuthWithUsers]),
            ("access_token_signed_response_alg", &[OAuth]),
            ("resource_token_format", &[OAuth]),
        ],
    ),
    (
        "protocol",
        "app_saml_messages",
        &[
            ("saml.sign", &[Saml]),
            ("saml.certificate", &[Saml]),
            ("saml.slo_url", &[Saml]),
            ("saml.slo_response_url", &[Saml]),
            ("saml.acs_indexes", &[Saml]),
            ("saml.strict_requests", &[Saml]),
        ],
    ),
    (
        "protocol",
        "app_credentials",
        &[
            ("client_type", &[OAuth]),
            ("token_endpoint_auth_method", &[Confidential]),
            ("jwks", &[Confidential]),
            ("workload.issuer", &[Confidential]),
            ("workload.subject", &[Confidential]),
            ("workload.claims", &[Confidential]),
        ],
    ),
    (
        "protocol",
        "app_flows",
        &[
            ("grant_types", &[OAuth]),
            ("response_modes", &[Redirects]),
            // It is on by default, and a service or site that has it takes passwords too.
            ("password_api", &[Any]),
            ("factor_api", &[OAuthWithUsers]),
            ("refresh_cookie", &[Browser]),
        ],
    ),
    (
        "protocol",
        "app_theft",
        &[
            ("require_pkce", &[Redirects]),
            ("require_pushed_requests", &[Redirects]),
            ("require_dpop", &[OAuth]),
            ("rotate_refresh_tokens", &[OAuthWithUsers]),
            ("accept_previous_refresh_token", &[OAuthWithUsers]),
            ("id_token_on_refresh", &[OAuthWithUsers]),
        ],
    ),
    (
        "protocol",
        "app_compatibility",
        &[("keycloak_profile", &[OAuth]), ("backchannel_logout_session_required", &[Browser])],
    ),
    (
        "exceptions",
        "app_exceptions",
        &[
            ("exceptions.redirect_uris", &[Redirects]),
            ("exceptions.post_logout_redirect_uris", &[Redirects]),
            ("exceptions.short_secret", &[Confidential]),
            ("exceptions.password_grant", &[OAuth]),
            ("exceptions.former_subject", &[OAuth]),
            ("exceptions.audience_parameter", &[OAuth]),
            ("exceptions", &[Any]),
        ],
    ),
];

/// The title of each section of the tab that has fields for this application, with their paths.
pub(super) fn sections_of(open: &OpenApplication, tab: &str) -> Vec<(&'static str, Vec<&'static str>)> {
    let (set, mut sections) = (set_paths(open), Vec::new());
    for (_, title, fields) in PLACES.iter().filter(|place| place.0 == tab) {
        let mut paths = Vec::new();
        for (path, users) in *fields {
            if set.contains(path) || users.iter().any(|user| user.includes(open)) {
                paths.push(*path);
            }
        }
        if !paths.is_empty() {
            sections.push((*title, paths));
        }
    }
    sections
}

/// Whether the application demands more of a login than its tenant does.
pub(super) fn has_login_rule(open: &OpenApplication) -> bool {
    set_paths(open).into_iter().any(is_of_login_rule)
}

fn is_of_login_rule(path: &str) -> bool {
    LOGIN_RULE.iter().any(|name| path.split('.').next() == Some(*name))
}

fn set_paths(open: &OpenApplication) -> Vec<&'static str> {
    let shown = json!(ShownClient::from(&open.client));
    CLIENT.iter().filter(|field| is_set(field, &shown)).map(|field| field.path.as_str()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_field_of_a_client_has_one_place() {
        crate::built_in_languages().install();
        let mut placed: Vec<&str> = PLACES.iter().flat_map(|place| place.2).map(|field| field.0).collect();
        let mut declared: Vec<&str> = CLIENT.iter().map(|field| field.path.as_str()).collect();
        declared.retain(|path| !is_of_login_rule(path));
        placed.sort_unstable();
        declared.sort_unstable();
        assert_eq!(placed, declared);
    }
}
