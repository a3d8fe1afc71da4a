//! Our verifier for passkeys against the library `webauthn` for Python, on the answers that `tests/interop/passkeys` makes.

use std::collections::BTreeSet;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hellojohn_crypto::webauthn::{ALGORITHMS, PasskeyAnswer, PasskeyCredential, RelyingParty};
use serde::Deserialize;
use serde_json::{Value, json};

use super::runtimes::ProgramRuntime;

const PARTY: RelyingParty<'_> = RelyingParty { id: "id.example", origin: "https://id.example" };
const ACCEPTED: &str = "accepted";

/// The alterations on which we differ, each with our outcome. Each must occur.
const DIFFERENCES: [(&str, &str); 10] = [
    // Our pages are never in a frame. The library does not look at `crossOrigin`.
    ("in a frame", "wrong_origin"),
    // The library takes the last one; another reader might take the first.
    ("origin twice", "unreadable"),
    // Web Authentication §7.1 allows 1023 bytes.
    ("long id", "malformed"),
    // CTAP 2 §8 forbids it.
    ("indefinite length", "malformed"),
    // The library stores keys whose type, curve and algorithm do not fit, and fails at their first login.
    ("unusable key", "unsupported_key"),
    ("bit of the key", "unsupported_key"),
    // Fewer than 2048 bits.
    ("short RSA key", "unsupported_key"),
    // Nothing signs `type` and the two spellings of the id, and password managers get them wrong.
    ("sloppy wrapper", ACCEPTED),
    // We ask for none, and trust none that comes.
    ("attestation", ACCEPTED),
    // What follows the counter is signed, and we use no extension.
    ("end of a login", ACCEPTED),
];

/// An answer, and what the server knows.
#[derive(Debug, Deserialize)]
struct Case {
    name: String,
    is_new: bool,
    algorithm: i32,
    answer: String,
    challenge: String,
    key: String,
    count: u32,
    /// An object with what the library has read, or the text of its error.
    theirs: Value,
}

/// What we read from the answer, in the form of `theirs`.
fn ours(case: &Case) -> Result<Value, &'static str> {
    let answer = PasskeyAnswer::parse(&case.answer).ok_or("unreadable")?;
    if URL_SAFE_NO_PAD.encode(&answer.challenge) != case.challenge {
        return Err("wrong_challenge");
    }
    if case.is_new {
        let new = answer.verify_new(PARTY)?;
        let [id, key] = [new.id, new.public_key].map(|bytes| URL_SAFE_NO_PAD.encode(bytes));
        return Ok(json!({"id": id, "key": key, "count": new.sign_count}));
    }
    let known = PasskeyCredential {
        id: answer.id.clone(),
        public_key: URL_SAFE_NO_PAD.decode(&case.key).unwrap(),
        sign_count: case.count,
        transports: Vec::new(),
    };
    let used = answer.verify_use(PARTY, &known)?;
    Ok(json!({"count": used.sign_count, "verified": used.user_verified}))
}

#[tokio::test]
async fn we_and_another_verifier_agree() {
    let Some(python) = ProgramRuntime::python_for("passkeys").await else { return };
    let output = python.program("answers.py").output().await.unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let cases = serde_json::Deserializer::from_slice(&output.stdout).into_iter::<Case>();
    let cases: Vec<Case> = cases.map(Result::unwrap).collect();
    let (mut differences, mut accepted) = (BTreeSet::new(), BTreeSet::new());
    for case in &cases {
        match (ours(case), case.theirs.is_object()) {
            (Ok(read), true) => {
                assert_eq!(read, case.theirs, "{case:?}");
                accepted.insert((case.algorithm, case.is_new));
            }
            (Err(why), false) => assert_ne!(case.name, "good", "{why}: {case:?}"),
            (outcome, _) => {
                let difference = (case.name.as_str(), outcome.err().unwrap_or(ACCEPTED));
                assert!(DIFFERENCES.contains(&difference), "{difference:?}: {case:?}");
                differences.insert(difference);
            }
        }
    }
    assert_eq!(differences, DIFFERENCES.into());
    assert_eq!(accepted.len(), 2 * ALGORITHMS.len(), "{accepted:?}");
}
