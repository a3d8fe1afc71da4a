//! Any text names an organization by one spelling, or is refused.

#![no_main]

use hellojohn_domain::organizations::OrganizationRef;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|text: &str| {
    if let Ok(named) = OrganizationRef::parse(text) {
        assert_eq!(OrganizationRef::parse(&named.to_string()), Ok(named));
    }
});
