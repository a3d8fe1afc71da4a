//! Any text is a list of recipients, and no name in it holds an email address.

#![no_main]

use hellojohn_domain::values::recipients::parse_recipients;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|list: &str| {
    for recipient in parse_recipients(list) {
        assert!(recipient.split_name().iter().flatten().all(|part| !part.contains('@')));
    }
});
