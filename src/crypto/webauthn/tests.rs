use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hellojohn_control::Timestamp;
use hellojohn_domain::runtime::rng::OsRng;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::json;

use super::*;
use crate::subject_key::SubjectHasher;

const PARTY: RelyingParty<'_> = RelyingParty { id: "id.example", origin: "https://id.example" };

fn answer(ceremony: &str, member: &str, bytes: &[u8]) -> PasskeyAnswer {
    let client = json!({"type": ceremony, "challenge": "AA", "origin": PARTY.origin}).to_string();
    let response =
        json!({"clientDataJSON": STANDARD.encode(client), member: STANDARD.encode(bytes), "signature": "AA"});
    PasskeyAnswer::parse(&json!({"id": "AA", "response": response}).to_string()).unwrap()
}

/// RFC 8949 appendix A.
#[test]
fn cbor_is_read_as_the_rfc_has_it() {
    let read = |bytes| Cbor::read(bytes).map(|(item, _)| item);
    assert_eq!(read(&[0x19, 0x03, 0xe8]), Some(Cbor::Integer(1000)));
    assert_eq!(read(&[0x39, 0x03, 0xe7]), Some(Cbor::Integer(-1000)));
    assert_eq!(read(&[0x44, 1, 2, 3, 4]), Some(Cbor::Bytes(&[1, 2, 3, 4])));
    let map = read(&[0xa2, 0x61, 0x61, 0x01, 0x61, 0x62, 0x82, 0x02, 0x03]).unwrap();
    assert_eq!(map.get(&Cbor::Text(b"a")), Some(&Cbor::Integer(1)));
    assert_eq!(read(&[0xa2, 1, 2, 1, 3]).unwrap().get(&Cbor::Integer(1)), None, "a key twice");
    let huge = [0xbb, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff];
    for refused in [&[0x5f, 0xff][..], &[0xc0, 0], &[0x81; 20], &huge, &[]] {
        assert_eq!(read(refused), None, "{refused:?}");
    }
}

#[test]
fn a_challenge_is_for_one_purpose() {
    let (keyed, end) = (SubjectHasher::new(&[7; 32]).unwrap(), Timestamp::from_secs(1_800_000_000));
    let issued = challenge::issue(&keyed, &OsRng, ["get", "acme", "browser"], end);
    assert_eq!(challenge::expiry(&keyed, ["get", "acme", "browser"], &issued), Some(end));
    assert_eq!(challenge::expiry(&keyed, ["get", "acme", "another"], &issued), None);
    for at in 0..issued.len() {
        let mut altered = issued.clone();
        altered[at] ^= 1;
        assert_eq!(challenge::expiry(&keyed, ["get", "acme", "browser"], &altered), None);
    }
}

#[test]
fn an_imported_credential_has_one_usable_key() {
    let key = [&b"\xa4\x01\x01\x03\x27\x20\x06\x21\x58\x20"[..], &[9; 32]].concat();
    let transports = ["usb", "cable"].map(str::to_owned);
    let import = |id: &[u8], key: &[u8]| {
        PasskeyCredential::imported(&STANDARD.encode(id), &STANDARD.encode(key), 3, &transports)
    };
    assert_eq!(import(&[0xfb; 16], &key).unwrap().transports, ["usb"]);
    assert_eq!(import(&[], &key), None);
    assert_eq!(import(&[1; 1024], &key), None);
    assert_eq!(import(&[1], &key[1..]), None);
    assert_eq!(import(&[1], &[&key[..], &[0]].concat()), None);
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    /// Few kinds of bytes, so that many inputs are nested items.
    #[test]
    fn an_item_ends_where_it_says(
        bytes in prop::collection::vec(prop::sample::select(&b"\x01\x18\x20\x41\x62\x82\xa1\xa2\xf5"[..]), 0..24),
    ) {
        if let Some((item, rest)) = Cbor::read(&bytes) {
            let length = bytes.len() - rest.len();
            prop_assert_eq!(Cbor::read(&bytes[..length]), Some((item, &[][..])));
            prop_assert!((0..length).all(|shorter| Cbor::read(&bytes[..shorter]).is_none()));
        }
    }

    #[test]
    fn a_key_with_another_header_is_refused(at: prop::sample::Index, byte: u8) {
        let mut key = [&b"\xa4\x01\x01\x03\x27\x20\x06\x21\x58\x20"[..], &[9; 32]].concat();
        let at = at.index(12);
        let is_intact = at >= 10 || key[at] == byte;
        key[at] = byte;
        prop_assert_eq!(CoseKey::read(&key).is_some(), is_intact);
    }

    #[test]
    fn random_bytes_are_no_credential_and_no_signature(flags: u8, rest in prop::collection::vec(any::<u8>(), 0..200)) {
        let data = [&Sha256::digest(PARTY.id)[..], &[flags], &rest].concat();
        let object = [&b"\xa1\x68authData\x58"[..], &[u8::try_from(data.len()).unwrap()], &data].concat();
        prop_assert!(answer("webauthn.create", "attestationObject", &object).verify_new(PARTY).is_err());
        let known = PasskeyCredential { id: vec![0], public_key: rest, sign_count: 0, transports: Vec::new() };
        prop_assert!(answer("webauthn.get", "authenticatorData", &data).verify_use(PARTY, &known).is_err());
    }
}
