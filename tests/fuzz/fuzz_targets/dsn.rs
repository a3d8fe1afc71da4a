//! Any connection URL is read or refused, and one that is read names a host.

#![no_main]

use hellojohn_domain::databases::host_list;
use libfuzzer_sys::fuzz_target;

#[path = "../../../src/config/value/dsn_parts.rs"]
mod dsn_parts;

fuzz_target!(|text: &str| {
    let (first, others) = host_list::split(text);
    assert_eq!(host_list::join(&first, &others), text);
    if let Ok(parts) = dsn_parts::DsnParts::parse(text) {
        assert!(!parts.hosts.is_empty());
    }
});
