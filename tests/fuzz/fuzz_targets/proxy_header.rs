//! A name that `proxy.headers` accepts is a valid name of an HTTP header, and needs no quoting in a proxy's configuration.

#![no_main]

use hellojohn_control::documents::{Client, ClientPatch};
use hellojohn_control::format::CLAIMS_FORMAT;
use hellojohn_control::{ClientId, Timestamp};
use http::HeaderName;
use libfuzzer_sys::fuzz_target;
use serde_json::json;
use uuid::Uuid;

fuzz_target!(|text: &str| {
    assert!(!accepted_names("X-Team").is_empty());
    for name in [accepted_names(text), accepted_names(&format!("X-{text}"))].concat() {
        assert!(HeaderName::from_bytes(name.as_bytes()).is_ok(), "{name:?}");
        assert!(name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-'), "{name:?}");
    }
});

/// The names of the headers of a client that was given this one. Empty if the client is refused.
fn accepted_names(name: &str) -> Vec<String> {
    let patch = serde_json::from_value::<ClientPatch>(json!({"proxy": {"headers": {name: "roles"}}}));
    let (Ok(patch), Ok(id)) = (patch, ClientId::parse("site")) else { return Vec::new() };
    let client = Client::new(Uuid::nil(), id, Timestamp::default());
    let proxy = client.merged(&patch, CLAIMS_FORMAT).ok().and_then(|client| client.proxy);
    proxy.into_iter().flat_map(|proxy| proxy.headers.into_keys()).collect()
}
