//! Any text is decoded or refused, and what was decoded differs from its plain Base64 only in the spelling.

#![no_main]

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use hellojohn_domain::values::any_base64;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|text: &str| {
    if let Some(bytes) = any_base64::decode(text) {
        let bare = text.replace(|c: char| c == '=' || c.is_ascii_whitespace(), "");
        assert_eq!(STANDARD_NO_PAD.encode(bytes), bare.replace('-', "+").replace('_', "/"));
    }
});
