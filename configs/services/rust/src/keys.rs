use std::time::{Duration, Instant};

use jsonwebtoken::DecodingKey;
use jsonwebtoken::jwk::JwkSet;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use tokio::sync::{Mutex, RwLock};

const KEY_LIFETIME: Duration = Duration::from_secs(600);

/// The issuer's public keys.
pub struct KeyCache {
    url: String,
    cooldown: Duration,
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
    /// The cooldown between fetches keeps forged tokens from flooding the issuer.
    pub async fn discover(issuer: &str, cooldown: Duration) -> reqwest::Result<Self> {
        let discovery: Discovery = get_json(&format!("{issuer}/.well-known/openid-configuration")).await?;
        let fetches = Mutex::new(Fetches { next: Instant::now(), last_failed: false });
        Ok(Self { url: discovery.jwks_uri, cooldown, current: RwLock::new(None), fetches })
    }

    /// An unknown id causes a fetch, because the issuer may have rotated its keys.
    pub async fn find(&self, kid: &str) -> Result<Option<DecodingKey>, FetchFailed> {
        if let Some(key) = self.cached(kid).await {
            return Ok(Some(key));
        }
        let mut fetches = self.fetches.lock().await;
        if Instant::now() >= fetches.next {
            let fetched = get_json::<JwkSet>(&self.url).await;
            let last_failed = fetched.is_err();
            match fetched {
                Ok(keys) => *self.current.write().await = Some((Instant::now(), keys)),
                Err(error) => eprintln!("cannot fetch the keys: {error}"),
            }
            *fetches = Fetches { next: Instant::now() + self.cooldown, last_failed };
        }
        if fetches.last_failed { Err(FetchFailed) } else { Ok(self.cached(kid).await) }
    }

    async fn cached(&self, kid: &str) -> Option<DecodingKey> {
        let current = self.current.read().await;
        let (_, keys) = current.as_ref().filter(|(fetched, _)| fetched.elapsed() < KEY_LIFETIME)?;
        DecodingKey::from_jwk(keys.find(kid)?).ok()
    }
}

async fn get_json<T: DeserializeOwned>(url: &str) -> reqwest::Result<T> {
    let client = reqwest::Client::builder().timeout(Duration::from_secs(5)).build()?;
    client.get(url).send().await?.error_for_status()?.json().await
}
