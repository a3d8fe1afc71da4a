//! Our own signed answers, bent in the known ways. Those of other products are in the integration tests.

mod encrypted;

use std::sync::LazyLock;
use std::time::Duration;

use hellojohn_control::Timestamp;
use hellojohn_control::documents::SamlSigning;
use hellojohn_crypto::x509::CertifiedKey;
use hellojohn_domain::saml::{NameId, SamlSubject};
use proptest::prelude::*;

use super::binding::{self, SamlMessage};
use super::context_class::ContextClass;
use super::login::NewAssertion;
use super::metadata::{OwnMetadata, SamlPeer};
use super::response::{ExpectedResponse, VerifiedAssertion};
use super::{MessageHeader, SamlResult};

const ACS: &str = "https://app.example/acs";
static KEY: LazyLock<CertifiedKey> = LazyLock::new(new_key);

fn now() -> Timestamp {
    Timestamp::from_secs(1_800_000_000)
}

fn new_key() -> CertifiedKey {
    let (certificate, key) = CertifiedKey::generate("test", now()).unwrap();
    CertifiedKey::read(&certificate, &key).unwrap()
}

fn envelope() -> MessageHeader<'static> {
    MessageHeader { id: "_response", issuer: "idp", destination: ACS, now: now() }
}

fn peer() -> SamlPeer {
    SamlPeer { entity_id: "idp".to_owned(), certificate: Some(KEY.certificate.pem()), ..SamlPeer::default() }
}

fn subject(name: &str) -> SamlSubject {
    SamlSubject {
        name_id: NameId { value: name.to_owned(), attributes: Vec::new() },
        session_index: Some("s".to_owned()),
    }
}

fn answer(name: &str, sign: SamlSigning, key: &CertifiedKey) -> String {
    let new = NewAssertion {
        id: "_assertion",
        audience: "app",
        subject: &subject(name),
        auth_time: now(),
        session_ends: now(),
        access_expires_at: None,
        class: ContextClass::ProtectedPassword,
        attributes: &[("roles", vec![name.to_owned()])],
        sign,
    };
    envelope().response(Some("_request"), &new, key).unwrap()
}

fn posted(xml: &str) -> SamlMessage {
    use base64::Engine as _;
    SamlMessage::read(&format!("SAMLResponse={}", base64::engine::general_purpose::STANDARD.encode(xml)))
        .unwrap()
}

fn verify_with(xml: &str, change: impl FnOnce(&mut ExpectedResponse<'_>)) -> SamlResult<VerifiedAssertion> {
    let provider = &peer();
    let mut expected = ExpectedResponse {
        provider,
        audience: "app",
        recipient: ACS,
        request: "_request",
        keys: &[],
        now: now(),
    };
    change(&mut expected);
    posted(xml).assertion(&expected)
}

fn verify(xml: &str) -> SamlResult<VerifiedAssertion> {
    verify_with(xml, |_| {})
}

#[track_caller]
fn assert_refused(verified: SamlResult<VerifiedAssertion>, why: &str) {
    let error = verified.unwrap_err().to_string();
    assert!(error.contains(why), "{error}");
}

/// The first element with this name, whole.
fn part<'a>(xml: &'a str, name: &str) -> &'a str {
    let end = format!("</{name}>");
    &xml[xml.find(&format!("<{name} ")).unwrap()..xml.find(&end).unwrap() + end.len()]
}

#[test]
fn unsigned_changed_and_foreign_answers_are_refused() {
    for sign in [SamlSigning::Assertion, SamlSigning::Response] {
        let good = answer("ada", sign, &KEY);
        assert_eq!(verify(&good).unwrap().subject, subject("ada"));
        assert_refused(verify(&good.replace(part(&good, "ds:Signature"), "")), "is signed");
        assert_refused(verify(&good.replace(">ada<", ">eve<")), "changed after it was signed");
    }
    assert_refused(
        verify(&answer("ada", SamlSigning::Both, &new_key())),
        "not by the registered certificate",
    );
}

/// The eight of Somorovsky and others, "On Breaking SAML", as SAML Raider numbers them.
#[test]
fn no_wrapping_passes() {
    let whole = answer("ada", SamlSigning::Response, &KEY);
    let signature = part(&whole, "ds:Signature");
    let (bare, forged) = (
        whole.replace(signature, ""),
        whole.replace(">ada<", ">eve<").replace(r#"ID="_response""#, r#"ID="_evil""#),
    );
    let one = forged.replace("</ds:Signature>", &format!("{bare}</ds:Signature>"));
    let two = forged.replace(signature, &format!("{bare}{signature}"));

    let good = answer("ada", SamlSigning::Assertion, &KEY);
    let (genuine, signature) = (part(&good, "saml:Assertion"), part(&good, "ds:Signature"));
    let bare = genuine.replace(signature, "");
    let signed_evil = genuine.replace(">ada<", ">eve<");
    let evil = signed_evil.replace(signature, "").replace(r#"ID="_assertion""#, r#"ID="_evil""#);
    let inside = |outer: &str, end: &str, inner: &str| outer.replace(end, &format!("{inner}{end}"));
    let assertions = [
        format!("{evil}{genuine}"),
        inside(&evil, "</saml:Assertion>", genuine),
        format!("{signed_evil}{bare}"),
        inside(&signed_evil, "</ds:Signature>", &bare),
        format!("<samlp:Extensions>{genuine}</samlp:Extensions>{evil}"),
        inside(&signed_evil, "</ds:Signature>", &format!("<ds:Object>{bare}</ds:Object>")),
        genuine.repeat(2),
    ];
    for wrapped in
        [one, two].into_iter().chain(assertions.map(|assertions| good.replace(genuine, &assertions)))
    {
        assert_refused(verify(&wrapped), "exactly one assertion");
    }
    // The only assertion hides in the signature of a signed refusal, which does not cover it.
    let refusal = envelope().refusal("NoPassive", Some("_request"), &KEY).unwrap();
    let hidden = inside(&refusal, "</ds:Signature>", &evil);
    assert_refused(verify(&hidden), "NoPassive");
    assert_refused(
        verify(&hidden.replace("status:Responder", "status:Success")),
        "changed after it was signed",
    );
}

#[test]
fn a_comment_cuts_no_name() {
    let good = answer("ada@corp.example.evil.example", SamlSigning::Assertion, &KEY);
    let cut = verify(&good.replace("corp.example.", "corp.example<!---->.")).unwrap();
    assert_eq!(cut.subject.name_id.value, "ada@corp.example.evil.example");
    assert_refused(
        verify(&good.replace(".evil.example", "<?x .evil.example?>")),
        "changed after it was signed",
    );
}

#[test]
fn dtds_and_sha1_are_refused() {
    let good = answer("ada", SamlSigning::Both, &KEY);
    assert_refused(verify(&format!(r#"<!DOCTYPE x [<!ENTITY a "ada">]>{good}"#)), "DTD");
    let sha1 = good.replace("2001/04/xmldsig-more#rsa-sha256", "2000/09/xmldsig#rsa-sha1");
    assert_refused(verify(&sha1), "rsa-sha1 is refused");
    assert_refused(verify(&format!("{}{}", "<a>".repeat(40), "</a>".repeat(40))), "not XML");
}

#[test]
fn an_answer_for_somebody_else_or_another_time_is_refused() {
    let good = answer("ada", SamlSigning::Assertion, &KEY);
    assert_refused(verify_with(&good, |expected| expected.audience = "other"), "Audience");
    assert_refused(
        verify_with(&good, |expected| expected.recipient = "https://other.example"),
        "Destination",
    );
    let without = good.replace(&format!(r#" Destination="{ACS}""#), "");
    assert_refused(
        verify_with(&without, |expected| expected.recipient = "https://other.example"),
        "Recipient",
    );
    assert_refused(verify_with(&good, |expected| expected.request = "_other"), "InResponseTo");
    assert!(verify_with(&good, |expected| expected.now = now().plus(Duration::from_secs(359))).is_ok());
    assert_refused(
        verify_with(&good, |expected| expected.now = now().plus(Duration::from_secs(360))),
        "expired",
    );
    assert_refused(
        verify_with(&good, |expected| expected.now = Timestamp::from_secs(now().secs() - 121)),
        "not valid yet",
    );
}

#[test]
fn a_logout_by_redirect_holds_only_as_it_was_signed() {
    let url = binding::redirect(
        ACS,
        (binding::REQUEST, &envelope().logout_request(&subject("ada"))),
        Some("a b"),
        &KEY,
    )
    .unwrap();
    let read = |query: &str, now| SamlMessage::read(query).unwrap().logout_request(&peer(), &[], ACS, now);
    let query = url.split_once('?').unwrap().1;
    assert_eq!(read(query, now()).unwrap().name, "ada");
    assert!(read(&query.replace("a+b", "a+c"), now()).is_err());
    assert!(read(query.split("&SigAlg").next().unwrap(), now()).is_err());
    assert!(read(query, now().plus(Duration::from_secs(400))).is_err());
}

#[test]
fn metadata_leads_to_no_script() {
    let write = |login_url| OwnMetadata {
        entity_id: "idp",
        login_url,
        slo_url: "javascript:x",
        certificates: std::slice::from_ref(&KEY.certificate),
        offers_encryption: true,
    };
    for is_provider in [true, false] {
        let read = SamlPeer::read(&write(ACS).write(is_provider), is_provider).unwrap();
        assert_eq!(
            read,
            SamlPeer { login_urls: vec![ACS.to_owned()], acs_indexes: read.acs_indexes.clone(), ..peer() }
        );
        assert!(SamlPeer::read(&write(ACS).write(is_provider), !is_provider).is_err());
        assert!(SamlPeer::read(&write("javascript:x").write(is_provider), is_provider).is_err());
    }
}

#[test]
fn pasted_metadata_is_read_or_its_fault_is_named() {
    let certificates = std::slice::from_ref(&KEY.certificate);
    let own =
        OwnMetadata { entity_id: "idp", login_url: ACS, slo_url: ACS, certificates, offers_encryption: true };
    let good = own.write(true);
    for pasted in [
        format!("\u{feff}{}", good.replace('\n', "\r\n")),
        format!("This XML file does not appear to have any style information.\n{good}"),
        format!("```xml\n{good}```\u{200b}"),
        good.replace("UTF-8", "utf-16"),
        good.replace(' ', "\u{a0}"),
    ] {
        assert_eq!(SamlPeer::read(&pasted, true).unwrap(), SamlPeer::read(&good, true).unwrap());
    }
    for (pasted, why) in [
        (ACS.to_owned(), "fields of their own"),
        ("<!DOCTYPE html><html></html>".to_owned(), "web page"),
        (own.write(false), "not the metadata of an identity provider"),
        (format!("<all>{}</all>", part(&good, "md:EntityDescriptor").repeat(2)), "several entities"),
        (good.replace(">MII", ">"), "no complete X509Certificate"),
    ] {
        let error = SamlPeer::read(&pasted, true).unwrap_err().to_string();
        assert!(error.contains(why), "{error}");
    }
}

#[test]
fn xml_that_would_multiply_is_refused() {
    let declarations = (0..49).map(|number| format!(" xmlns:a{number}='b'")).collect::<Vec<_>>().concat();
    for (xml, why) in [
        (format!("<a xmlns='{}'/>", "b".repeat(300)), "is too long"),
        (format!("<a{declarations}/>"), "too many namespaces"),
        (format!("<a>{}</a>", "<b/>".repeat(20_000)), "too many elements"),
    ] {
        assert_refused(verify(&xml), why);
    }
    let good = answer("ada", SamlSigning::Response, &KEY);
    assert_refused(
        verify(&good.replace("</ds:SignedInfo>", &format!("{}</ds:SignedInfo>", "<b/>".repeat(200)))),
        "too large",
    );
    // Providers declare these at each of a thousand groups.
    let value = "<b xmlns:xs='http://www.w3.org/2001/XMLSchema' xmlns:xsi='http://www.w3.org/2001/XMLSchema-instance'>c</b>";
    super::xml::Xml::parse(&format!("<a>{}</a>", value.repeat(1000))).unwrap();
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: proptest::test_runner::RngSeed::Fixed(1), ..ProptestConfig::with_cases(64) })]

    #[test]
    fn a_redirect_carries_any_message_and_state(text in "[^<&\\p{C}]{0,200}", state in "\\PC{1,20}") {
        let xml = format!("<a>{text}</a>");
        let url = super::binding::redirect(ACS, (super::binding::REQUEST, &xml), Some(&state), &KEY).unwrap();
        let read = SamlMessage::read(url.split_once('?').unwrap().1).unwrap();
        prop_assert_eq!((read.text, read.relay_state), (xml, Some(state)));
    }

    #[test]
    fn edited_metadata_is_refused_or_has_web_addresses(at: prop::sample::Index, cut in 0..8usize, new in "[<>/:&;\"= a-z]{0,8}") {
        let certificates = std::slice::from_ref(&KEY.certificate);
        let mut edited = OwnMetadata { entity_id: "idp", login_url: ACS, slo_url: ACS, certificates, offers_encryption: true }.write(true);
        let at = at.index(edited.len() - cut);
        edited.replace_range(at..at + cut, &new);
        if let Ok(read) = SamlPeer::read(&edited, true) {
            prop_assert!(read.login_urls.iter().chain(&read.slo_url).all(|url| url.trim().starts_with("http")));
        }
    }

    #[test]
    fn any_name_arrives_as_it_was_signed(name in "x[<>&\"'\\r\\n\\t\\]é\u{85}\u{2028} ]{0,12}x") {
        prop_assert_eq!(verify(&answer(&name, SamlSigning::Both, &KEY)).unwrap().subject, subject(&name));
    }

    #[test]
    fn no_edit_names_somebody_else(at: prop::sample::Index, cut in 0..8usize, new in "[<>/!&;\"= a-z-]{0,8}") {
        static GOOD: LazyLock<String> = LazyLock::new(|| answer("ada", SamlSigning::Assertion, &KEY));
        let (mut edited, at) = (GOOD.clone(), at.index(GOOD.len() - cut));
        edited.replace_range(at..at + cut, &new);
        if let Ok(verified) = verify(&edited) {
            prop_assert_eq!(verified, verify(&GOOD).unwrap());
        }
    }
}

#[test]
fn a_tag_with_too_many_attributes_is_refused_before_it_is_parsed() {
    for (name, most) in [("a", 64), ("xmlns:a", 48)] {
        let tag =
            |count| format!("<a {}/>", (0..count).map(|n| format!("{name}{n} = 'u' ")).collect::<String>());
        assert!(super::xml::Xml::parse(&tag(most)).is_ok());
        let refusal = super::xml::Xml::parse(&tag(10_000)).unwrap_err();
        assert_eq!(refusal.to_string(), "a tag of the XML has more than 64 attributes");
    }
}

#[test]
fn a_long_prefix_list_is_refused() {
    let method = r#"Algorithm="http://www.w3.org/2001/10/xml-exc-c14n#""#;
    let list = format!(
        r#"<InclusiveNamespaces {} PrefixList="{}"/>"#,
        method.replace("Algorithm", "xmlns"),
        "a".repeat(1025)
    );
    let xml = answer("ada", SamlSigning::Response, &KEY).replacen(
        &format!("{method}/>"),
        &format!("{method}>{list}</ds:CanonicalizationMethod>"),
        1,
    );
    assert_refused(verify(&xml), "PrefixList");
}

#[test]
fn only_so_many_empty_blocks_are_inflated() {
    use base64::Engine as _;
    for (blocks, is_read) in [(10, true), (10_000, false)] {
        // Stored blocks (RFC 1951 §3.2.4).
        let deflated = [&b"\0\0\0\xff\xff".repeat(blocks)[..], b"\x01\x04\0\xfb\xff<a/>"].concat();
        let form = format!("SAMLRequest={}", base64::engine::general_purpose::STANDARD.encode(deflated));
        assert_eq!(SamlMessage::read(&form).is_ok(), is_read);
    }
}
