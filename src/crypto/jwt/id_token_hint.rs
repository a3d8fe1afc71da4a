//! ID tokens that come back as `id_token_hint` (OpenID Connect Core §3.1.2.1, RP-Initiated Logout §2). A hint names
//! the expected user. It does not authenticate the sender, and it may have expired: callers judge `exp`.

use hellojohn_control::Kid;
use hellojohn_control::documents::{Alg, PublicJwk};
use serde::Deserialize;

use super::jws::Jws;
use super::{TokenError, TokenType, strict_json};

/// The claims of a hint.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct IdTokenHint {
    /// Issuer.
    pub iss: String,
    /// The user.
    pub sub: String,
    /// The client that it was made for.
    pub aud: String,
    /// The session.
    pub sid: String,
    /// Tenant slug.
    pub tid: String,
    /// Expiry, seconds since the epoch.
    pub exp: i64,
    /// How the user was authenticated (RFC 8176).
    #[serde(default)]
    pub amr: Vec<String>,
    /// The organization. A client without organizations can put any value into this claim.
    #[serde(default)]
    pub org_id: serde_json::Value,
}

/// The claims of a hint **without verifying anything**. Use them only to find the keys that verify it.
///
/// # Errors
/// [`TokenError`] if it does not have the form of our ID tokens.
pub fn parse_id_token_hint(token: &str) -> Result<IdTokenHint, TokenError> {
    let (_, payload) = Jws::parse(token, TokenType::Id)?;
    read_hint(&payload)
}

/// An access token can have the header of an ID token. Only the access token has `client_id`.
fn read_hint(payload: &[u8]) -> Result<IdTokenHint, TokenError> {
    #[derive(Deserialize)]
    struct AccessTokenMark {
        client_id: Option<String>,
    }
    let mark: AccessTokenMark = strict_json::parse(payload).map_err(|_| TokenError::Claims)?;
    if mark.client_id.is_some() {
        return Err(TokenError::WrongType);
    }
    strict_json::parse(payload).map_err(|_| TokenError::Claims)
}

/// Verifies an ID token of ours. `keys` looks into the key set of `issuer`.
///
/// # Errors
/// [`TokenError`], also for an access token.
pub fn verify_id_token_hint(
    token: &str,
    keys: &dyn Fn(&Kid) -> Option<(Alg, PublicJwk)>,
    issuer: &str,
    tenant: &str,
) -> Result<IdTokenHint, TokenError> {
    let (jws, payload) = Jws::parse(token, TokenType::Id)?;
    jws.verify(keys)?;
    let hint = read_hint(&payload)?;
    if hint.iss != issuer {
        return Err(TokenError::WrongIssuer);
    }
    if hint.tid != tenant {
        return Err(TokenError::WrongTenant);
    }
    Ok(hint)
}
