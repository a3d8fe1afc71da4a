//! Pasted keys of a workload issuer read back as themselves, because every node parses them again from the log.

#![no_main]

use hellojohn_control::documents::WorkloadJwks;
use hellojohn_crypto::jwt::IssuerKeys;
use hellojohn_fuzz::spliced;
use libfuzzer_sys::fuzz_target;
use serde_json::json;

fuzz_target!(|input: (u16, u16, &[u8])| {
    let (at, cut, bytes) = input;
    let number = "A".repeat(64);
    let key = |purpose: &str| json!({"use": purpose, "kty": "EC", "crv": "P-384", "x": number, "y": number});
    let bundle = json!({"keys": [key("x509-svid"), key("jwt-svid")], "spiffe_sequence": 1}).to_string();
    let text = spliced(bundle.as_bytes(), at, cut, bytes);
    drop(IssuerKeys::parse_bundle(&text));
    let Ok(keys) = serde_json::from_slice::<WorkloadJwks>(&text) else { return };
    let stored = json!(keys);
    assert!(stored["keys"].as_array().into_iter().flatten().all(|key| key["use"] != "x509-svid"));
    assert_eq!(serde_json::from_value::<WorkloadJwks>(stored).ok(), Some(keys));
});
