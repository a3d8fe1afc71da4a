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
mod error;
mod hosts;
mod login;
mod oauth;
mod own_listener;
mod transport;

#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

pub use answer::ApiAnswer;
pub use error::{ApiRefusal, CallError};
use hellojohn_config::value::url::BaseUrl;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::rng::{self, Rng};
pub use hosts::AllowedHosts;
pub use login::PasswordLogin;
pub use oauth::{TokenClient, secret_in};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use reqwest::Method;
use reqwest::header::HeaderValue;
use serde_json::Value;

/// Most times that a call is sent on to a leader.
pub const MAX_HOPS: u32 = 3;
/// Most items that a list is asked for at once.
const PAGE: u32 = 200;
/// Most pages of a list that are read.
const MAX_PAGES: u32 = 1_000;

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

/// What is sent, beside the address.
#[derive(Debug, Clone)]
pub(super) struct ApiCall<'a> {
    pub(super) method: Method,
    /// Path and query; made of parsed identifiers and of [`escaped`] texts.
    pub(super) path: &'a str,
    pub(super) body: Option<&'a Value>,
    /// The parameters for an OAuth endpoint.
    pub(super) form: Option<&'a [(&'a str, &'a str)]>,
    /// A body that is no JSON.
    pub(super) file: Option<&'a [u8]>,
    pub(super) condition: Condition,
    /// Wait until the answering node has applied this index; 0 for no wait.
    pub(super) min_index: u64,
    pub(super) credentials: bool,
    /// Makes the call known when it is repeated, where the server takes such a key.
    pub(super) key: Option<&'a str>,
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

    /// Reads a document.
    pub async fn get(&self, path: &str) -> Result<ApiAnswer, CallError> {
        let min_index = self.seen.load(Ordering::Relaxed);
        self.call(ApiCall { min_index, ..call(Method::GET, path) }).await
    }

    /// Reads a document that may not exist: `None` when the server says that nothing has that name.
    pub async fn find(&self, path: &str) -> Result<Option<ApiAnswer>, CallError> {
        match self.get(path).await {
            Ok(answer) => Ok(Some(answer)),
            Err(CallError::Refused(refusal)) if refusal.is_not_found() => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Reads every page of a list.
    pub async fn list(&self, path: &str) -> Result<Vec<Value>, CallError> {
        let mut items = Vec::new();
        let mut cursor = String::new();
        let joint = if path.contains('?') { '&' } else { '?' };
        for _ in 0..MAX_PAGES {
            let asked = match cursor.as_str() {
                "" => format!("{path}{joint}limit={PAGE}"),
                cursor => format!("{path}{joint}limit={PAGE}&cursor={cursor}"),
            };
            let mut answer = self.get(&asked).await?;
            match answer.body.get_mut("items").map(Value::take) {
                Some(Value::Array(page)) => items.extend(page),
                Some(_) | None => return Err(CallError::Strange("the list has no items".to_owned())),
            }
            match answer.body.get("next_cursor").and_then(Value::as_str) {
                // The cursor is an opaque text. It is sent back only if it needs no escaping.
                Some(next) if next.bytes().all(|b| b.is_ascii_alphanumeric() || b"-_".contains(&b)) => {
                    next.clone_into(&mut cursor);
                }
                Some(_) => return Err(CallError::Strange("the list has a cursor that is none".to_owned())),
                None => return Ok(items),
            }
        }
        Err(CallError::Strange(format!("the list has more than {MAX_PAGES} pages")))
    }

    /// Writes a document.
    pub async fn put(&self, path: &str, body: &Value, condition: Condition) -> Result<ApiAnswer, CallError> {
        self.call(ApiCall { body: Some(body), condition, ..call(Method::PUT, path) }).await
    }

    /// Asks for something to be done.
    pub async fn post(&self, path: &str, body: &Value) -> Result<ApiAnswer, CallError> {
        self.call(ApiCall { body: Some(body), ..call(Method::POST, path) }).await
    }

    /// Sends a file as the body.
    pub async fn post_file(&self, path: &str, file: &[u8]) -> Result<ApiAnswer, CallError> {
        self.call(ApiCall { file: Some(file), ..call(Method::POST, path) }).await
    }

    /// Removes a document.
    pub async fn delete(&self, path: &str) -> Result<ApiAnswer, CallError> {
        self.call(call(Method::DELETE, path)).await
    }

    /// Makes a call, following the leader and waiting for one, and tells what came of it.
    async fn call(&self, call: ApiCall<'_>) -> Result<ApiAnswer, CallError> {
        let key = takes_key(&call).then(|| rng::uuid(self.rng.as_ref()).to_string());
        let call = ApiCall { key: key.as_deref(), ..call };
        let mut tries = 0;
        loop {
            let error = match self.follow(&call).await {
                Ok(answer) => {
                    self.seen.fetch_max(answer.index.unwrap_or(0), Ordering::Relaxed);
                    return Ok(answer);
                }
                Err(error) => error,
            };
            let Some(wait) = error.try_again_after(call.key.is_some()) else { return Err(error) };
            if tries >= self.patience.retries {
                return Err(error);
            }
            tries += 1;
            tokio::time::sleep(self.pause(wait)).await;
        }
    }

    /// Sends a call to the first address, and to the leader if the answer names it.
    async fn follow(&self, call: &ApiCall<'_>) -> Result<ApiAnswer, CallError> {
        let mut target = self.base.clone();
        for hop in 0..=MAX_HOPS {
            let refusal = match self.send(&target, call).await {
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

/// A text as one segment of a path, or as a value in a query.
pub fn escaped(text: &str) -> String {
    utf8_percent_encode(text, NON_ALPHANUMERIC).to_string()
}

fn call(method: Method, path: &str) -> ApiCall<'_> {
    ApiCall {
        method,
        path,
        body: None,
        form: None,
        file: None,
        condition: Condition::Always,
        min_index: 0,
        credentials: true,
        key: None,
    }
}

/// Whether the call writes to the control plane: repeated with the same `Idempotency-Key`, it is applied once.
fn takes_key(call: &ApiCall<'_>) -> bool {
    let path = call.path.split('?').next().unwrap_or_default();
    let control = [
        "/v1/admin/tenants/",
        "/v1/admin/keys/",
        "/v1/admin/cluster/members",
        "/v1/admin/changes/",
        "/v1/admin/databases/",
    ];
    call.method != Method::GET
        && control.iter().any(|area| path.starts_with(area))
        && !path.ends_with("/revoke")
        && !call.path.ends_with("?soft=true")
        && !path.contains("/user-store/")
}

fn http_client(patience: RetryLimits) -> reqwest::ClientBuilder {
    reqwest::Client::builder()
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
