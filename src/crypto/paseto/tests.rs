//! The seed, the payload, the footer and the tokens 4-S-1 to 4-S-3 are the PASETO project's official test vectors, from
//! `v4.json` of <https://github.com/paseto-standard/test-vectors>.

use proptest::prelude::*;
use serde_json::json;

use super::*;

const SEED: &[u8] = b"b4cbfb43df4ce210727d953e4a713307fa19bb7d9f85041438d9e11b942a3774";
const PAYLOAD: &[u8] = br#"{"data":"this is a signed message","exp":"2022-01-01T00:00:00+00:00"}"#;
const FOOTER: &[u8] = br#"{"kid":"zVhMiPBP9fRf2snEcT7gFTioeA9COcNy9DfgL1W60haN"}"#;
const VECTOR_4_S_1: &str = "v4.public.eyJkYXRhIjoidGhpcyBpcyBhIHNpZ25lZCBtZXNzYWdlIiwiZXhwIjoiMjAyMi0wMS0wMVQwMDowMDowMCswMDowMCJ9\
    bg_XBBzds8lTZShVlwwKSgeKpLT3yukTw6JUz3W4h_ExsQV-P0V54zemZDcAxFaSeef1QlXEFtkqxT1ciiQEDA";
const VECTOR_4_S_2: &str = "v4.public.eyJkYXRhIjoidGhpcyBpcyBhIHNpZ25lZCBtZXNzYWdlIiwiZXhwIjoiMjAyMi0wMS0wMVQwMDowMDowMCswMDowMCJ9\
    v3Jt8mx_TdM2ceTGoqwrh4yDFn0XsHvvV_D0DtwQxVrJEBMl0F2caAdgnpKlt4p7xBnx1HcO-SPo8FPp214HDw\
    .eyJraWQiOiJ6VmhNaVBCUDlmUmYyc25FY1Q3Z0ZUaW9lQTlDT2NOeTlEZmdMMVc2MGhhTiJ9";
const VECTOR_4_S_3: &str = "v4.public.eyJkYXRhIjoidGhpcyBpcyBhIHNpZ25lZCBtZXNzYWdlIiwiZXhwIjoiMjAyMi0wMS0wMVQwMDowMDowMCswMDowMCJ9\
    NPWciuD3d0o5eXJXG5pJy-DiVEoyPYWs1YSTwWHNJq6DZD3je5gf-0M4JR9ipdUSJbIovzmBECeaWmaqcaP0DQ\
    .eyJraWQiOiJ6VmhNaVBCUDlmUmYyc25FY1Q3Z0ZUaW9lQTlDT2NOeTlEZmdMMVc2MGhhTiJ9";

const NOW: i64 = 1_795_305_600;
const EXPECT: ExpectedClaims<'static> =
    ExpectedClaims { issuer: "https://id.example", audience: None, tenant: Some("acme") };

fn key() -> PasetoKey {
    PasetoKey(Ed25519KeyPair::from_seed_unchecked(&data_encoding::HEXLOWER.decode(SEED).unwrap()).unwrap())
}

fn claims() -> AccessClaims {
    let claims = json!({"iss": EXPECT.issuer, "sub": "u1", "aud": "https://api.example", "client_id": "web",
        "tid": "acme", "exp": NOW + 900, "iat": NOW, "nbf": NOW - 1, "jti": "j1", "roles": ["editor"]});
    serde_json::from_value(claims).unwrap()
}

fn token() -> String {
    key().sign_access(&Kid::parse("AAAAAAAAAAAAAAAAAAAAAA").unwrap(), &claims()).unwrap()
}

fn verify(token: &str, key: &PasetoKey) -> Result<AccessClaims, TokenError> {
    UnverifiedPaseto::parse(token)?.verify(key, Timestamp::from_secs(NOW), &EXPECT)
}

#[test]
fn the_official_vectors_hold() {
    assert_eq!(key().sign(PAYLOAD, FOOTER), VECTOR_4_S_2);
    // The third is bound to an implicit assertion, and ours is empty.
    for (token, is_valid) in [(VECTOR_4_S_1, true), (VECTOR_4_S_2, true), (VECTOR_4_S_3, false)] {
        let parts = PasetoParts::parse(token).unwrap();
        assert_eq!((parts.payload.as_slice(), key().has_signed(&parts)), (PAYLOAD, is_valid), "{token}");
    }
}

/// The expected key was computed with Python's `cryptography` and `pyseto`.
#[test]
fn the_derived_key_is_the_same_in_every_release_and_is_not_its_parent() {
    let derived = PasetoKey::derive_from(&key().0).unwrap();
    assert_eq!(derived.paserk(), "k4.public.0EfbBnywSpjdAmXNSHTErSAuJ9QdBd6CJ8Z7xBdPUC0");
    assert_eq!(verify(&token(), &key()), Ok(claims()));
    assert_eq!(verify(&token(), &derived), Err(TokenError::Signature));
}

#[test]
fn a_signed_paseto_with_wrong_claims_or_footer_is_refused() {
    let parts = PasetoParts::parse(&token()).unwrap();
    let payload = std::str::from_utf8(&parts.payload).unwrap();
    for (from, to, error) in [
        ("2026-11-22T00:15:00Z", "2026-11-22T01:00:00+01:00", TokenError::Expired),
        ("2026-11-21T23:59:59Z", "2026-11-22T00:02:00Z", TokenError::NotYetValid),
        (r#""2026-11-22T00:15:00Z""#, "1795306500", TokenError::Claims),
        ("{", r#"{"sub":"u2","#, TokenError::Claims),
        ("id.example", "other.example", TokenError::WrongIssuer),
        ("acme", "other", TokenError::WrongTenant),
    ] {
        let token = key().sign(payload.replace(from, to).as_bytes(), &parts.footer);
        assert_eq!(verify(&token, &key()), Err(error), "{to}");
    }
    for footer in ["", "{}", r#"{"kid":"../x"}"#, r#"{"kid":"AAAAAAAAAAAAAAAAAAAAAA","wpk":"x"}"#] {
        let token = key().sign(&parts.payload, footer.as_bytes());
        assert_eq!(verify(&token, &key()), Err(TokenError::MalformedPaseto), "{footer}");
    }
    for header in ["v2.public.", "v4.local."] {
        assert_eq!(verify(&token().replace(HEADER, header), &key()), Err(TokenError::MalformedPaseto));
    }
    assert_eq!(verify(&token().repeat(40), &key()), Err(TokenError::TooLarge));
}

proptest! {
    #[test]
    fn every_change_of_a_paseto_is_refused(at in 0_usize..4096, cut in 0_usize..3, new in "[A-Za-z0-9_.=ñ-]{0,2}") {
        let good = token();
        let (before, after) = good.split_at(at % (good.len() + 1));
        let changed = [before, new.as_str(), after.get(cut..).unwrap_or_default()].concat();
        prop_assert_eq!(verify(&changed, &key()).is_ok(), changed == good);
    }
}
