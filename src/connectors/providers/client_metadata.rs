//! Client ID metadata documents (draft-ietf-oauth-client-id-metadata-document), cached like the documents of issuers.
//!
//! Only the redirect URIs are used. The administrator's client decides about name, logo, scopes and grants.

use std::sync::Arc;
use std::time::Duration;

use hellojohn_control::Slug;
use hellojohn_control::validate::DocumentErrors;
use hellojohn_domain::runtime::clock::Clock;
use serde::Deserialize;

use super::issuer_documents::DocumentCache;
use super::{ProviderError, ProviderResult};
use crate::outbound::OutboundClient;

const WHAT: &str = "client ID metadata document";
/// The limit that the draft recommends.
const MAX_BYTES: usize = 5 * 1024;
/// How long the last document serves while its host fails.
const MAX_AGE_IN_OUTAGE: Duration = Duration::from_secs(24 * 60 * 60);

#[derive(Deserialize)]
struct ClientMetadataDocument {
    client_id: String,
    redirect_uris: Vec<String>,
    token_endpoint_auth_method: Option<String>,
    #[serde(default)]
    token_endpoint_auth_methods_supported: Vec<String>,
}

/// The redirect URIs that agents publish.
#[derive(Debug)]
pub struct ClientMetadataCache {
    outbound: OutboundClient,
    clock: Arc<dyn Clock>,
    documents: DocumentCache<Vec<String>>,
}

impl ClientMetadataCache {
    /// Sends its calls through `outbound`.
    pub fn new(outbound: OutboundClient, clock: Arc<dyn Clock>) -> Self {
        Self { outbound, clock, documents: DocumentCache::default() }
    }

    /// The acceptable redirect URIs of the document. `url` must come from the configuration.
    pub async fn redirect_uris(&self, tenant: &Slug, url: &str) -> ProviderResult<Arc<Vec<String>>> {
        self.documents
            .place(Some(tenant), url)
            .get(WHAT, self.clock.as_ref(), None, self.fetch(tenant, url))
            .await
    }

    /// What serves in place of [`Self::redirect_uris`] during an outage.
    pub fn last_redirect_uris(&self, tenant: &Slug, url: &str) -> Option<Arc<Vec<String>>> {
        self.documents.place(Some(tenant), url).fetched_within(MAX_AGE_IN_OUTAGE, self.clock.now())
    }

    async fn fetch(&self, tenant: &Slug, url: &str) -> ProviderResult<Vec<String>> {
        let failed = |error| ProviderError::Call { what: WHAT, error };
        let call = self.outbound.get(url).map_err(failed)?;
        let answer = call.accept("application/json").send().await.map_err(failed)?;
        let read = match answer.status {
            200 => read_redirect_uris(url, &answer.body),
            404 | 410 => Err("it does not exist"),
            _ => return Err(ProviderError::refused(WHAT, &answer)),
        };
        read.map_err(|why| {
            // This is no outage: the owner has withdrawn the last document.
            self.documents.place(Some(tenant), url).forget();
            ProviderError::invalid_answer(WHAT, why)
        })
    }
}

fn read_redirect_uris(url: &str, body: &[u8]) -> Result<Vec<String>, &'static str> {
    if body.len() > MAX_BYTES {
        return Err("it is longer than 5 KiB");
    }
    let mut document: ClientMetadataDocument =
        serde_json::from_slice(body).map_err(|_| "it is no JSON object with client_id and redirect_uris")?;
    if document.client_id != url {
        return Err("its client_id differs from its URL");
    }
    let is_public = document.token_endpoint_auth_method.as_deref().is_none_or(|method| method == "none")
        || document.token_endpoint_auth_methods_supported.iter().any(|method| method == "none");
    if !is_public {
        return Err("it does not allow the token_endpoint_auth_method none");
    }
    document.redirect_uris.retain(|uri| {
        let mut errors = DocumentErrors::default();
        errors.redirect_uri("", uri);
        errors.into_result().is_ok()
    });
    Ok(document.redirect_uris)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    const URL: &str = "https://agent.example/client.json";
    const CALLBACK: &str = "http://localhost/callback";

    fn read_with(fields: &Value) -> Result<Vec<String>, &'static str> {
        let mut document = json!({"client_id": URL, "redirect_uris": [CALLBACK], "grant_types": ["unknown"]});
        document.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
        read_redirect_uris(URL, document.to_string().as_bytes())
    }

    #[test]
    fn a_metadata_document_must_be_its_own_small_and_for_a_public_client() {
        for good in [
            json!({"redirect_uris": ["javascript:alert(1)", "http://agent.example/cb", "cursor://cb", CALLBACK]}),
            json!({"token_endpoint_auth_method": "private_key_jwt", "token_endpoint_auth_methods_supported": ["none"]}),
        ] {
            assert_eq!(read_with(&good).unwrap(), [CALLBACK]);
        }
        for bad in [
            json!({"client_id": "https://other.example/client.json"}),
            json!({"redirect_uris": CALLBACK}),
            json!({"token_endpoint_auth_method": "private_key_jwt"}),
            json!({"token_endpoint_auth_method": "client_secret_basic"}),
            json!({"client_name": "x".repeat(MAX_BYTES)}),
        ] {
            assert!(read_with(&bad).is_err(), "{bad}");
        }
    }
}
