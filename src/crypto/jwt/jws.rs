//! Strict parsing of our own compact JWS (RFC 7515 §3.1).
//!
//! A token has exactly three parts of canonical base64url and a header of exactly `alg`, `kid` and `typ`. Any other
//! header member is refused, such as an embedded key or a link to one (`jwk`, `jku`, `x5c`, `x5u`), `crit`, `zip`
//! or `b64`.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hellojohn_control::Kid;
use hellojohn_control::documents::{Alg, PublicJwk};
use serde::Deserialize;

use super::signature_cache::VALID_SIGNATURES;
use super::{MAX_TOKEN_BYTES, TokenError, TokenType, strict_json};
use crate::keys::{jwk_members, verify_signature};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct JwsHeader {
    alg: String,
    kid: Kid,
    typ: String,
}

/// The three decoded parts of a token. Their content is not checked.
pub(super) struct CompactJws<'a> {
    /// The signed text: header and payload as sent.
    pub(super) message: &'a str,
    /// The signature as sent.
    pub(super) signature: &'a str,
    pub(super) header: Vec<u8>,
    pub(super) payload: Vec<u8>,
}

impl<'a> CompactJws<'a> {
    /// Splits and decodes a token.
    ///
    /// # Errors
    /// `TooLarge`; `Malformed` unless it has three parts of canonical base64url.
    pub(super) fn parse(token: &'a str) -> Result<Self, TokenError> {
        if token.len() > MAX_TOKEN_BYTES {
            return Err(TokenError::TooLarge);
        }
        let (message, signature) = token.rsplit_once('.').ok_or(TokenError::Malformed)?;
        let (header, payload) = message.split_once('.').ok_or(TokenError::Malformed)?;
        // An additional dot ends up in the payload, where base64 refuses it.
        let [header, payload, signature_bytes] = [decode(header)?, decode(payload)?, decode(signature)?];
        if signature_bytes.is_empty() {
            return Err(TokenError::Malformed);
        }
        Ok(Self { message, signature, header, payload })
    }
}

/// A well-formed token. Its signature is not verified.
pub(super) struct Jws<'a> {
    /// The signed text: header and payload as sent.
    message: &'a str,
    signature: &'a str,
    header: JwsHeader,
    token: &'a str,
}

impl<'a> Jws<'a> {
    /// Parses a token of type `typ`. Also returns its payload.
    ///
    /// # Errors
    /// The token has another type, or its form or header is not exactly that of ours.
    pub(super) fn parse(token: &'a str, typ: TokenType) -> Result<(Self, Vec<u8>), TokenError> {
        let CompactJws { message, signature, header, payload } = CompactJws::parse(token)?;
        let header: JwsHeader = strict_json::parse(&header).map_err(|_| TokenError::Header)?;
        if header.typ != typ.as_str() {
            return Err(TokenError::WrongType);
        }
        Ok((Self { message, signature, header, token }, payload))
    }

    /// Verifies the signature with the key that the header names. `keys` looks into **one** key set.
    ///
    /// # Errors
    /// [`TokenError`]: unknown key, another algorithm than the key's, or a wrong signature.
    pub(super) fn verify(&self, keys: &dyn Fn(&Kid) -> Option<(Alg, PublicJwk)>) -> Result<(), TokenError> {
        let (alg, jwk) = keys(&self.header.kid).ok_or(TokenError::UnknownKey)?;
        if self.header.alg != alg.as_str() {
            return Err(TokenError::WrongAlgorithm);
        }
        let key = jwk_members(alg, &jwk).ok_or(TokenError::UnfitKey)?;
        let verify = || verify_signature(alg, key, self.message, self.signature);
        if VALID_SIGNATURES.check(key, self.token, verify) { Ok(()) } else { Err(TokenError::Signature) }
    }
}

/// Decodes base64url without padding. Accepts only the canonical text.
pub(super) fn decode(part: &str) -> Result<Vec<u8>, TokenError> {
    URL_SAFE_NO_PAD.decode(part).map_err(|_| TokenError::Malformed)
}
