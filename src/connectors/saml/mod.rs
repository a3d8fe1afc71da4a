//! The messages of SAML 2.0, for both of its sides.
//!
//! Libraries parse and canonicalise XML. Signatures are verified here, in the one form that SAML uses (Core §5.4), and a
//! verification returns the very bytes that were signed, parsed anew. Nothing about a user may be read from anything else.

pub mod binding;
pub mod context_class;
mod encryption;
pub mod login;
pub mod logout;
pub mod metadata;
pub mod response;
mod signature;
mod xml;

const PROTOCOL: &str = "urn:oasis:names:tc:SAML:2.0:protocol";
const ASSERTION: &str = "urn:oasis:names:tc:SAML:2.0:assertion";
const METADATA: &str = "urn:oasis:names:tc:SAML:2.0:metadata";
const DSIG: &str = "http://www.w3.org/2000/09/xmldsig#";
const XMLENC: &str = "http://www.w3.org/2001/04/xmlenc#";

const REDIRECT_BINDING: &str = "urn:oasis:names:tc:SAML:2.0:bindings:HTTP-Redirect";
const POST_BINDING: &str = "urn:oasis:names:tc:SAML:2.0:bindings:HTTP-POST";
/// What the codes of a status begin with.
const STATUS: &str = "urn:oasis:names:tc:SAML:2.0:status:";
const BEARER: &str = "urn:oasis:names:tc:SAML:2.0:cm:bearer";

/// How far the other side's clock may differ.
const SKEW: std::time::Duration = std::time::Duration::from_secs(60);

/// Why a message is refused. For the log and for administrators.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct SamlError(String);

impl SamlError {
    /// The text may repeat parts of the message, so it is cut.
    pub fn new(why: impl AsRef<str>) -> Self {
        Self(hellojohn_domain::audit::truncate_visible(why.as_ref(), 400))
    }
}

impl From<hellojohn_crypto::CipherFailure> for SamlError {
    fn from(error: hellojohn_crypto::CipherFailure) -> Self {
        Self::new(error.to_string())
    }
}

pub type SamlResult<T> = Result<T, SamlError>;

/// Fails with `why` unless the condition holds.
fn require(holds: bool, why: &str) -> SamlResult<()> {
    if holds { Ok(()) } else { Err(SamlError::new(why)) }
}

/// What every message of ours begins with.
#[derive(Debug, Clone, Copy)]
pub struct MessageHeader<'a> {
    /// An `xs:ID`.
    pub id: &'a str,
    /// Our entity id.
    pub issuer: &'a str,
    pub destination: &'a str,
    pub now: hellojohn_control::Timestamp,
}

impl MessageHeader<'_> {
    /// The start of the message `name` with `more` attributes, up to where a signature would stand.
    fn open(&self, name: &str, more: &[(&str, Option<&str>)]) -> String {
        let now = xml::instant(self.now);
        let own =
            [("ID", self.id), ("Version", "2.0"), ("IssueInstant", &now), ("Destination", self.destination)];
        let more = more.iter().filter_map(|(name, value)| Some((*name, (*value)?)));
        format!(
            r#"<samlp:{name} xmlns:samlp="{PROTOCOL}" xmlns:saml="{ASSERTION}"{}><saml:Issuer>{}</saml:Issuer>"#,
            xml::attributes(own.into_iter().chain(more)),
            xml::escaped(self.issuer)
        )
    }
}

#[cfg(test)]
mod tests;
