//! Verifies a client secret that can be guessed (RFC 6749 §2.3.1 requires a protection against brute force).
//!
//! A guess is counted by IP address and by client, and is then hashed slowly. An IP address that has proven the secret
//! repeats it without hash and limit, so the guesses of strangers do not lock the application out.

use std::net::IpAddr;
use std::sync::{Mutex, MutexGuard, PoisonError};

use hellojohn_control::Slug;
use hellojohn_control::documents::SecretHash;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::runtime::shared_cache::SharedCache;
use sha2::{Digest as _, Sha256};
use subtle::ConstantTimeEq as _;

use crate::access::valid_hashes;
use crate::oauth::OAuthService;
use crate::request::limits::{LimitedAccount, LimitedAction, network};
use crate::request::login_target::TenantClient;
use crate::{Code, Error, Result};

/// Most pairs of a secret and an IP address that a node remembers.
const MOST: usize = 4096;

/// The SHA-256 of each proven secret, by its stored hash and the network that has proven it.
type ProvenSecretCache = SharedCache<(SecretHash, [u8; 9]), SecretHash, MOST>;

/// The short secrets that were proven at this node. They are in memory only.
#[derive(Debug, Default)]
pub struct ProvenSecrets(Mutex<ProvenSecretCache>);

impl ProvenSecrets {
    fn lock(&self) -> MutexGuard<'_, ProvenSecretCache> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The fast hashes of those stored secrets that this IP address has proven.
    fn find(&self, stored: &[SecretHash], ip: IpAddr) -> Vec<SecretHash> {
        let mut cache = self.lock();
        stored.iter().filter_map(|hash| cache.get(&(*hash, network(ip))).copied()).collect()
    }

    fn remember(&self, tenant: &Slug, stored: SecretHash, ip: IpAddr, fast: SecretHash) {
        self.lock().insert(Some(tenant), (stored, network(ip)), fast);
    }

    fn forget(&self, stored: &[SecretHash], ip: IpAddr) {
        let mut cache = self.lock();
        for hash in stored {
            cache.remove(&(*hash, network(ip)));
        }
    }
}

impl OAuthService {
    /// Whether the secret is a valid short one of the client.
    ///
    /// # Errors
    /// `too_many_requests`; `busy` when the hash pool is full.
    pub(super) async fn has_short_secret(
        &self,
        TenantClient { entry, client, .. }: &TenantClient,
        secret: &SecretString,
        ip: IpAddr,
    ) -> Result<bool> {
        let stored: Vec<_> = valid_hashes(client, self.0.clock.now()).filter(SecretHash::is_slow).collect();
        if stored.is_empty() {
            return Ok(false);
        }
        let fast = SecretHash::new(Sha256::digest(secret.expose().as_bytes()).into());
        let proven = self.0.proven_secrets.find(&stored, ip);
        if includes(&proven, &fast) {
            return Ok(true);
        }
        let slug = &entry.tenant.slug;
        let guess = async {
            let slow =
                self.0.hashes.hash_short_secret(slug, client.client_id.as_str(), secret.clone()).await?;
            // With this code the guess stays counted.
            if includes(&stored, &slow) { Ok(slow) } else { Err(Error::new(Code::InvalidCredentials)) }
        };
        let account = Some(LimitedAccount::Client(slug, &client.client_id));
        match self.0.limits.count_guess(LimitedAction::ClientSecret, ip, account, guess).await {
            Ok(slow) => {
                self.0.proven_secrets.remember(slug, slow, ip, fast);
                Ok(true)
            }
            Err(error) if error.code() == Code::InvalidCredentials => Ok(false),
            Err(error) => {
                // This guess was not counted. An attacker at the application's IP address could otherwise go on until
                // one passes.
                if !proven.is_empty() {
                    self.0.proven_secrets.forget(&stored, ip);
                }
                Err(error)
            }
        }
    }
}

fn includes(hashes: &[SecretHash], wanted: &SecretHash) -> bool {
    hashes.iter().any(|hash| bool::from(hash.digest().ct_eq(wanted.digest())))
}
