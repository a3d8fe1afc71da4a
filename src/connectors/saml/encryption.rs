//! Encrypted assertions (SAML Core §6; XML Encryption 1.1): AES under RSA-OAEP. RSA with PKCS #1 v1.5 and Triple DES are broken.

use hellojohn_crypto::x509::{CertifiedKey, open_cbc, open_gcm};

use super::signature::{SHA256, algorithm_of};
use super::xml::XmlNode;
use super::{DSIG, SamlError, SamlResult, XMLENC};

/// Each costs a private-key operation with each of our keys.
const MAX_RECIPIENTS: usize = 2;

/// The text in an `EncryptedAssertion`.
pub(super) fn decrypt(encrypted: XmlNode<'_>, keys: &[CertifiedKey]) -> SamlResult<String> {
    let refused = |algorithm: &str| {
        SamlError::new(format!("the encryption {algorithm} is refused; choose AES and RSA-OAEP there"))
    };
    let bytes = |node: XmlNode<'_>| node.one(XMLENC, "CipherData")?.one(XMLENC, "CipherValue")?.base64();
    let data = encrypted.one(XMLENC, "EncryptedData")?;
    let cipher = algorithm_of(data.one(XMLENC, "EncryptionMethod")?);
    let open = match cipher.rsplit('#').next() {
        Some("aes128-gcm" | "aes256-gcm") => open_gcm,
        Some("aes128-cbc" | "aes256-cbc") => open_cbc,
        _ => return Err(refused(cipher)),
    };
    let sealed = bytes(data)?;
    for recipient in encrypted.below(XMLENC, "EncryptedKey").take(MAX_RECIPIENTS) {
        let method = recipient.one(XMLENC, "EncryptionMethod")?;
        if !matches!(algorithm_of(method).rsplit('#').next(), Some("rsa-oaep-mgf1p" | "rsa-oaep")) {
            return Err(refused(algorithm_of(method)));
        }
        let (sha256, wrapped) =
            (method.optional(DSIG, "DigestMethod")?.map(algorithm_of) == Some(SHA256), bytes(recipient)?);
        let text = keys
            .iter()
            .find_map(|key| String::from_utf8(open(&key.unwrap_key(&wrapped, sha256)?, &sealed)?).ok());
        if let Some(text) = text {
            return Ok(text);
        }
    }
    Err(SamlError::new("the assertion is not encrypted for a certificate in our metadata"))
}
