//! Any text is a telephone number or refused, and a number reads back as itself.

#![no_main]

use hellojohn_domain::accounts::phone_number::PhoneNumber;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|text: &str| {
    if let Ok(number) = text.parse::<PhoneNumber>() {
        assert!(number.as_str().starts_with(number.prefix()) && !number.hint().is_empty());
        assert_eq!(number.as_str().parse(), Ok(number));
    }
});
