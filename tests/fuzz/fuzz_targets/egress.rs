//! Any proxy URL and any direct target is read or refused, and what is read means the same when it is written again.

#![no_main]

use hellojohn_config::value::egress::{DirectTarget, parse_proxy_url};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|text: &str| {
    if let Ok(address) = parse_proxy_url(text) {
        assert_eq!(parse_proxy_url(&address.to_string()), Ok(address));
    }
    if let Some(DirectTarget::Domain(name)) = DirectTarget::parse(text) {
        assert!(DirectTarget::Domain(name.clone()).covers_name(&name));
    }
});
