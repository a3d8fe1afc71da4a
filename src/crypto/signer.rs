//! Opened signing keys. Each key is opened once per process (AES-GCM, PKCS#8, check of the public half) and then
//! found without a lock.
//!
//! The caller passes the key's document; its view says which key is active.

use std::collections::HashMap;
use std::sync::{Arc, OnceLock};

use arc_swap::ArcSwap;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hellojohn_control::documents::{Alg, PublicJwk, SigningKey};
use hellojohn_control::{Kid, Slug};
use jsonwebtoken::{Algorithm, Header};
use serde::Serialize;

use super::jwt::{AccessClaims, MAX_TOKEN_BYTES, TokenType};
use super::keys::{self, KeyError, PrivateKey};
use super::paseto::PasetoKey;
use super::sealed::Sealer;

/// Room for a usual token, so that its buffers do not grow.
const USUAL_BYTES: usize = 1024;

/// Why a token cannot be signed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SignError {
    /// The token would be longer than verifiers accept.
    #[error(
        "the claims make a token of {0} bytes, more than the {MAX_TOKEN_BYTES} that verifiers accept; ask for fewer scopes or give the user fewer roles"
    )]
    TooLarge(usize),
    /// The claims are no JSON object or the key was refused.
    #[error("the token cannot be signed: {0}")]
    Refused(String),
}

/// An opened private key. `Debug` hides the key.
#[derive(Debug)]
pub struct SigningKeyHandle {
    kid: Kid,
    alg: Alg,
    key: PrivateKey,
    public_jwk: PublicJwk,
    paseto: Option<PasetoKey>,
    /// The encoded headers, by [`TokenType`].
    access_header: OnceLock<String>,
    id_header: OnceLock<String>,
    logout_header: OnceLock<String>,
}

impl SigningKeyHandle {
    /// The key id that goes into the header.
    pub fn kid(&self) -> &Kid {
        &self.kid
    }

    /// The key's algorithm.
    pub fn alg(&self) -> Alg {
        self.alg
    }

    /// Signs an access token.
    pub fn sign_access(&self, claims: &AccessClaims) -> Result<String, SignError> {
        self.sign(TokenType::Access, claims)
    }

    /// Signs an access token with the header `typ: JWT`, for libraries that refuse `at+jwt`. It verifies only if its claims
    /// are [marked](AccessClaims::mark_as_bearer).
    pub fn sign_access_as_plain_jwt(&self, claims: &AccessClaims) -> Result<String, SignError> {
        self.sign(TokenType::Id, claims)
    }

    /// The PASETO key that is derived from this key. Only an EdDSA key has one.
    pub fn paseto(&self) -> Option<&PasetoKey> {
        self.paseto.as_ref()
    }

    /// Signs an access token with [`Self::paseto`].
    pub fn sign_paseto(&self, claims: &AccessClaims) -> Result<String, SignError> {
        let key = self.paseto().ok_or_else(|| refused("only an EdDSA key has a PASETO key"))?;
        check_length(key.sign_access(&self.kid, claims).map_err(refused)?)
    }

    /// Signs `claims`, which must serialise to a JSON object, as a compact JWS (RFC 7515 §3.1).
    pub fn sign<T: Serialize>(&self, typ: TokenType, claims: &T) -> Result<String, SignError> {
        let mut token = String::with_capacity(USUAL_BYTES);
        token.push_str(self.encoded_header(typ)?);
        token.push('.');
        append(&mut token, claims)?;
        let signature = self.key.sign(token.as_bytes()).map_err(refused)?;
        token.push('.');
        URL_SAFE_NO_PAD.encode_string(signature, &mut token);
        check_length(token)
    }

    fn encoded_header(&self, typ: TokenType) -> Result<&str, SignError> {
        let kept = match typ {
            TokenType::Access => &self.access_header,
            TokenType::Id => &self.id_header,
            TokenType::Logout => &self.logout_header,
        };
        if let Some(encoded) = kept.get() {
            return Ok(encoded);
        }
        let mut header = Header::new(match self.alg {
            Alg::EdDsa => Algorithm::EdDSA,
            Alg::Es256 => Algorithm::ES256,
            Alg::Rs256 => Algorithm::RS256,
        });
        header.typ = Some(typ.as_str().to_owned());
        header.kid = Some(self.kid.as_str().to_owned());
        let mut encoded = String::new();
        append(&mut encoded, &header)?;
        Ok(kept.get_or_init(|| encoded))
    }
}

fn check_length(token: String) -> Result<String, SignError> {
    if token.len() > MAX_TOKEN_BYTES { Err(SignError::TooLarge(token.len())) } else { Ok(token) }
}

/// Appends base64url of the JSON of `part` (RFC 7515 §7.1).
fn append<T: Serialize>(token: &mut String, part: &T) -> Result<(), SignError> {
    let mut json = Vec::with_capacity(USUAL_BYTES);
    serde_json::to_writer(&mut json, part).map_err(refused)?;
    URL_SAFE_NO_PAD.encode_string(json, token);
    Ok(())
}

fn refused(error: impl std::fmt::Display) -> SignError {
    SignError::Refused(error.to_string())
}

/// By tenant and kid: another tenant cannot use an opened key by its kid.
type OpenedKeys = HashMap<(Option<Slug>, Kid), Arc<SigningKeyHandle>>;

/// Opens signing keys and caches them. Reading takes no lock. [`KeyOpener::remove_old`] removes keys that no longer
/// exist.
#[derive(Debug)]
pub struct KeyOpener {
    sealer: Arc<Sealer>,
    opened: ArcSwap<OpenedKeys>,
}

impl KeyOpener {
    /// An opener with the signing master key.
    pub fn new(sealer: Arc<Sealer>) -> Self {
        Self { sealer, opened: ArcSwap::default() }
    }

    /// The opened `key` of `tenant` (`None`: the global set). A key that cannot be opened is tried again next time,
    /// because its document may be repaired.
    pub fn open(&self, tenant: Option<&Slug>, key: &SigningKey) -> Result<Arc<SigningKeyHandle>, KeyError> {
        let cache_key = (tenant.cloned(), key.kid.clone());
        // An import can give the kid of a deleted key to another one.
        if let Some(handle) = self.opened.load().get(&cache_key)
            && handle.public_jwk == key.public_jwk
        {
            return Ok(Arc::clone(handle));
        }
        let private = keys::open_key(&self.sealer, tenant, key)?;
        let paseto = match &private {
            PrivateKey::Ed25519(pair) => Some(PasetoKey::derive_from(pair)?),
            PrivateKey::P256(_) | PrivateKey::Rsa(_) => None,
        };
        let handle = Arc::new(SigningKeyHandle {
            kid: key.kid.clone(),
            alg: key.alg,
            key: private,
            public_jwk: key.public_jwk.clone(),
            paseto,
            access_header: OnceLock::new(),
            id_header: OnceLock::new(),
            logout_header: OnceLock::new(),
        });
        self.opened.rcu(|current| {
            let mut next = OpenedKeys::clone(current);
            next.insert(cache_key.clone(), Arc::clone(&handle));
            next
        });
        Ok(handle)
    }

    /// Removes the opened keys for which `exists` is false. Call it when the view changes.
    pub fn remove_old(&self, exists: &dyn Fn(Option<&Slug>, &Kid) -> bool) {
        let keep = |(tenant, kid): &(Option<Slug>, Kid)| exists(tenant.as_ref(), kid);
        if self.opened.load().keys().all(keep) {
            return;
        }
        self.opened.rcu(|current| {
            let mut next = OpenedKeys::clone(current);
            next.retain(|cache_key, _| keep(cache_key));
            next
        });
    }

    /// How many keys are open.
    pub fn len(&self) -> usize {
        self.opened.load().len()
    }

    /// Whether no key is open.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

#[cfg(test)]
mod tests {
    use hellojohn_control::Sealed;
    use hellojohn_domain::runtime::rng::OsRng;

    use super::super::keys::generate_eddsa_key;
    use super::super::keys::tests::{document, sealer};
    use super::*;

    fn opener() -> KeyOpener {
        KeyOpener::new(Arc::new(sealer()))
    }

    #[test]
    fn a_key_is_opened_once() {
        let opener = opener();
        let key = document(generate_eddsa_key(&OsRng, &sealer(), None).unwrap());
        let first = opener.open(None, &key).unwrap();
        // The second time the sealed value is not read.
        let unreadable = SigningKey { private_key: Sealed::parse("GCMV1:0:x").unwrap(), ..key };
        let second = opener.open(None, &unreadable).unwrap();
        assert!(Arc::ptr_eq(&first, &second));
        assert_eq!(opener.len(), 1);
    }

    #[test]
    fn an_opened_key_is_not_handed_to_another_tenant() {
        let opener = opener();
        let (acme, evil) = (Slug::parse("acme").unwrap(), Slug::parse("evil").unwrap());
        let key = document(generate_eddsa_key(&OsRng, &sealer(), Some(&acme)).unwrap());
        opener.open(Some(&acme), &key).unwrap();
        assert!(matches!(opener.open(Some(&evil), &key), Err(KeyError::Open { .. })));
        assert!(matches!(opener.open(None, &key), Err(KeyError::Open { .. })));
        assert_eq!(opener.len(), 1);
    }

    #[test]
    fn pruning_keeps_only_keys_that_exist() {
        let opener = opener();
        let keys = [(); 3].map(|()| document(generate_eddsa_key(&OsRng, &sealer(), None).unwrap()));
        for key in &keys {
            opener.open(None, key).unwrap();
        }
        opener.remove_old(&|tenant, kid| tenant.is_none() && *kid == keys[1].kid);
        assert_eq!(opener.len(), 1);
        opener.remove_old(&|_, _| false);
        assert!(opener.is_empty());
    }

    #[test]
    fn threads_that_race_lose_no_key() {
        let opener = opener();
        let keys: Vec<_> =
            (0..8).map(|_| document(generate_eddsa_key(&OsRng, &sealer(), None).unwrap())).collect();
        std::thread::scope(|scope| {
            for key in &keys {
                let opener = &opener;
                scope.spawn(move || opener.open(None, key).unwrap());
            }
        });
        assert_eq!(opener.len(), keys.len());
    }

    #[test]
    fn debug_of_a_handle_shows_no_key_material() {
        let key = document(generate_eddsa_key(&OsRng, &sealer(), None).unwrap());
        let handle = opener().open(None, &key).unwrap();
        let shown = format!("{handle:?}");
        assert!(shown.contains("redacted") && shown.contains(key.kid.as_str()), "{shown}");
    }

    #[test]
    fn a_token_that_no_verifier_would_accept_is_not_signed() {
        let key = document(generate_eddsa_key(&OsRng, &sealer(), None).unwrap());
        let handle = opener().open(None, &key).unwrap();
        let claims = serde_json::json!({"roles": vec!["r".repeat(64); 200]});
        assert!(matches!(handle.sign(TokenType::Access, &claims), Err(SignError::TooLarge(_))));
    }
}
