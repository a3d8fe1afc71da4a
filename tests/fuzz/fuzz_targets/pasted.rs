//! Whatever is pasted into Explain is recognised or refused, and a request id is one word of limited length.

#![no_main]

use libfuzzer_sys::fuzz_target;

#[path = "../../../src/service/console/explain/pasted.rs"]
mod pasted;

fuzz_target!(|text: &str| {
    if text.len() <= pasted::MAX_PASTED
        && let Some(pasted::Pasted::RequestId(id)) = pasted::Pasted::parse(text)
    {
        assert!(id.len() <= 128 && id.bytes().all(|byte| byte.is_ascii_graphic()));
    }
});
