//! Assertions and names in AES-CBC, as AD FS and Shibboleth send them.

use std::sync::LazyLock;

use aws_lc_rs::cipher::{AES_128, EncryptionContext, PaddedBlockEncryptingKey, UnboundCipherKey};
use aws_lc_rs::iv::FixedLength;
use aws_lc_rs::rsa::{OAEP_SHA1_MGF1SHA1, OaepPublicEncryptingKey, PrivateDecryptingKey};
use data_encoding::BASE64;
use hellojohn_control::documents::SamlSigning;
use hellojohn_crypto::x509::CertifiedKey;
use hellojohn_domain::values::pem_blocks::pem_blocks;

use super::{ACS, KEY, answer, assert_refused, envelope, now, part, peer, posted, subject, verify_with};
use crate::saml::response::VerifiedAssertion;
use crate::saml::signature::signed;
use crate::saml::{SamlResult, XMLENC};

const NAME: &str = "<saml:NameID>ada</saml:NameID>";
const CONTENT_KEY: [u8; 16] = [7; 16];

/// Our keys, and the content key as it is encrypted for them.
static RECIPIENT: LazyLock<(Vec<CertifiedKey>, String)> = LazyLock::new(|| {
    let (certificate, private) = CertifiedKey::generate("test", now()).unwrap();
    let public =
        PrivateDecryptingKey::from_pkcs8(&pem_blocks(private.expose()).unwrap()[0]).unwrap().public_key();
    let (public, mut wrapped) = (OaepPublicEncryptingKey::new(public).unwrap(), [0; 256]);
    public.encrypt(&OAEP_SHA1_MGF1SHA1, &CONTENT_KEY, &mut wrapped, None).unwrap();
    (vec![CertifiedKey::read(&certificate, &private).unwrap()], BASE64.encode(&wrapped))
});

fn encrypt(element: &str, content: &str) -> String {
    let key =
        PaddedBlockEncryptingKey::cbc_pkcs7(UnboundCipherKey::new(&AES_128, &CONTENT_KEY).unwrap()).unwrap();
    let (start, mut sealed) = ([1_u8; 16], content.as_bytes().to_vec());
    key.less_safe_encrypt(&mut sealed, EncryptionContext::Iv128(FixedLength::from(start))).unwrap();
    let write = |name: &str, algorithm: &str, value: &str| {
        format!(
            "<{name} xmlns='{XMLENC}'><EncryptionMethod Algorithm='{XMLENC}{algorithm}'/>\
             <CipherData><CipherValue>{value}</CipherValue></CipherData></{name}>"
        )
    };
    let data = write("EncryptedData", "aes128-cbc", &BASE64.encode(&[start.to_vec(), sealed].concat()));
    format!(
        "<saml:{element}>{data}{}</saml:{element}>",
        write("EncryptedKey", "rsa-oaep-mgf1p", &RECIPIENT.1)
    )
}

fn sign(message: &str) -> String {
    let (start, rest) = message.split_at(message.find("<saml:Issuer>").unwrap());
    signed(&KEY, start, rest).unwrap()
}

fn open(xml: &str) -> SamlResult<VerifiedAssertion> {
    verify_with(xml, |expected| expected.keys = &RECIPIENT.0)
}

#[test]
fn cbc_hides_only_the_reasons_before_signature_and_issuer_hold() {
    let plain = answer("ada", SamlSigning::Assertion, &KEY);
    let assertion = part(&plain, "saml:Assertion");
    let with = |old: &str, new: &str| {
        plain.replace(assertion, &encrypt("EncryptedAssertion", &assertion.replace(old, new)))
    };
    let good = with("", "");
    assert_eq!(open(&good).unwrap().subject, subject("ada"));
    assert_refused(verify_with(&good, |_| {}), "not encrypted for a certificate");
    assert_refused(open(&good.replace("rsa-oaep-mgf1p", "rsa-1_5")), "rsa-1_5 is refused");
    assert_refused(open(&sign(&with(">app<", ">other<"))), "Audience must be app");
    for bent in [with(">ada<", ">eve<"), with(">ada<", "><<"), sign(&with(">idp<", ">other<"))] {
        assert_refused(open(&bent), "the content in AES-CBC");
    }
}

#[test]
fn a_name_may_be_encrypted_in_an_assertion_and_in_a_logout() {
    let hide = |message: &str| {
        assert!(message.contains(NAME));
        sign(&message.replace(NAME, &encrypt("EncryptedID", NAME)))
    };
    assert_eq!(open(&hide(&answer("ada", SamlSigning::Assertion, &KEY))).unwrap().subject, subject("ada"));
    let logout = posted(&hide(&envelope().logout_request(&subject("ada"))));
    assert_eq!(logout.logout_request(&peer(), &RECIPIENT.0, ACS, now()).unwrap().name, "ada");
    let mut unverified = peer();
    unverified.certificate = None;
    assert!(logout.logout_request(&unverified, &RECIPIENT.0, ACS, now()).is_err());
}

#[test]
fn a_subject_needs_no_name() {
    let assertion = open(&sign(&answer("ada", SamlSigning::Assertion, &KEY).replace(NAME, ""))).unwrap();
    assert_eq!(assertion.subject, subject(""));
}
