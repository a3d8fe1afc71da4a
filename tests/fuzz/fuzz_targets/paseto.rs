//! Any PASETO token is read or refused, with any payload and any footer in it.

#![no_main]

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hellojohn_crypto::paseto::UnverifiedPaseto;
use hellojohn_fuzz::spliced;
use libfuzzer_sys::fuzz_target;

const PAYLOAD: &[u8] = br#"{"iss":"i","sub":"s","aud":"a","client_id":"c","tid":"t","jti":"j",
    "exp":"2027-01-01T00:15:00Z","iat":"2027-01-01T00:00:00Z","nbf":"2027-01-01T00:00:00Z"}"#;
const FOOTER: &[u8] = br#"{"kid":"AAAAAAAAAAAAAAAAAAAAAA"}"#;

fn token(payload: &[u8], footer: &[u8]) -> String {
    let body = URL_SAFE_NO_PAD.encode([payload, &[7; 64]].concat());
    format!("v4.public.{body}.{}", URL_SAFE_NO_PAD.encode(footer))
}

fuzz_target!(|input: (u16, u16, &[u8])| {
    let (at, cut, bytes) = input;
    let good = token(PAYLOAD, FOOTER);
    for changed in [
        String::from_utf8_lossy(&spliced(good.as_bytes(), at, cut, bytes)).into_owned(),
        token(&spliced(PAYLOAD, at, cut, bytes), FOOTER),
        token(PAYLOAD, &spliced(FOOTER, at, cut, bytes)),
    ] {
        assert!(UnverifiedPaseto::parse(&changed).is_ok() || changed != good);
    }
});
