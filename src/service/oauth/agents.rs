//! Agents whose `client_id` is the URL of a metadata document.
//!
//! The URL stands for the client that has it as `metadata_url`. So strangers cannot make a node fetch anything, and codes,
//! sessions and consents belong to an ordinary client. Only the authorization endpoint reads the document.
//!
//! Any other URL stands for the tenant's open client for local agents, which gives no more than a registration. Such a URL is
//! never fetched. It appears in no token: an ID token with an API's URL in `aud` could pass at that API.

use std::sync::Arc;

use hellojohn_control::documents::Client;
use hellojohn_domain::audit::truncate_visible;

use super::client_authentication::{check_enabled, invalid_client};
use super::{OAuthService, TenantHint};
use crate::access::{ClientProof, PresentedClient};
use crate::request::login_target::TenantClient;
use crate::{Code, Error, Result};

/// No name of a client has a slash.
pub(super) fn is_metadata_url(client_id: &str) -> bool {
    client_id.starts_with("https://") || client_id.starts_with("http://")
}

fn unlisted_agent(url: &str) -> Error {
    Error::new(Code::ClientNotFound)
        .detail("this agent is not allowed here: an administrator adds a client with the agent's client_id as metadata_url")
        .context(format!("it sent {}", truncate_visible(url, 256)))
}

/// The error for a refused redirect URI. An agent with an unlisted document needs a client of its own, not another URI at
/// the client of all local agents.
pub(super) fn explain_refused_redirect(client: &Client, client_id: Option<&str>, error: Error) -> Error {
    client_id.filter(|id| is_metadata_url(id) && client.metadata_url.is_none()).map_or(error, unlisted_agent)
}

impl OAuthService {
    /// # Errors
    /// `tenant_not_found`, `client_not_found`; `invalid_parameter` if the tenant is ambiguous.
    pub(super) fn find_agent(&self, tenant_hint: &TenantHint, url: &str) -> Result<TenantClient> {
        let entry = self.find_page_tenant(tenant_hint, None)?.entry;
        let client = entry.client_with_metadata_url(url).or_else(|| entry.client_of_local_agents());
        let client = client.cloned().ok_or_else(|| unlisted_agent(url))?;
        Ok(TenantClient { view: self.0.plane.view(), entry, client })
    }

    /// An agent is a public client. Some send an assertion because discovery lists that method. It is not needed and gives
    /// no right, so it is not verified: a refresh would otherwise depend on the host of the agent's keys.
    ///
    /// # Errors
    /// `invalid_client`.
    pub(super) fn identify_agent(
        &self,
        tenant_hint: &TenantHint,
        presented: &PresentedClient,
    ) -> Result<TenantClient> {
        if matches!(presented.proof, ClientProof::Basic(_) | ClientProof::Post(_)) {
            return Err(invalid_client("an agent has no secret"));
        }
        let agent = self
            .find_agent(tenant_hint, &presented.client_id)
            .map_err(|error| invalid_client(error.code().as_str()))?;
        check_enabled(&agent)?;
        Ok(agent)
    }

    /// Adds the redirect URIs of the client's metadata document, if it has one.
    ///
    /// # Errors
    /// `provider_failed` if this node has no usable document.
    pub(super) async fn with_published_redirect_uris(&self, mut agent: TenantClient) -> Result<TenantClient> {
        let Some(url) = agent.client.metadata_url.as_deref() else { return Ok(agent) };
        let documents = &self.0.client_metadata;
        let published = match documents.redirect_uris(&agent.entry.tenant.slug, url).await {
            Ok(published) => published,
            Err(error) => {
                metrics::counter!("hellojohn_client_metadata_failures_total").increment(1);
                documents.last_redirect_uris(&agent.entry.tenant.slug, url).ok_or_else(|| {
                    Error::new(Code::ProviderFailed)
                        .detail("the document at the client's metadata_url cannot be used: try again, or add the agent's redirect URI to the client's redirect_uris here")
                        .context(error)
                })?
            }
        };
        Arc::make_mut(&mut agent.client).redirect_uris.extend_from_slice(&published);
        Ok(agent)
    }
}
