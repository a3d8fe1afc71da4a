//! Spellings of one resource lead a browser to the same origin.

#![no_main]

use hellojohn_control::documents::is_same_resource;
use hellojohn_fuzz::spliced;
use libfuzzer_sys::fuzz_target;
use url::Url;

const API: &str = "https://wiki.example/mcp?x";

fuzz_target!(|input: (u16, u8, &[u8])| {
    let (at, cut, bytes) = input;
    let changed = spliced(b"HTTPS://Wiki.example:443/mcp/?x", at, u16::from(cut), bytes);
    let changed = String::from_utf8_lossy(&changed);
    assert!(is_same_resource(&changed, &changed));
    assert_eq!(is_same_resource(API, &changed), is_same_resource(&changed, API));
    if is_same_resource(API, &changed) {
        assert_eq!(Url::parse(&changed).unwrap().origin(), Url::parse(API).unwrap().origin());
    }
});
