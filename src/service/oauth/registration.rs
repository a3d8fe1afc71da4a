//! Dynamic client registration (RFC 7591) that stores nothing. It answers with a client that an administrator has prepared.

use std::cmp::Reverse;

use hellojohn_control::documents::client::DEVICE_GRANT;
use hellojohn_control::documents::{AuthMethod, Client, GrantType};
use hellojohn_domain::audit::truncate_visible;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{OAuthService, TenantHint};
use crate::access::check_client;
use crate::{Code, Error, Result};

/// Each is compared with the redirect URIs of all prepared clients.
const MAX_REDIRECT_URIS: usize = 16;

/// What an agent sends. The prepared client replaces all other fields (RFC 7591 §3.2.1).
#[derive(Debug, Deserialize)]
pub struct AgentRegistrationRequest {
    #[serde(default)]
    redirect_uris: Vec<String>,
}

/// The answer (RFC 7591 §3.2.1).
#[derive(Debug, Serialize)]
pub struct AgentRegistration {
    client_id: String,
    client_name: String,
    /// Those of the request that the client allows.
    redirect_uris: Vec<String>,
    /// As the token endpoint names them (RFC 7591 §2).
    grant_types: Vec<Value>,
    response_types: [&'static str; 1],
    token_endpoint_auth_method: AuthMethod,
}

impl AgentRegistration {
    fn of(client: &Client, wanted: &[String]) -> Self {
        let name = |grant: &GrantType| {
            if *grant == GrantType::DeviceCode { json!(DEVICE_GRANT) } else { json!(grant) }
        };
        Self {
            client_id: client.public_id().to_owned(),
            client_name: client.name.clone(),
            redirect_uris: wanted.iter().filter(|uri| client.allows_redirect_uri(uri)).cloned().collect(),
            grant_types: client.grant_types.iter().map(name).collect(),
            response_types: ["code"],
            token_endpoint_auth_method: AuthMethod::None,
        }
    }
}

impl OAuthService {
    /// Chooses the client that allows most of the redirect URIs. Among equals it takes the one with the fewest https URIs, so
    /// that an unknown local agent does not appear under the name of a product.
    ///
    /// # Errors
    /// `tenant_not_found`, `invalid_redirect_uri`; `invalid_parameter` if the tenant is ambiguous.
    pub fn register_agent(
        &self,
        tenant_hint: &TenantHint,
        request: &AgentRegistrationRequest,
    ) -> Result<AgentRegistration> {
        let (entry, wanted) = (self.find_page_tenant(tenant_hint, None)?.entry, &request.redirect_uris);
        if !(1..=MAX_REDIRECT_URIS).contains(&wanted.len()) {
            return Err(Error::new(Code::InvalidRedirectUri)
                .detail(format!("redirect_uris must have 1 to {MAX_REDIRECT_URIS} items")));
        }
        let best = entry
            .clients
            .values()
            .filter(|client| client.open_registration && check_client(&entry, client).is_ok())
            .map(|client| {
                (
                    AgentRegistration::of(client, wanted),
                    client.redirect_uris.iter().filter(|uri| uri.starts_with("https:")).count(),
                )
            })
            .filter(|(answer, _)| !answer.redirect_uris.is_empty())
            .min_by_key(|(answer, hosted)| (Reverse(answer.redirect_uris.len()), *hosted));
        best.map(|(answer, _)| answer).ok_or_else(|| {
            // A query may have secrets in it.
            let sent: Vec<_> = wanted.iter().filter_map(|uri| uri.split(['?', '#']).next()).collect();
            Error::new(Code::InvalidRedirectUri)
                .detail("this agent is not allowed here: an administrator adds its redirect URI to a client with open_registration")
                .context(format!("it sent {}", truncate_visible(&sent.join(" "), 256)))
        })
    }
}
