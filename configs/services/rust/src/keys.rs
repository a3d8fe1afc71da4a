use std::time::{Duration, Instant};

use jsonwebtoken::DecodingKey;
use jsonwebtoken::jwk::JwkSet;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use tokio::sync::{Mutex, RwLock};

pub struct Timing {
    /// The pause between fetches keeps forged tokens from flooding the issuer.
    pub cooldown: Duration,
    pub refresh_after: Duration,
    /// While fetches fail, the keys count until this age.
    pub keep_for: Duration,
}

pub const TIMING: Timing = Timing {
    cooldown: Duration::from_secs(5),
    refresh_after: Duration::from_secs(600),
    keep_for: Duration::from_secs(86_400),
};

/// The issuer's public keys.
pub struct KeyCache {
    url: String,
    timing: Timing,
    /// Has a lock of its own, so that tokens with a known key do not wait for a fetch.
    current: RwLock<Option<(Instant, JwkSet)>>,
    fetches: Mutex<Fetches>,
}

struct Fetches {
    next: Instant,
    last_failed: bool,
}

pub struct FetchFailed;

#[derive(Deserialize)]
struct Discovery {
    jwks_uri: String,
}

impl KeyCache {
    pub async fn discover(issuer: &str, timing: Timing) -> reqwest::Result<Self> {
        let base = issuer.trim_end_matches('/');
        let discovery: Discovery = get_json(&format!("{base}/.well-known/openid-configuration")).await?;
        let fetches = Mutex::new(Fetches { next: Instant::now(), last_failed: false });
        Ok(Self { url: discovery.jwks_uri, timing, current: RwLock::new(None), fetches })
    }

    /// An unknown id causes a fetch, because the issuer may have rotated its keys.
    pub async fn find(&self, kid: &str) -> Result<Option<DecodingKey>, FetchFailed> {
        if let Some(key) = self.cached(kid, self.timing.refresh_after).await {
            return Ok(Some(key));
        }
        // While one request waits for the issuer, the others use the old keys.
        let old = self.cached(kid, self.timing.keep_for).await;
        let mut fetches = match self.fetches.try_lock() {
            Ok(fetches) => fetches,
            Err(_) if old.is_some() => return Ok(old),
            Err(_) => self.fetches.lock().await,
        };
        if Instant::now() >= fetches.next {
            let fetched = get_json::<JwkSet>(&self.url).await;
            let last_failed = fetched.is_err();
            match fetched {
                Ok(keys) => *self.current.write().await = Some((Instant::now(), keys)),
                Err(error) => eprintln!("cannot fetch the keys: {error}"),
            }
            *fetches = Fetches { next: Instant::now() + self.timing.cooldown, last_failed };
        }
        let key = self.cached(kid, self.timing.keep_for).await;
        if key.is_none() && fetches.last_failed { Err(FetchFailed) } else { Ok(key) }
    }

    async fn cached(&self, kid: &str, max_age: Duration) -> Option<DecodingKey> {
        let current = self.current.read().await;
        let (_, keys) = current.as_ref().filter(|(fetched, _)| fetched.elapsed() < max_age)?;
        DecodingKey::from_jwk(keys.find(kid)?).ok()
    }
}

async fn get_json<T: DeserializeOwned>(url: &str) -> reqwest::Result<T> {
    let client = reqwest::Client::builder().timeout(Duration::from_secs(5)).build()?;
    client.get(url).send().await?.error_for_status()?.json().await
}
