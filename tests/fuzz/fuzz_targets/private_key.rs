//! A private key with a stretch replaced is imported or refused, in each of its forms.

#![no_main]

use std::sync::LazyLock;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hellojohn_crypto::keys::UnsealedKey;
use hellojohn_fuzz::spliced;
use libfuzzer_sys::fuzz_target;
use serde_json::Value;

static SAMPLES: LazyLock<Value> = LazyLock::new(|| {
    serde_json::from_str(include_str!("../../../src/crypto/keys/import_samples.json")).unwrap()
});

fuzz_target!(|input: (u16, u16, &[u8])| {
    let (at, cut, bytes) = input;
    let check = |good: &str, changed: &str| {
        assert!(UnsealedKey::import(changed, Some("old-key-1")).is_ok() || changed != good);
    };
    for sample in [&SAMPLES["rsa"], &SAMPLES["ed25519"]] {
        let jwk = sample["jwk"].to_string();
        check(&jwk, &String::from_utf8_lossy(&spliced(jwk.as_bytes(), at, cut, bytes)));
        for base64 in sample["der"].as_object().unwrap().values().filter_map(Value::as_str) {
            check(base64, &STANDARD.encode(spliced(&STANDARD.decode(base64).unwrap(), at, cut, bytes)));
        }
    }
});
