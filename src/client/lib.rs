//! The client of the HTTP API that the commands use.
//!
//! Decides where credentials may go. The HTTP library follows no redirects: it could drop the `Authorization`
//! header, or send it to another host. No credential is printed, and every wait has a limit.
//!
//! A node that does not lead answers a write with 409 and `X-Leader-URL`; the call is then made at that
//! address, at most [`MAX_HOPS`] times, with credentials for allowed hosts only. While no leader is known the
//! call is repeated from its first address, a limited number of times with jittered pauses. So is a write of the
//! control plane whose outcome is unknown: it carries an `Idempotency-Key` and has one effect.

mod answer;
mod calls;
mod error;
mod hosts;
mod login;
mod oauth;
mod own_listener;
mod request;
mod transport;

#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

pub use answer::ApiAnswer;
pub use error::{ApiRefusal, CallError};
use hellojohn_api::{UntypedCall, Verb};
use hellojohn_config::value::url::BaseUrl;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::runtime::rng::{self, Rng};
pub use hosts::AllowedHosts;
pub use login::PasswordLogin;
pub use oauth::{TokenClient, secret_in};
use reqwest::header::HeaderValue;
use serde_json::json;

use self::request::{OutgoingRequest, is_repeatable, takes_key};

/// Most times that a call is sent on to a leader.
pub const MAX_HOPS: u32 = 3;

/// How long the client waits.
#[derive(Debug, Clone, Copy)]
pub struct RetryLimits {
    /// For a connection.
    pub connect: Duration,
    /// For one answer as a whole. A key rotation may take 15 seconds.
    pub answer: Duration,
    /// How often a call is repeated while no leader is known.
    pub retries: u32,
    /// Longest pause between two tries, whatever `Retry-After` says.
    pub longest_pause: Duration,
}

impl Default for RetryLimits {
    fn default() -> Self {
        Self {
            connect: Duration::from_secs(5),
            answer: Duration::from_secs(30),
            retries: 5,
            longest_pause: Duration::from_secs(3),
        }
    }
}

/// A condition on the document that is written (RFC 9110 §13.1).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Condition {
    /// None.
    Always,
    /// It must not exist yet.
    Absent,
}

/// The client.
pub struct ApiClient {
    http: reqwest::Client,
    /// For the first address, where that is the node whose certificate is known.
    own: Option<reqwest::Client>,
    base: BaseUrl,
    hosts: AllowedHosts,
    authorization: Option<HeaderValue>,
    patience: RetryLimits,
    rng: Arc<dyn Rng>,
    /// The newest log index of any answer. Reads wait for it, so that they see our own writes.
    seen: AtomicU64,
}

impl std::fmt::Debug for ApiClient {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Api").field("base", &self.base.as_str()).finish_non_exhaustive()
    }
}

impl ApiClient {
    /// A client of the node or load balancer at `base`, without credentials.
    pub fn new(
        base: BaseUrl,
        hosts: AllowedHosts,
        patience: RetryLimits,
        rng: Arc<dyn Rng>,
    ) -> Result<Self, CallError> {
        // With these options only a machine without CA certificates fails, and plain HTTP needs none.
        let http = match http_client(patience).build() {
            Ok(http) => http,
            Err(_) if base.is_https() && !base.is_loopback() => return Err(CallError::NoAuthorities),
            Err(_) => built(http_client(patience).tls_certs_only([]))?,
        };
        Ok(Self { http, own: None, base, hosts, authorization: None, patience, rng, seen: AtomicU64::new(0) })
    }

    /// The first address is the node of this machine that has this certificate chain (PEM).
    pub fn with_own_certificate(mut self, chain: &str) -> Result<Self, CallError> {
        let tls = own_listener::tls_config(chain).map_err(CallError::Client)?;
        self.own = Some(built(http_client(self.patience).tls_backend_preconfigured(tls))?);
        Ok(self)
    }

    /// With a bearer token (RFC 6750) for every call.
    pub fn with_bearer(mut self, token: &SecretString) -> Result<Self, CallError> {
        let token = token.expose();
        let b64token = token.bytes().all(|b| b.is_ascii_alphanumeric() || b"-._~+/=".contains(&b));
        if token.is_empty() || !b64token {
            return Err(CallError::Bearer);
        }
        let mut value = HeaderValue::from_str(&format!("Bearer {token}")).map_err(|_| CallError::Bearer)?;
        value.set_sensitive(true);
        self.authorization = Some(value);
        Ok(self)
    }

    /// The address that calls begin at.
    pub fn base(&self) -> &BaseUrl {
        &self.base
    }

    /// Makes a call, following the leader and waiting for one.
    async fn call(
        &self,
        call: &UntypedCall,
        condition: Condition,
        file: Option<&[u8]>,
    ) -> Result<ApiAnswer, CallError> {
        let (key, empty) = (takes_key(call).then(|| rng::uuid(self.rng.as_ref()).to_string()), json!({}));
        let mut request =
            OutgoingRequest { condition, file, key: key.as_deref(), ..OutgoingRequest::of(call) };
        if call.spec.verb == Verb::Get {
            request.min_index = self.seen.load(Ordering::Relaxed);
        } else if call.spec.verb == Verb::Post && file.is_none() {
            // Some proxies refuse a POST without a length.
            request.body = request.body.or(Some(&empty));
        }
        let mut tries = 0;
        loop {
            let error = match self.follow(&request).await {
                Ok(answer) => {
                    self.seen.fetch_max(answer.index.unwrap_or(0), Ordering::Relaxed);
                    return Ok(answer);
                }
                Err(error) => error,
            };
            let Some(wait) = error.try_again_after(is_repeatable(call)) else { return Err(error) };
            if tries >= self.patience.retries {
                return Err(error);
            }
            tries += 1;
            tokio::time::sleep(self.pause(wait)).await;
        }
    }

    /// Sends a call to the first address, and to the leader if the answer names it.
    async fn follow(&self, request: &OutgoingRequest<'_>) -> Result<ApiAnswer, CallError> {
        let mut target = self.base.clone();
        for hop in 0..=MAX_HOPS {
            let refusal = match self.send_to(&target, request).await {
                Err(CallError::Refused(refusal)) if refusal.is_follower() => refusal,
                // The named leader is gone. The call did not reach it, and another node may lead by now.
                Err(CallError::Unreachable { url, reason }) if hop > 0 => {
                    return Err(CallError::LeaderGone { url, reason });
                }
                other => return other,
            };
            target = self.hosts.leader(&target, &refusal)?;
        }
        Err(CallError::TooManyHops)
    }

    /// A random part of the pause: from half of it to all of it.
    fn pause(&self, wanted: Duration) -> Duration {
        let longest = wanted.min(self.patience.longest_pause);
        let half = longest / 2;
        half + half * u32::from(rng::bytes::<1>(self.rng.as_ref())[0]) / 255
    }
}

fn http_client(patience: RetryLimits) -> reqwest::ClientBuilder {
    reqwest::Client::builder()
        // The tests' build has HTTP/2, and would otherwise offer it.
        .http1_only()
        .redirect(reqwest::redirect::Policy::none())
        // A proxy of the environment would see the credentials of every http:// call.
        .no_proxy()
        .connect_timeout(patience.connect)
        .timeout(patience.answer)
        .user_agent(concat!("hellojohn-cli/", env!("CARGO_PKG_VERSION")))
}

fn built(client: reqwest::ClientBuilder) -> Result<reqwest::Client, CallError> {
    client.build().map_err(|error| CallError::Client(error.to_string()))
}
