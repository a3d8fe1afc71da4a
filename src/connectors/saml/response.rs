//! Verifies the answer of an identity provider (SAML Profiles §4.1.4.3).

use std::collections::BTreeMap;

use hellojohn_control::Timestamp;
use hellojohn_crypto::x509::CertifiedKey;
use hellojohn_domain::saml::SamlSubject;

use super::binding::SamlMessage;
use super::context_class::ContextClass;
use super::encryption::{decrypt, read_name_id};
use super::metadata::SamlPeer;
use super::signature::verified;
use super::xml::{Xml, XmlNode};
use super::{ASSERTION, BEARER, PROTOCOL, SKEW, STATUS, SamlError, SamlResult, require};

/// What an answer must fit.
#[derive(Debug, Clone, Copy)]
pub struct ExpectedResponse<'a> {
    pub provider: &'a SamlPeer,
    /// Our entity id.
    pub audience: &'a str,
    /// Where it has arrived.
    pub recipient: &'a str,
    /// The id of our request.
    pub request: &'a str,
    /// Our keys, for an encrypted assertion.
    pub keys: &'a [CertifiedKey],
    pub now: Timestamp,
}

/// What a provider has signed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VerifiedAssertion {
    pub subject: SamlSubject,
    pub auth_time: Option<Timestamp>,
    /// Whether its authentication context class has two factors.
    pub has_mfa_class: bool,
    /// The values of each attribute, by its name and by its friendly name.
    pub attributes: BTreeMap<String, Vec<String>>,
}

impl SamlMessage {
    /// The id of the request that it claims to answer.
    pub fn in_response_to(&self) -> Option<String> {
        Xml::parse(&self.text).ok()?.root().attribute("InResponseTo").map(str::to_owned)
    }

    /// The one assertion of a response.
    pub fn assertion(&self, expected: &ExpectedResponse<'_>) -> SamlResult<VerifiedAssertion> {
        let sent = Xml::parse(&self.text)?;
        let trusted = expected.provider.certificates();
        require(sent.root().is(PROTOCOL, "Response"), "it is no Response")?;
        check_status(sent.root())?;
        require(count_assertions(sent.root()) == 1, "a response must have exactly one assertion")?;
        let signed_response = verified(sent.root(), &trusted)?;
        let response = signed_response.as_ref().unwrap_or(&sent).root();
        let destination = response.attribute("Destination").unwrap_or(expected.recipient);
        differs("Destination", destination, expected.recipient)?;
        // Returns what the assertion's own signature covers; `None` if that of the response counts.
        let authenticate = |parent: XmlNode<'_>| -> SamlResult<Option<Xml>> {
            require(count_assertions(parent) == 1, "a response must have exactly one assertion")?;
            let assertion = parent.one(ASSERTION, "Assertion")?;
            let signed = if signed_response.is_some() { None } else { verified(assertion, &trusted)? };
            require(
                signed_response.is_some() || signed.is_some(),
                "neither response nor assertion is signed",
            )?;
            // One provider can sign a response around what another has encrypted, and must learn nothing about that.
            let issuer = signed.as_ref().map_or(assertion, Xml::root).one(ASSERTION, "Issuer")?.text();
            differs("Issuer", &issuer, &expected.provider.entity_id)?;
            Ok(signed)
        };
        let (signed, decrypted) = match response.optional(ASSERTION, "EncryptedAssertion")? {
            Some(encrypted) => {
                // The canonical form has dropped the prefixes that only the encrypted text uses.
                let namespaces = sent.root().one(ASSERTION, "EncryptedAssertion")?.namespaces();
                decrypt(encrypted, &namespaces, expected.keys, |content| {
                    let signed = authenticate(content.root())?;
                    Ok((signed, Some(content)))
                })?
            }
            None => (authenticate(response)?, None),
        };
        let assertion = match &signed {
            Some(signed) => signed.root(),
            None => decrypted.as_ref().map_or(response, Xml::root).one(ASSERTION, "Assertion")?,
        };
        read_assertion(assertion, expected)
    }
}

fn count_assertions(node: XmlNode<'_>) -> usize {
    node.below(ASSERTION, "Assertion").chain(node.below(ASSERTION, "EncryptedAssertion")).count()
}

fn check_status(response: XmlNode<'_>) -> SamlResult<()> {
    let status = response.one(PROTOCOL, "Status")?;
    let codes: Vec<&str> = status
        .below(PROTOCOL, "StatusCode")
        .filter_map(|code| code.attribute("Value")?.strip_prefix(STATUS))
        .collect();
    require(
        codes.first() == Some(&"Success"),
        &format!("the provider refused: {} {}", codes.join(" "), status.text()),
    )
}

fn differs(name: &str, sent: &str, expected: &str) -> SamlResult<()> {
    require(sent == expected, &format!("{name} must be {expected}, and is {sent:?}"))
}

/// Checks `NotBefore` and `NotOnOrAfter`.
fn check_times(node: XmlNode<'_>, now: Timestamp) -> SamlResult<()> {
    require(
        node.time("NotBefore")?.is_none_or(|start| start <= now.plus(SKEW)),
        "it is not valid yet; compare the clocks",
    )?;
    require(
        node.time("NotOnOrAfter")?.is_none_or(|end| now < end.plus(SKEW)),
        "it has expired; compare the clocks",
    )
}

fn read_assertion(assertion: XmlNode<'_>, expected: &ExpectedResponse<'_>) -> SamlResult<VerifiedAssertion> {
    let conditions = assertion.one(ASSERTION, "Conditions")?;
    check_times(conditions, expected.now)?;
    let restrictions: Vec<_> = conditions.all(ASSERTION, "AudienceRestriction").collect();
    let has_us = |restriction: &XmlNode<'_>| {
        restriction.all(ASSERTION, "Audience").any(|one| one.text() == expected.audience)
    };
    let is_for_us = !restrictions.is_empty() && restrictions.iter().all(has_us);
    require(is_for_us, &format!("Audience must be {}, and is {:?}", expected.audience, conditions.text()))?;

    let subject = assertion.one(ASSERTION, "Subject")?;
    let bearers =
        subject.all(ASSERTION, "SubjectConfirmation").filter(|one| one.attribute("Method") == Some(BEARER));
    let confirmed = bearers.map(|bearer| check_bearer(bearer, expected)).reduce(Result::or);
    confirmed.unwrap_or_else(|| Err(SamlError::new("the subject has no bearer confirmation")))?;

    let statement = assertion
        .all(ASSERTION, "AuthnStatement")
        .next()
        .ok_or_else(|| SamlError::new("it has no AuthnStatement"))?;
    let session_index =
        statement.attribute("SessionIndex").filter(|index| index.len() <= 512).map(str::to_owned);
    let mut attributes: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for attribute in assertion
        .all(ASSERTION, "AttributeStatement")
        .flat_map(|statement| statement.all(ASSERTION, "Attribute"))
    {
        let (name, friendly) = (attribute.attribute("Name"), attribute.attribute("FriendlyName"));
        for name in name.into_iter().chain(friendly.filter(|friendly| Some(*friendly) != name)) {
            attributes
                .entry(name.to_owned())
                .or_default()
                .extend(attribute.all(ASSERTION, "AttributeValue").map(XmlNode::text));
        }
    }
    let subject =
        SamlSubject { name_id: read_name_id(subject, expected.keys)?.unwrap_or_default(), session_index };
    let has_mfa_class = statement
        .all(ASSERTION, "AuthnContext")
        .flat_map(|context| context.all(ASSERTION, "AuthnContextClassRef"))
        .any(|class| ContextClass::names_mfa(&class.text()));
    Ok(VerifiedAssertion { subject, auth_time: statement.time("AuthnInstant")?, has_mfa_class, attributes })
}

fn check_bearer(bearer: XmlNode<'_>, expected: &ExpectedResponse<'_>) -> SamlResult<()> {
    let data = bearer.one(ASSERTION, "SubjectConfirmationData")?;
    differs("Recipient", data.attribute("Recipient").unwrap_or_default(), expected.recipient)?;
    require(data.attribute("InResponseTo") == Some(expected.request), "InResponseTo is not our request")?;
    require(data.attribute("NotOnOrAfter").is_some(), "the confirmation has no NotOnOrAfter")?;
    check_times(data, expected.now)
}
