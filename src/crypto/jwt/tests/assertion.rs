//! Client assertions (RFC 7523 §3). The client's key signs each one unless a case says otherwise.

use hellojohn_control::Timestamp;
use hellojohn_control::documents::{ClientJwk, ClientJwks, PublicJwk};
use serde_json::{Value, json};

use super::{ALGS, NOW, TestIssuer, issuer, issuer_of};
use crate::jwt::{AssertionError, ClientAssertion, UsedAssertion};

const AUDIENCES: [&str; 2] = ["https://id.example", "https://id.example/oauth2/token"];

fn claims() -> Value {
    json!({"iss": "svc", "sub": "svc", "aud": AUDIENCES[1], "exp": NOW + 60, "iat": NOW, "jti": "j1"})
}

fn with(name: &str, value: &Value) -> Value {
    let mut claims = claims();
    claims[name] = value.clone();
    claims
}

fn seconds(whole: i64) -> f64 {
    f64::from(i32::try_from(whole).unwrap())
}

fn keys(of: &[&TestIssuer]) -> ClientJwks {
    let key = |issuer: &&TestIssuer| ClientJwk {
        kid: Some(issuer.key.kid.to_string()),
        alg: None,
        public: issuer.key.public_jwk.clone(),
    };
    ClientJwks { keys: of.iter().map(key).collect() }
}

fn verified(token: &str, keys: &ClientJwks) -> Result<UsedAssertion, AssertionError> {
    let audiences = AUDIENCES.map(str::to_owned);
    ClientAssertion::parse(token)?.verify(keys, &audiences, Timestamp::from_secs(NOW))
}

fn judged(issuer: &TestIssuer, claims: &Value) -> Result<UsedAssertion, AssertionError> {
    let header = json!({"alg": issuer.key.alg});
    verified(&issuer.sign_raw(&header.to_string(), &claims.to_string()), &keys(&[issuer]))
}

/// OpenID Connect Core §9; RFC 9864.
#[test]
fn an_assertion_verifies_with_each_kind_of_key() {
    let [ed, ec, rsa] = ALGS.map(issuer_of);
    let set = keys(&[&ed, &ec, &rsa]);
    for issuer in [&ed, &ec, &rsa] {
        let (alg, kid) = (issuer.key.alg, issuer.key.kid.as_str());
        for header in [
            json!({"alg": alg}),
            json!({"alg": alg, "kid": kid, "typ": "JWT"}),
            json!({"alg": alg, "kid": kid, "typ": "client-authentication+jwt", "x5t": "x"}),
        ] {
            let token = issuer.sign_raw(&header.to_string(), &claims().to_string());
            assert_eq!(ClientAssertion::parse(&token).unwrap().client_id(), "svc");
            assert_eq!(verified(&token, &set).unwrap().until, Timestamp::from_secs(NOW + 120), "{header}");
        }
    }
    let token = ed.sign_raw(r#"{"alg":"Ed25519"}"#, &claims().to_string());
    assert!(verified(&token, &set).is_ok());
}

/// An embedded key or a link to one is ignored.
#[test]
fn keys_and_algorithms_in_the_header_are_ignored() {
    let [ed, ec, rsa] = ALGS.map(issuer_of);
    let stranger = issuer();
    let (set, text) = (keys(&[&ed, &ec, &rsa]), claims().to_string());
    let PublicJwk::Rsa { n, .. } = &rsa.key.public_jwk else { panic!("an RSA key") };
    let unsigned = |header: &Value, signature: &str| {
        format!("{}.{}.{signature}", super::b64(&header.to_string()), super::b64(&text))
    };
    let jwk = json!(stranger.key.public_jwk);
    for token in [
        unsigned(&json!({"alg": "none"}), "AA"),
        unsigned(&json!({"alg": "HS256", "kid": rsa.key.kid}), n),
        ed.sign_raw(r#"{"alg":"none"}"#, &text),
        ed.sign_raw(r#"{"alg":"HS256"}"#, &text),
        ed.sign_raw(r#"{"alg":"RS256"}"#, &text),
        rsa.sign_raw(r#"{"alg":"RS512"}"#, &text),
        rsa.sign_raw(&json!({"alg": "RS256", "kid": ed.key.kid}).to_string(), &text),
        stranger.sign_raw(r#"{"alg":"EdDSA"}"#, &text),
        stranger.sign_raw(&json!({"alg": "EdDSA", "jwk": jwk}).to_string(), &text),
        stranger.sign_raw(r#"{"alg":"EdDSA","jku":"https://evil.example/jwks.json"}"#, &text),
        stranger.sign_raw(r#"{"alg":"EdDSA","x5u":"https://evil.example/cert.pem"}"#, &text),
        stranger.sign_raw(&json!({"alg": "EdDSA", "kid": "../../keys/_global/x"}).to_string(), &text),
    ] {
        assert_eq!(verified(&token, &set).unwrap_err(), AssertionError::Signature, "{token}");
    }
    // It does no harm beside a valid signature.
    let token = ed.sign_raw(&json!({"alg": "EdDSA", "jwk": jwk}).to_string(), &text);
    assert!(verified(&token, &set).is_ok());
}

/// The form is checked before the signature.
#[test]
fn malformed_assertions_are_refused() {
    let issuer = issuer();
    let text = claims().to_string();
    for (header, payload) in [
        (r#"{"alg":"EdDSA","typ":"at+jwt"}"#, text.as_str()),
        (r#"{"alg":"EdDSA","typ":"logout+jwt"}"#, &text),
        (r#"{"alg":"EdDSA","crit":["exp"]}"#, &text),
        (r#"{"alg":"none","alg":"EdDSA"}"#, &text),
        (r#"{"typ":"JWT"}"#, &text),
        (r#"{"alg":"EdDSA","kid":7}"#, &text),
        (r#"{"alg":"EdDSA"}"#, r#"{"iss":"svc","iss":"svc"}"#),
        (r#"{"alg":"EdDSA"}"#, "[]"),
    ] {
        let token = issuer.sign_raw(header, payload);
        assert_eq!(
            ClientAssertion::parse(&token).unwrap_err(),
            AssertionError::Malformed,
            "{header} {payload}"
        );
    }
    let good = issuer.sign_raw(r#"{"alg":"EdDSA"}"#, &text);
    for token in
        [format!("{good}="), format!("{good}.x"), format!(" {good}"), "x".repeat(8193), String::new()]
    {
        assert_eq!(ClientAssertion::parse(&token).unwrap_err(), AssertionError::Malformed, "{token}");
    }
    for missing in ["iss", "sub", "aud", "exp", "jti"] {
        let mut claims = claims();
        claims.as_object_mut().unwrap().remove(missing);
        assert_eq!(judged(&issuer, &claims).unwrap_err(), AssertionError::Malformed, "{missing}");
    }
    for (name, value) in [
        ("iss", json!("other")),
        ("sub", json!("other")),
        ("jti", json!("")),
        ("exp", json!("1")),
        ("aud", json!(7)),
    ] {
        assert_eq!(judged(&issuer, &with(name, &value)).unwrap_err(), AssertionError::Malformed, "{name}");
    }
}

#[test]
fn audience_and_times_of_an_assertion_are_checked() {
    let issuer = issuer();
    let [base, endpoint] = AUDIENCES;
    let wrong = [
        ("aud", json!("https://evil.example"), AssertionError::Audience),
        ("aud", json!([]), AssertionError::Audience),
        ("aud", json!([base, "https://evil.example"]), AssertionError::Audience),
        ("aud", json!([base, endpoint]), AssertionError::Audience),
        ("aud", json!(format!("{base}/")), AssertionError::Audience),
        ("exp", json!(NOW), AssertionError::Expired),
        ("exp", json!(i64::MIN), AssertionError::Expired),
        ("exp", json!(NOW + 3661), AssertionError::TooLong),
        ("exp", json!(i64::MAX), AssertionError::TooLong),
        ("exp", json!(1e300), AssertionError::TooLong),
        ("exp", json!(-1e300), AssertionError::Expired),
        ("exp", json!(seconds(NOW) + 0.9), AssertionError::Expired),
        ("iat", json!(NOW + 61), AssertionError::NotYetValid),
        ("nbf", json!(NOW + 61), AssertionError::NotYetValid),
    ];
    for (name, value, expected) in wrong {
        assert_eq!(judged(&issuer, &with(name, &value)).unwrap_err(), expected, "{name}: {value}");
    }
    let right = [
        ("aud", json!(base)),
        ("aud", json!([endpoint])),
        ("exp", json!(NOW + 3660)),
        ("iat", json!(NOW + 60)),
        ("nbf", json!(NOW + 60)),
        ("iat", json!(null)),
        // RFC 7519 §2: "non-integer values can be represented".
        ("exp", json!(seconds(NOW) + 60.25)),
        ("iat", json!(seconds(NOW) + 0.75)),
        ("nbf", json!(seconds(NOW) - 0.5)),
    ];
    for (name, value) in right {
        assert!(judged(&issuer, &with(name, &value)).is_ok(), "{name}: {value}");
    }
    let one = judged(&issuer, &claims()).unwrap();
    assert_eq!(one.jti_hash, judged(&issuer, &with("exp", &json!(NOW + 9))).unwrap().jti_hash);
    assert_ne!(one.jti_hash, judged(&issuer, &with("jti", &json!("j2"))).unwrap().jti_hash);
}
