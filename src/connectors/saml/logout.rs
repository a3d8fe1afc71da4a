//! The messages of single logout (SAML Profiles §4.4).

use std::time::Duration;

use hellojohn_control::Timestamp;
use hellojohn_crypto::x509::CertifiedKey;
use hellojohn_domain::saml::SamlSubject;

use super::binding::SamlMessage;
use super::encryption::read_name_id;
use super::metadata::SamlPeer;
use super::xml::{self, Xml, XmlNode, escaped};
use super::{ASSERTION, MessageHeader, PROTOCOL, SKEW, STATUS, SamlError, SamlResult, require};

/// How long after it was made a request is taken. It stands in histories of browsers.
const REQUEST_LIFE: Duration = Duration::from_secs(5 * 60);

/// A request to end a user's sessions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogoutRequest {
    pub id: String,
    /// The value of its `NameID`.
    pub name: String,
    /// Empty for all sessions.
    pub session_indexes: Vec<String>,
}

impl SamlMessage {
    /// Who a `LogoutRequest` claims to be from; `None` for another message.
    pub fn logout_requester(&self) -> SamlResult<Option<String>> {
        let xml = Xml::parse(&self.text)?;
        xml.root()
            .is(PROTOCOL, "LogoutRequest")
            .then(|| xml.root().one(ASSERTION, "Issuer").map(XmlNode::text))
            .transpose()
    }

    /// The request of `peer`, which has arrived `here`. A peer without a certificate must name the session: its index is
    /// random, and only that peer was told it. `keys` decrypt the name.
    pub fn logout_request(
        &self,
        peer: &SamlPeer,
        keys: &[CertifiedKey],
        here: &str,
        now: Timestamp,
    ) -> SamlResult<LogoutRequest> {
        let xml = if peer.certificate.is_some() {
            self.verified(&peer.certificates())
        } else {
            Xml::parse(&self.text)
        }?;
        let root = xml.root();
        require(
            root.attribute("Destination").is_none_or(|destination| destination == here),
            &format!("Destination must be {here}"),
        )?;
        let is_recent = root.time("IssueInstant")?.is_some_and(|made| now < made.plus(REQUEST_LIFE + SKEW));
        require(
            is_recent && root.time("NotOnOrAfter")?.is_none_or(|end| now < end.plus(SKEW)),
            "it has expired; compare the clocks",
        )?;
        let session_indexes: Vec<_> =
            root.all(PROTOCOL, "SessionIndex").take(100).map(XmlNode::text).collect();
        require(
            peer.certificate.is_some() || !session_indexes.is_empty(),
            "without a certificate it needs a SessionIndex",
        )?;
        let id = root
            .attribute("ID")
            .filter(|id| id.len() <= 256)
            .ok_or_else(|| SamlError::new("it has no ID of up to 256 bytes"))?;
        // A stranger could alter unsigned ciphertext and learn from the answers.
        let keys: &[CertifiedKey] = if peer.certificate.is_some() { keys } else { &[] };
        let name_id = read_name_id(root, keys)?.ok_or_else(|| SamlError::new("it has no NameID"))?;
        Ok(LogoutRequest { id: id.to_owned(), name: name_id.value, session_indexes })
    }
}

impl MessageHeader<'_> {
    pub fn logout_request(&self, subject: &SamlSubject) -> String {
        let index = subject
            .session_index
            .as_deref()
            .map(|index| format!("<samlp:SessionIndex>{}</samlp:SessionIndex>", escaped(index)));
        let start = self.open("LogoutRequest", &[]);
        format!(
            "{start}{}{}</samlp:LogoutRequest>",
            xml::name_id(&subject.name_id),
            index.unwrap_or_default()
        )
    }

    pub fn logout_response(&self, request: &str) -> String {
        let start = self.open("LogoutResponse", &[("InResponseTo", Some(request))]);
        format!(
            r#"{start}<samlp:Status><samlp:StatusCode Value="{STATUS}Success"/></samlp:Status></samlp:LogoutResponse>"#
        )
    }
}
