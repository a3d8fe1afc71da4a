//! Any text is an expiry or refused, and its time reads back as itself.

#![no_main]

use hellojohn_control::Timestamp;
use hellojohn_domain::roles::expiry::TypedExpiry;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|text: &str| {
    if let Ok(typed) = text.parse::<TypedExpiry>() {
        let time = typed.resolve(Timestamp::from_secs(1_800_000_000));
        assert_eq!(time.to_string().parse(), Ok(TypedExpiry::At(time)));
    }
});
