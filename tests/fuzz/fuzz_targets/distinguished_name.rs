//! Any text is a distinguished name or refused, and a child of a name lies within that name.

#![no_main]

use hellojohn_domain::sources::distinguished_name::DistinguishedName;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|text: &str| {
    if let Some(parent) = DistinguishedName::parse(text) {
        let child = DistinguishedName::parse(&format!("cn=a,{text}")).unwrap();
        assert!(child.is_within(&parent) && !parent.is_within(&child));
        assert_eq!(child.domain(), parent.domain());
    }
});
