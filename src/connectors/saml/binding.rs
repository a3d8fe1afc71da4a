//! How messages travel: in the query of a redirect (SAML Bindings §3.4), or in a form (§3.5).

use std::io::{Read as _, Write as _};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use flate2::Compression;
use flate2::read::DeflateDecoder;
use flate2::write::DeflateEncoder;
use hellojohn_control::limits;
use hellojohn_crypto::x509::{CertifiedKey, PinnedCertificate};
use hellojohn_domain::values::any_base64;
use url::form_urlencoded::{self, Serializer};

use super::signature::{self, RSA_SHA256};
use super::xml::Xml;
use super::{SamlError, SamlResult, require};

/// The names of the parameter with the message.
pub const REQUEST: &str = "SAMLRequest";
pub const RESPONSE: &str = "SAMLResponse";
pub const RELAY_STATE: &str = "RelayState";
/// The standard says 80 bytes, and applications send whole addresses.
const MAX_RELAY_STATE: usize = 1800;
/// Most bytes that are inflated. Empty blocks cost time and give no output, so the limit on the XML does not bound them.
const MAX_DEFLATED: u64 = 32 * 1024;

/// A message that has arrived. Nothing in it is verified.
#[derive(Debug, Clone)]
pub struct SamlMessage {
    pub(super) text: String,
    pub relay_state: Option<String>,
    /// Of a query: the algorithm, the signed part as it was sent, and the signature.
    signature: Option<(String, String, Vec<u8>)>,
}

impl SamlMessage {
    /// Reads a query or a form.
    pub fn read(encoded: &str) -> SamlResult<Self> {
        let pair = |name: &str| {
            encoded.split('&').find(|pair| pair.split_once('=').is_some_and(|(key, _)| key == name))
        };
        let value =
            |pair: &str| form_urlencoded::parse(pair.as_bytes()).next().map(|(_, value)| value.into_owned());
        // Some senders do not escape the plus.
        let bytes = |pair| any_base64::decode(&value(pair)?.replace(' ', "+"));
        let message = pair(REQUEST).or_else(|| pair(RESPONSE)).ok_or_else(|| {
            SamlError::new(
                "there is no SAML message; a plain logout link must lead to the tenant's /oauth2/logout",
            )
        })?;
        let sent = bytes(message).ok_or_else(|| SamlError::new("the message is not Base64"))?;
        let mut inflated = String::new();
        let limit = u64::try_from(limits::FILE).unwrap_or_default() + 1;
        let text = match DeflateDecoder::new(sent.as_slice().take(MAX_DEFLATED))
            .take(limit)
            .read_to_string(&mut inflated)
        {
            Ok(_) if inflated.contains('<') => inflated,
            _ => String::from_utf8(sent).map_err(|_| SamlError::new("the message is not UTF-8"))?,
        };
        let relay_state = pair(RELAY_STATE).and_then(value).filter(|state| !state.is_empty());
        require(
            relay_state.as_ref().is_none_or(|state| state.len() <= MAX_RELAY_STATE),
            "RelayState is longer than 1800 bytes",
        )?;
        let signature = pair("SigAlg").zip(pair("Signature")).and_then(|(algorithm, signature)| {
            let signed: Vec<&str> =
                [message].into_iter().chain(pair(RELAY_STATE)).chain([algorithm]).collect();
            Some((value(algorithm)?, signed.join("&"), bytes(signature)?))
        });
        Ok(Self { text, relay_state, signature })
    }

    /// The length of its XML in bytes.
    pub fn size(&self) -> usize {
        self.text.len()
    }

    /// The size that stands for the work of verifying it. Decryption can take as long as the largest XML.
    pub fn verification_size(&self) -> usize {
        if self.text.contains("EncryptedKey") { limits::FILE } else { self.size() }
    }

    /// The message, if one of the keys has signed it in either way.
    pub(super) fn verified(&self, trusted: &[PinnedCertificate]) -> SamlResult<Xml> {
        if let Some((algorithm, signed, value)) = &self.signature {
            return signature::check(trusted, algorithm, signed.as_bytes(), value)
                .and_then(|()| Xml::parse(&self.text));
        }
        signature::verified(Xml::parse(&self.text)?.root(), trusted)?
            .ok_or_else(|| SamlError::new("it is not signed"))
    }
}

/// The address that brings a message to `destination`, signed.
pub fn redirect(
    destination: &str,
    (name, xml): (&str, &str),
    relay_state: Option<&str>,
    key: &CertifiedKey,
) -> SamlResult<String> {
    let mut deflated = DeflateEncoder::new(Vec::new(), Compression::default());
    let deflated = deflated.write_all(xml.as_bytes()).and_then(|()| deflated.finish());
    let message = STANDARD.encode(deflated.map_err(|error| SamlError::new(error.to_string()))?);
    let pairs = [(name, Some(message.as_str())), (RELAY_STATE, relay_state), ("SigAlg", Some(RSA_SHA256))];
    let query = Serializer::new(String::new())
        .extend_pairs(pairs.into_iter().filter_map(|(name, value)| Some((name, value?))))
        .finish();
    let signature = STANDARD.encode(key.sign(query.as_bytes())?);
    let joint = if destination.contains('?') { '&' } else { '?' };
    Ok(format!(
        "{destination}{joint}{}",
        Serializer::for_suffix(query, 0).append_pair("Signature", &signature).finish()
    ))
}

/// The value of the form field that carries a message of ours, signed.
pub fn form_value(xml: &str, key: &CertifiedKey) -> SamlResult<String> {
    const ISSUER_END: &str = "</saml:Issuer>";
    let (start, rest) = xml.split_once(ISSUER_END).ok_or_else(|| SamlError::new("it has no Issuer"))?;
    Ok(STANDARD.encode(signature::signed(key, &[start, ISSUER_END].concat(), rest)?))
}
