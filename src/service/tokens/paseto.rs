//! Which access tokens are PASETO, and the keys that verify them.

use hellojohn_api::operations::discovery::{PaserkEntry, PaserkSet};
use hellojohn_control::documents::{Alg, Client, KeyState, SigningKey, TokenFormat};
use hellojohn_control::{KeyRing, Slug};
use hellojohn_crypto::jwt::AccessClaims;

use super::TokenIssuer;
use crate::{Code, Error, Result};

impl TokenIssuer {
    /// The PASETO keys of the key set of `owner` (`None`: the global set).
    pub(crate) fn paserk_set(&self, owner: Option<&Slug>, ring: &KeyRing) -> Result<PaserkSet> {
        let mut keys = Vec::new();
        for key in ring.keys().values().filter(|key| verifies_paseto(key)) {
            let opened = self.keys.open(owner, key).map_err(Error::internal)?;
            keys.extend(
                opened.paseto().map(|pair| PaserkEntry { kid: key.kid.clone(), paserk: pair.paserk() }),
            );
        }
        Ok(PaserkSet { keys })
    }
}

/// A PASETO key is valid for as long as the key that it is derived from.
pub(crate) fn verifies_paseto(key: &SigningKey) -> bool {
    key.alg == Alg::EdDsa && key.state != KeyState::Retired
}

/// The format of an access token. One for the client itself is always a JWT, because our own endpoints must read it.
///
/// # Errors
/// `invalid_target` for several resources, because PASETO's `aud` is one string.
pub(super) fn choose_format(client: &Client, claims: &AccessClaims) -> Result<TokenFormat> {
    if client.resource_token_format == TokenFormat::Jwt || claims.aud.contains(&claims.client_id) {
        return Ok(TokenFormat::Jwt);
    }
    if claims.aud.len() > 1 {
        return Err(Error::new(Code::InvalidTarget)
            .detail("a PASETO token has one audience: send exactly one resource in the token request"));
    }
    Ok(TokenFormat::Paseto)
}
