//! A signed response with stretches replaced is refused, or says exactly what was signed.

#![no_main]

use std::sync::LazyLock;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hellojohn_connectors::saml::binding::SamlMessage;
use hellojohn_connectors::saml::context_class::ContextClass;
use hellojohn_connectors::saml::login::NewAssertion;
use hellojohn_connectors::saml::metadata::SamlPeer;
use hellojohn_connectors::saml::response::{ExpectedResponse, VerifiedAssertion};
use hellojohn_connectors::saml::{MessageHeader, SamlResult};
use hellojohn_control::documents::SamlSigning;
use hellojohn_domain::saml::{NameId, SamlSubject};
use hellojohn_fuzz::{KEY, now, spliced};
use libfuzzer_sys::fuzz_target;

const ACS: &str = "https://app.example/acs";

/// With the signature on the assertion, and on the response.
static GOOD: LazyLock<[(String, VerifiedAssertion); 2]> = LazyLock::new(|| {
    [SamlSigning::Assertion, SamlSigning::Response].map(|sign| {
        let name_id = NameId { value: "ada".to_owned(), attributes: Vec::new() };
        let new = NewAssertion {
            id: "_assertion",
            audience: "app",
            subject: &SamlSubject { name_id, session_index: None },
            auth_time: now(),
            session_ends: now(),
            access_expires_at: None,
            class: ContextClass::ProtectedPassword,
            attributes: &[("roles", vec!["staff".to_owned()])],
            sign,
        };
        let envelope = MessageHeader { id: "_response", issuer: "idp", destination: ACS, now: now() };
        let xml = envelope.response(Some("_request"), &new, &KEY).unwrap();
        let signed = verify(xml.as_bytes()).unwrap();
        (xml, signed)
    })
});

fn verify(xml: &[u8]) -> SamlResult<VerifiedAssertion> {
    let provider = &SamlPeer {
        entity_id: "idp".to_owned(),
        certificate: Some(KEY.certificate.pem()),
        ..SamlPeer::default()
    };
    let keys = std::slice::from_ref(&*KEY);
    let expected =
        ExpectedResponse { provider, audience: "app", recipient: ACS, request: "_request", keys, now: now() };
    SamlMessage::read(&format!("SAMLResponse={}", STANDARD.encode(xml)))?.assertion(&expected)
}

/// A place, how many bytes are cut there, and what replaces them.
type Splice<'a> = (u16, u8, &'a [u8]);

fuzz_target!(|input: (bool, Vec<Splice<'_>>)| {
    let (xml, signed) = &GOOD[usize::from(input.0)];
    let edit = |xml: Vec<u8>, (at, cut, new): &Splice<'_>| spliced(&xml, *at, u16::from(*cut), new);
    if let Ok(read) = verify(&input.1.iter().fold(xml.as_bytes().to_vec(), edit)) {
        assert_eq!(&read, signed);
    }
});
