//! A stand-in for a company's SAML provider. It says of a user what it is told, and needs no socket.

use std::time::Duration;

use data_encoding::BASE64;
use hellojohn_connectors::saml::MessageHeader;
use hellojohn_connectors::saml::binding::SamlMessage;
use hellojohn_connectors::saml::context_class::ContextClass;
use hellojohn_connectors::saml::login::NewAssertion;
use hellojohn_control::Timestamp;
use hellojohn_control::documents::SamlSigning;
use hellojohn_crypto::x509::CertifiedKey;
use hellojohn_domain::saml::{NameId, SamlSubject};
use serde_json::{Value, json};

/// Its entity id, with which its addresses begin.
pub const ENTITY_ID: &str = "https://idp.company.example";

/// The provider.
#[derive(Debug)]
pub struct SamlStandIn {
    certificate: String,
    key: CertifiedKey,
}

/// The form that a browser posts back.
#[derive(Debug)]
pub struct SamlForm {
    /// The assertion consumer service.
    pub url: String,
    /// Names and values.
    pub fields: [(&'static str, String); 2],
}

impl SamlStandIn {
    /// A provider with a new key.
    pub fn new(now: Timestamp) -> Result<Self, String> {
        let (certificate, key) = CertifiedKey::generate("company", now).map_err(|error| error.to_string())?;
        Ok(Self {
            key: CertifiedKey::read(&certificate, &key).ok_or("the new key cannot be read")?,
            certificate,
        })
    }

    /// Its entry in `socialProviders`. It vouches for `company.example`, and its group `Finance` gives the role `finance`.
    pub fn settings(&self) -> Value {
        let saml = json!({"entityId": ENTITY_ID, "ssoUrl": format!("{ENTITY_ID}/sso"), "certificate": self.certificate, "groupRoles": {"Finance": "finance"}});
        json!({"kind": "saml", "saml": saml, "trustedEmailDomains": ["company.example"], "linkByEmail": true})
    }

    /// Answers the request in `url` for the user with this `NameID`.
    pub fn answer(
        &self,
        url: &str,
        name: &str,
        attributes: &[(&str, &str)],
        now: Timestamp,
    ) -> Result<SamlForm, String> {
        let sent = SamlMessage::read(url.split_once('?').unwrap_or_default().1)
            .map_err(|error| error.to_string())?;
        let (audience, request) = sent.authn_request().map_err(|error| error.to_string())?;
        let (id, url) =
            request.id.zip(request.acs_url).ok_or("the request does not say where the answer goes")?;
        let attributes: Vec<_> =
            attributes.iter().map(|(name, value)| (*name, vec![(*value).to_owned()])).collect();
        let assertion = NewAssertion {
            id: &format!("_a{id}"),
            audience: &audience,
            subject: &SamlSubject {
                name_id: NameId { value: name.to_owned(), attributes: Vec::new() },
                session_index: None,
            },
            auth_time: now,
            session_ends: now.plus(Duration::from_secs(86_400)),
            access_expires_at: None,
            class: ContextClass::ProtectedPassword,
            attributes: &attributes,
            sign: SamlSigning::Assertion,
        };
        let header = MessageHeader { id: &format!("_r{id}"), issuer: ENTITY_ID, destination: &url, now };
        let response =
            header.response(Some(&id), &assertion, &self.key).map_err(|error| error.to_string())?;
        let fields = [
            ("SAMLResponse", BASE64.encode(response.as_bytes())),
            ("RelayState", sent.relay_state.unwrap_or_default()),
        ];
        Ok(SamlForm { url, fields })
    }
}
