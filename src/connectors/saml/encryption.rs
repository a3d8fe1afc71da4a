//! Encrypted assertions and names (SAML Core §6; XML Encryption 1.1): AES under RSA-OAEP. RSA with PKCS #1 v1.5 and Triple DES
//! are broken.

use hellojohn_crypto::x509::{CertifiedKey, OaepHash, open_cbc, open_gcm};
use hellojohn_domain::saml::NameId;
use zeroize::Zeroizing;

use super::signature::algorithm_of;
use super::xml::{Xml, XmlNode, without_declaration};
use super::{ASSERTION, DSIG, SamlError, SamlResult, XMLENC};

const XMLENC_11: &str = "http://www.w3.org/2009/xmlenc11#";
/// Each costs a private-key operation with each of our keys.
const MAX_RECIPIENTS: usize = 2;
const HIDDEN_REASON: &str = "the content in AES-CBC is damaged, has another Issuer, or lacks a SHA-256 signature by the \
    registered certificate; to learn which, have it encrypted with AES-GCM or not at all";

/// Decrypts an element, and gives `accept` a document whose root holds the content. The content may use the prefixes that
/// `namespaces` declares.
///
/// With AES-CBC, the errors of `accept` are hidden. An attacker who learns why altered blocks are refused can decrypt them
/// (XML Encryption 1.1 §6.1.1).
pub(super) fn decrypt<T>(
    encrypted: XmlNode<'_>,
    namespaces: &str,
    keys: &[CertifiedKey],
    accept: impl FnOnce(Xml) -> SamlResult<T>,
) -> SamlResult<T> {
    let data = encrypted.one(XMLENC, "EncryptedData")?;
    let cipher = algorithm_of(data.one(XMLENC, "EncryptionMethod")?);
    let is_cbc = match cipher.rsplit('#').next() {
        Some("aes128-gcm" | "aes256-gcm") => false,
        Some("aes128-cbc" | "aes256-cbc") => true,
        _ => return Err(refused(cipher)),
    };
    let (sealed, key) = (cipher_value(data)?, content_key(encrypted, keys)?);
    let opened = if is_cbc { open_cbc(&key, &sealed) } else { open_gcm(&key, &sealed) };
    opened
        .and_then(|bytes| String::from_utf8(bytes).ok())
        .ok_or_else(|| SamlError::new("the encrypted content is damaged"))
        .and_then(|text| {
            Xml::parse(&format!("<decrypted{namespaces}>{}</decrypted>", without_declaration(&text)))
        })
        .and_then(accept)
        .map_err(|why| if is_cbc { SamlError::new(HIDDEN_REASON) } else { why })
}

/// The `NameID` or `EncryptedID` in `parent`, if it has one.
pub(super) fn read_name_id(parent: XmlNode<'_>, keys: &[CertifiedKey]) -> SamlResult<Option<NameId>> {
    if parent.optional(ASSERTION, "NameID")?.is_some() {
        return parent.name_id().map(Some);
    }
    let Some(encrypted) = parent.optional(ASSERTION, "EncryptedID")? else { return Ok(None) };
    decrypt(encrypted, &encrypted.namespaces(), keys, |content| content.root().name_id()).map(Some)
}

fn content_key(encrypted: XmlNode<'_>, keys: &[CertifiedKey]) -> SamlResult<Zeroizing<Vec<u8>>> {
    for (index, recipient) in encrypted.below(XMLENC, "EncryptedKey").take(MAX_RECIPIENTS).enumerate() {
        let method = recipient.one(XMLENC, "EncryptionMethod")?;
        if !matches!(algorithm_of(method).rsplit('#').next(), Some("rsa-oaep-mgf1p" | "rsa-oaep")) {
            return Err(refused(algorithm_of(method)));
        }
        let digest = hash_of(method.optional(DSIG, "DigestMethod")?)?;
        let (mask, wrapped) = (hash_of(method.optional(XMLENC_11, "MGF")?)?, cipher_value(recipient)?);
        // Some senders make the mask with the hash of the digest, and do not say so.
        // Decryption with two hashes is slow, so only the first recipient gets it.
        for mask in [digest].into_iter().chain((mask != digest && index == 0).then_some(mask)) {
            if let Some(key) = keys.iter().find_map(|key| key.unwrap_key(&wrapped, digest, mask)) {
                return Ok(key);
            }
        }
    }
    Err(SamlError::new("it is not encrypted for a certificate in our metadata"))
}

/// Each hash of RSA-OAEP is SHA-1 unless it is named (XML Encryption 1.1 §5.5.2).
fn hash_of(method: Option<XmlNode<'_>>) -> SamlResult<OaepHash> {
    let name = method.map_or("sha1", algorithm_of);
    match name.rsplit('#').next() {
        Some("sha1" | "mgf1sha1") => Ok(OaepHash::Sha1),
        Some("sha256" | "mgf1sha256") => Ok(OaepHash::Sha256),
        _ => Err(SamlError::new(format!("RSA-OAEP with {name} is refused; choose SHA-256 there"))),
    }
}

fn cipher_value(node: XmlNode<'_>) -> SamlResult<Vec<u8>> {
    node.one(XMLENC, "CipherData")?.one(XMLENC, "CipherValue")?.base64()
}

fn refused(algorithm: &str) -> SamlError {
    SamlError::new(format!("the encryption {algorithm} is refused; choose AES and RSA-OAEP there"))
}
