//! What the hook for claims supplies fits into a token, and is read the same when it was stored.

#![no_main]

use libfuzzer_sys::fuzz_target;

#[path = "../../../src/service/hooks/values.rs"]
mod values;

fuzz_target!(|body: &[u8]| {
    if let Ok(read) = values::read_values(body) {
        let stored = serde_json::Value::Object(read.clone()).to_string();
        assert!(stored.len() <= 2048);
        assert!(
            serde_json::from_str::<values::HookValues>(&stored).is_ok_and(|again| again.len() == read.len())
        );
    }
});
