//! Access tokens for a login by XOAUTH2, fetched from the token endpoint and kept until shortly before they end.

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use hellojohn_crypto::secret::SecretString;
use serde::Deserialize;
use sha2::{Digest as _, Sha256};

use crate::outbound::{OutboundClient, oauth_error};

/// The life of a token whose answer names none.
const USUAL_LIFE: u32 = 300;
/// A token is not used in its last minute.
const MARGIN: Duration = Duration::from_secs(60);

/// How to get an access token: by the client's credentials (RFC 6749 §4.4) or by a refresh token (§6).
#[derive(Debug, Clone)]
pub struct MailGrant {
    pub token_url: String,
    pub client_id: String,
    pub client_secret: Option<SecretString>,
    pub refresh_token: Option<SecretString>,
    pub scope: Option<String>,
}

impl MailGrant {
    fn form(&self) -> Vec<(&'static str, &str)> {
        let grant = if self.refresh_token.is_some() { "refresh_token" } else { "client_credentials" };
        let fields = [
            ("grant_type", Some(grant)),
            ("client_id", Some(self.client_id.as_str())),
            ("client_secret", self.client_secret.as_ref().map(SecretString::expose)),
            ("refresh_token", self.refresh_token.as_ref().map(SecretString::expose)),
            ("scope", self.scope.as_deref()),
        ];
        fields.into_iter().filter_map(|(name, value)| Some((name, value?))).collect()
    }

    /// Covers the secrets, so that nobody gets the token of another tenant by naming its client.
    fn key(&self) -> [u8; 32] {
        let mut hash = Sha256::new();
        for (name, value) in self.form().into_iter().chain([("url", self.token_url.as_str())]) {
            hash.update(name);
            hash.update(Sha256::digest(value));
        }
        hash.finalize().into()
    }
}

/// RFC 6749 §5.1.
#[derive(Deserialize)]
struct GrantedToken {
    access_token: SecretString,
    /// A text at some servers.
    expires_in: Option<serde_json::Value>,
}

#[derive(Debug)]
pub(super) struct AccessTokens {
    outbound: OutboundClient,
    kept: Mutex<HashMap<[u8; 32], (SecretString, Instant)>>,
}

impl AccessTokens {
    pub(super) fn new(outbound: OutboundClient) -> Self {
        Self { outbound, kept: Mutex::default() }
    }

    /// # Errors
    /// Why there is none, without a secret.
    pub(super) async fn get(&self, grant: &MailGrant) -> Result<SecretString, String> {
        let (key, now) = (grant.key(), Instant::now());
        if let Some((token, _)) = self.kept().get(&key).filter(|(_, ends)| now < *ends) {
            return Ok(token.clone());
        }
        let call = self.outbound.post(&grant.token_url, &grant.form()).map_err(|error| error.to_string())?;
        let answer = call.accept("application/json").send().await.map_err(|error| error.to_string())?;
        let granted: GrantedToken = serde_json::from_slice(&answer.body)
            .map_err(|_| format!("refused with {} {}", answer.status, oauth_error::of_body(&answer.body)))?;
        let life = granted.expires_in.and_then(|life| life.to_string().trim_matches('"').parse().ok());
        let ends = now + Duration::from_secs(life.unwrap_or(USUAL_LIFE).into()).saturating_sub(MARGIN);
        let mut kept = self.kept();
        kept.retain(|_, (_, ends)| now < *ends);
        kept.insert(key, (granted.access_token.clone(), ends));
        Ok(granted.access_token)
    }

    /// Drops a token that the mail server has refused.
    pub(super) fn forget(&self, grant: &MailGrant) {
        self.kept().remove(&grant.key());
    }

    fn kept(&self) -> MutexGuard<'_, HashMap<[u8; 32], (SecretString, Instant)>> {
        self.kept.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
