//! A browser that follows a URI below a wildcard stays below its prefix, and the recorded URI can replace the wildcard.

#![no_main]

use hellojohn_control::ClientId;
use hellojohn_control::documents::{Client, ClientPatch, RedirectKind};
use hellojohn_control::format::CLAIMS_FORMAT;
use hellojohn_fuzz::{now, spliced};
use libfuzzer_sys::fuzz_target;
use serde_json::json;
use url::Url;
use uuid::Uuid;

const GOOD: [(&str, &str); 3] = [
    ("https://app.example/shop/*", "https://app.example:443/shop/cart?item=7#/details"),
    ("http://localhost/*", "http://localhost:3000/cb"),
    ("myapp://callback/*", "myapp://callback/done"),
];

fuzz_target!(|input: (bool, u16, u8, &[u8])| {
    let (is_public, at, cut, bytes) = input;
    let change = |good: &str| {
        String::from_utf8_lossy(&spliced(good.as_bytes(), at, u16::from(cut), bytes)).into_owned()
    };
    for (pattern, uri) in GOOD {
        check(is_public, pattern, &change(uri));
        check(is_public, &change(pattern), uri);
        check(is_public, &change(pattern), &change(uri));
    }
});

fn check(is_public: bool, pattern: &str, presented: &str) {
    let client_type = if is_public { "public" } else { "confidential" };
    let patch = json!({"client_type": client_type, "exceptions": {"redirect_uris": [pattern]}});
    let patch: ClientPatch = serde_json::from_value(patch).unwrap();
    let new = Client::new(Uuid::nil(), ClientId::parse("app").unwrap(), now());
    let Ok(client) = new.merged(&patch, CLAIMS_FORMAT) else { return };
    assert!(!client.allows_post_logout_redirect_uri(presented));
    if !client.allows_redirect_uri(presented) {
        return;
    }
    let Some(prefix) = pattern.strip_suffix('*') else { return assert_eq!(presented, pattern) };
    // The url crate reads a URI as browsers do.
    if let (Ok(prefix), Ok(url)) = (Url::parse(prefix), Url::parse(presented)) {
        check_is_below(&prefix, &url, is_public);
    }

    let used = client.wildcard_use(RedirectKind::Login, presented).unwrap();
    assert!(!used.uri.contains(['?', '#', ';']));
    if !used.has_parameters {
        let is_http_in_capitals = is_http_in_capitals(&used.uri);
        match client.merged(&client.replace_wildcards(&[used.uri], &[]), CLAIMS_FORMAT) {
            Ok(exact) => assert!(exact.allows_redirect_uri(presented) && !exact.has_wildcards()),
            Err(errors) => assert!(is_http_in_capitals, "{errors:?}"),
        }
    }
}

/// A wildcard matches a host in any case, but an exact URI counts as loopback only in lower case.
fn is_http_in_capitals(uri: &str) -> bool {
    let host = uri.strip_prefix("http://").and_then(|rest| rest.split('/').next());
    host.is_some_and(|host| host.contains(|sign: char| sign.is_ascii_uppercase()))
}

fn check_is_below(prefix: &Url, url: &Url, is_public: bool) {
    let host = |url: &Url| url.host_str().map(str::to_ascii_lowercase);
    assert_eq!((url.scheme(), host(url)), (prefix.scheme(), host(prefix)));
    assert!(url.port() == prefix.port() || is_public && url.scheme() == "http");
    assert!(url.username().is_empty() && url.password().is_none());
    let below = url.path().strip_prefix(prefix.path().trim_end_matches('/')).unwrap();
    assert!(below.is_empty() || below.starts_with('/'));
    assert!(url.query_pairs().all(|(name, _)| !["code", "state", "iss"].contains(&name.as_ref())));
}
