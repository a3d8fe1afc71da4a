//! Calls to the OAuth endpoints of a tenant.

use hellojohn_api::Verb;
use hellojohn_control::{ClientId, Slug};
use hellojohn_crypto::secret::SecretString;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::ApiClient;
use super::error::CallError;
use super::request::OutgoingRequest;

/// The client as which the command line gets its tokens.
#[derive(Debug, Serialize, Deserialize)]
pub struct TokenClient {
    pub tenant: Slug,
    pub client_id: ClientId,
}

impl ApiClient {
    /// Posts a form to an endpoint below `/oauth2`. It goes to the first URL only, because every node can answer.
    pub async fn post_oauth(
        &self,
        client: &TokenClient,
        endpoint: &str,
        params: &[(&str, &str)],
    ) -> Result<Value, CallError> {
        let path = format!("/t/{}/oauth2/{endpoint}", client.tenant);
        let mut form = vec![("client_id", client.client_id.as_str())];
        form.extend_from_slice(params);
        let request = OutgoingRequest {
            form: Some(form.as_slice()),
            credentials: false,
            ..OutgoingRequest::new(Verb::Post, &path)
        };
        Ok(self.send_to(self.base(), &request).await?.json)
    }
}

/// A code or token in the response of an OAuth endpoint.
pub fn secret_in(response: &Value, name: &str) -> Result<SecretString, CallError> {
    response[name]
        .as_str()
        .map(SecretString::from)
        .ok_or_else(|| CallError::Strange(format!("it has no {name}")))
}
