//! Requests for a login in both directions, and our answer to an application (SAML Profiles §4.1).

use std::time::Duration;

use hellojohn_control::Timestamp;
use hellojohn_control::documents::{SamlSigning, SamlValue};
use hellojohn_crypto::x509::CertifiedKey;
use hellojohn_domain::saml::SamlSubject;
use serde::{Deserialize, Serialize};

use super::binding::SamlMessage;
use super::context_class::{ContextClass, RequestedClasses};
use super::signature::signed;
use super::xml::{self, Xml, XmlNode, escaped, instant};
use super::{
    ASSERTION, BEARER, MessageHeader, POST_BINDING, PROTOCOL, SKEW, STATUS, SamlError, SamlResult, require,
};

/// How long an application may take an assertion.
const ASSERTION_LIFE: Duration = Duration::from_secs(5 * 60);
/// Longest id of a request.
const MAX_ID: usize = 256;
/// Longer than every standard format of a NameID. The request travels on in a URL.
const MAX_FORMAT: usize = 80;

/// An application's request. It needs no signature, because the answer goes to a registered address only.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuthnRequest {
    /// `None` for a login that begins here.
    pub id: Option<String>,
    pub acs_url: Option<String>,
    /// Names the ACS by its index in the metadata.
    #[serde(skip)]
    pub acs_index: Option<u16>,
    /// Whether the user must log in again.
    pub force: bool,
    /// Whether no page may be shown.
    pub passive: bool,
    /// Whether it asks for two factors.
    pub two_factors: bool,
    #[serde(default)]
    pub classes: RequestedClasses,
    /// The format in its `NameIDPolicy`, unless any will do.
    pub name_id_format: Option<String>,
}

/// The format of a NameID with this value (SAML Core §8.3).
pub fn name_id_format(value: SamlValue) -> &'static str {
    match value {
        SamlValue::Id => "urn:oasis:names:tc:SAML:2.0:nameid-format:persistent",
        SamlValue::Transient => "urn:oasis:names:tc:SAML:2.0:nameid-format:transient",
        SamlValue::Email => "urn:oasis:names:tc:SAML:1.1:nameid-format:emailAddress",
        _ => "urn:oasis:names:tc:SAML:1.1:nameid-format:unspecified",
    }
}

impl SamlMessage {
    /// The issuer of an `AuthnRequest`, and the request.
    pub fn authn_request(&self) -> SamlResult<(String, AuthnRequest)> {
        let xml = Xml::parse(&self.text)?;
        let root = xml.root();
        require(root.is(PROTOCOL, "AuthnRequest"), "it is no AuthnRequest")?;
        let id = root
            .attribute("ID")
            .filter(|id| id.len() <= MAX_ID)
            .ok_or_else(|| SamlError::new("it has no ID of up to 256 bytes"))?;
        let acs_index = root.attribute("AssertionConsumerServiceIndex").map(str::parse::<u16>).transpose();
        let uris: Vec<String> = root.below(ASSERTION, "AuthnContextClassRef").map(XmlNode::text).collect();
        let comparison =
            root.all(PROTOCOL, "RequestedAuthnContext").find_map(|wish| wish.attribute("Comparison"));
        let classes = RequestedClasses::new(&uris, comparison);
        let format = root.all(PROTOCOL, "NameIDPolicy").find_map(|policy| policy.attribute("Format"));
        let request = AuthnRequest {
            id: Some(id.to_owned()),
            acs_url: root.attribute("AssertionConsumerServiceURL").map(str::to_owned),
            acs_index: acs_index.map_err(|_| SamlError::new("AssertionConsumerServiceIndex is no number"))?,
            force: root.is_set("ForceAuthn"),
            passive: root.is_set("IsPassive"),
            two_factors: classes.needs_two_factors()
                || uris.first().is_some_and(|uri| uri == ContextClass::Mfa.uri()),
            classes,
            name_id_format: format
                .filter(|format| !format.is_empty() && !format.ends_with(":unspecified"))
                .map(|format| format.chars().take(MAX_FORMAT).collect()),
        };
        Ok((root.one(ASSERTION, "Issuer")?.text(), request))
    }
}

/// What we say of a user.
#[derive(Debug, Clone)]
pub struct NewAssertion<'a> {
    pub id: &'a str,
    /// The application's entity id.
    pub audience: &'a str,
    pub subject: &'a SamlSubject,
    pub auth_time: Timestamp,
    pub session_ends: Timestamp,
    /// When the user loses the access or a role. Neither the assertion nor its session lasts longer.
    pub access_expires_at: Option<Timestamp>,
    pub class: ContextClass,
    pub attributes: &'a [(&'a str, Vec<String>)],
    pub sign: SamlSigning,
}

impl MessageHeader<'_> {
    /// Our request to an identity provider.
    pub fn authn_request(&self, acs_url: &str, force: bool) -> String {
        let more = [
            ("AssertionConsumerServiceURL", Some(acs_url)),
            ("ProtocolBinding", Some(POST_BINDING)),
            ("ForceAuthn", force.then_some("true")),
        ];
        format!(
            r#"{}<samlp:NameIDPolicy AllowCreate="true"/></samlp:AuthnRequest>"#,
            self.open("AuthnRequest", &more)
        )
    }

    /// The answer without an assertion. `status` is a second-level code of SAML Core §3.2.2.2.
    pub fn refusal(&self, status: &str, request: Option<&str>, key: &CertifiedKey) -> SamlResult<String> {
        let rest = format!(
            r#"<samlp:Status><samlp:StatusCode Value="{STATUS}Responder"><samlp:StatusCode Value="{STATUS}{status}"/></samlp:StatusCode></samlp:Status></samlp:Response>"#
        );
        signed(key, &self.open("Response", &[("InResponseTo", request)]), &rest)
    }

    /// The answer with an assertion.
    pub fn response(
        &self,
        request: Option<&str>,
        new: &NewAssertion<'_>,
        key: &CertifiedKey,
    ) -> SamlResult<String> {
        let finish = |start: &str, rest: &str, is_signed| {
            if is_signed { signed(key, start, rest) } else { Ok([start, rest].concat()) }
        };
        let start = format!(
            r#"<saml:Assertion xmlns:saml="{ASSERTION}" ID="{}" Version="2.0" IssueInstant="{}"><saml:Issuer>{}</saml:Issuer>"#,
            escaped(new.id),
            instant(self.now),
            escaped(self.issuer)
        );
        let assertion = finish(&start, &self.statements(request, new), new.sign != SamlSigning::Response)?;
        let rest = format!(
            r#"<samlp:Status><samlp:StatusCode Value="{STATUS}Success"/></samlp:Status>{assertion}</samlp:Response>"#
        );
        finish(
            &self.open("Response", &[("InResponseTo", request)]),
            &rest,
            new.sign != SamlSigning::Assertion,
        )
    }

    /// An assertion from its subject on.
    fn statements(&self, request: Option<&str>, new: &NewAssertion<'_>) -> String {
        let (start, end) = (
            Timestamp::from_secs(self.now.secs().saturating_sub_unsigned(SKEW.as_secs())),
            self.now.plus(ASSERTION_LIFE),
        );
        let limited = |end: Timestamp| new.access_expires_at.map_or(end, |limit| limit.min(end));
        let [start, end, auth_time, session_ends] =
            [start, limited(end), new.auth_time, limited(new.session_ends)].map(instant);
        let confirmation = [("NotOnOrAfter", end.as_str()), ("Recipient", self.destination)];
        let confirmation =
            xml::attributes(confirmation.into_iter().chain(request.map(|id| ("InResponseTo", id))));
        let session =
            xml::attributes(new.subject.session_index.as_deref().map(|index| ("SessionIndex", index)));
        let class = new.class.uri();
        let attribute = |(name, values): &(&str, Vec<String>)| {
            let format = if name.contains(':') { "uri" } else { "basic" };
            let values: String = values
                .iter()
                .map(|value| format!("<saml:AttributeValue>{}</saml:AttributeValue>", escaped(value)))
                .collect();
            format!(
                r#"<saml:Attribute Name="{}" NameFormat="urn:oasis:names:tc:SAML:2.0:attrname-format:{format}">{values}</saml:Attribute>"#,
                escaped(name)
            )
        };
        let attributes: String =
            new.attributes.iter().filter(|(_, values)| !values.is_empty()).map(attribute).collect();
        [
            format!("<saml:Subject>{}", xml::name_id(&new.subject.name_id)),
            format!(r#"<saml:SubjectConfirmation Method="{BEARER}"><saml:SubjectConfirmationData{confirmation}/></saml:SubjectConfirmation></saml:Subject>"#),
            format!(r#"<saml:Conditions NotBefore="{start}" NotOnOrAfter="{end}"><saml:AudienceRestriction>"#),
            format!("<saml:Audience>{}</saml:Audience></saml:AudienceRestriction></saml:Conditions>", escaped(new.audience)),
            format!(r#"<saml:AuthnStatement AuthnInstant="{auth_time}" SessionNotOnOrAfter="{session_ends}"{session}>"#),
            format!("<saml:AuthnContext><saml:AuthnContextClassRef>{class}</saml:AuthnContextClassRef></saml:AuthnContext></saml:AuthnStatement>"),
            if attributes.is_empty() { attributes } else { format!("<saml:AttributeStatement>{attributes}</saml:AttributeStatement>") },
            "</saml:Assertion>".to_owned(),
        ]
        .concat()
    }
}
