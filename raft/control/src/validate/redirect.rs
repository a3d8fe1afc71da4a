//! Compares the redirect URI of a request with a registered one.

use super::uri::{Uri, UriHost};
use crate::limits;

/// Whether `presented` is the `registered` redirect URI: the same string, byte for byte (RFC 9700 §2.1). For `http` on
/// `127.0.0.1`, `[::1]`, `localhost` and names below it the port may be another, because a local application takes whichever port is
/// free (RFC 8252 §7.3). Only public clients may use this, see [`crate::documents::Client::allows_redirect_uri`].
pub fn redirect_uri_matches(registered: &str, presented: &str) -> bool {
    if registered == presented {
        return true;
    }
    match (loopback(registered), loopback(presented)) {
        (Some(registered), Some(presented)) => registered == presented,
        _ => false,
    }
}

/// Whether `registered` is a bare loopback origin such as `http://127.0.0.1`, and `presented` is any URL on that host.
pub(crate) fn is_on_loopback_origin(registered: &str, presented: &str) -> bool {
    loopback(presented).is_some_and(|(origin, _)| origin == registered)
}

/// Whether the redirect URI leads to a port of the user's device.
pub(crate) fn is_loopback_redirect(uri: &str) -> bool {
    loopback(uri).is_some()
}

/// Whether this is an `http` URL with a host such as `app.localhost`, which is loopback (RFC 6761 §6.3). It can be a redirect
/// URI from [`crate::format::ACCESS_FORMAT`] on. URLs that a node calls cannot have it: its resolver may ask DNS.
pub fn is_below_localhost(text: &str) -> bool {
    split_below_localhost(text).is_some()
}

fn split_below_localhost(text: &str) -> Option<(&str, &str)> {
    let uri = text.starts_with("http://").then(|| Uri::parse(text))?.ok()?;
    let Some(UriHost::Name(name)) = uri.host else { return None };
    name.ends_with(".localhost").then_some((name, uri.rest))
}

/// Splits a loopback address into its host and everything after the port.
fn loopback(text: &str) -> Option<(&str, &str)> {
    if text.len() > limits::URL {
        return None;
    }
    if let Some(parts) = split_below_localhost(text) {
        return Some(parts);
    }
    let host = ["http://127.0.0.1", "http://[::1]", "http://localhost"].into_iter().find(|host| {
        text.strip_prefix(host).is_some_and(|after| after.is_empty() || after.starts_with([':', '/', '?']))
    })?;
    // An address that parsers could understand differently must match exactly.
    Some((host, Uri::parse(text).ok()?.rest))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Equivalent spellings are refused too.
    #[test]
    fn redirect_uris_match_byte_for_byte() {
        const REGISTERED: &str = "https://app.example.com/cb";
        assert!(redirect_uri_matches(REGISTERED, REGISTERED));
        for bad in [
            "https://APP.example.com/cb",
            "https://app.example.com/CB",
            "HTTPS://app.example.com/cb",
            "https://app.example.com/cb/",
            "https://app.example.com/cb?x=1",
            "https://app.example.com/cb?",
            "https://app.example.com/cb#",
            "https://app.example.com/cb#x",
            "https://app.example.com/cb/../cb",
            "https://app.example.com/./cb",
            "https://app.example.com/%63b",
            "https://app.example.com//cb",
            "https://app.example.com:443/cb",
            "https://app.example.com:8443/cb",
            "https://app.example.com./cb",
            "https://appXexample.com/cb",
            "https://evil.app.example.com/cb",
            "https://app.example.com.evil.example/cb",
            "https://app.example.com@evil.example/cb",
            "https://user@app.example.com/cb",
            "https://evil.example\\@app.example.com/cb",
            "https://app.example.com\\cb",
            "https://app.example.com/cb%00",
            "https://app.example.com/cb\n",
            " https://app.example.com/cb",
            "http://app.example.com/cb",
            "https://app.example.com",
            "",
        ] {
            assert!(!redirect_uri_matches(REGISTERED, bad), "{bad:?}");
        }
    }

    /// RFC 8252 §7.3.
    #[test]
    fn on_loopback_the_port_and_nothing_else_may_differ() {
        for (registered, presented) in [
            ("http://127.0.0.1/cb", "http://127.0.0.1:53682/cb"),
            ("http://127.0.0.1:3000/cb", "http://127.0.0.1/cb"),
            ("http://localhost:3000/cb?x=1", "http://localhost:4000/cb?x=1"),
            ("http://[::1]/cb", "http://[::1]:65535/cb"),
            ("http://localhost", "http://localhost:8080"),
        ] {
            assert!(redirect_uri_matches(registered, presented), "{registered} {presented}");
        }
        for (registered, presented) in [
            ("http://127.0.0.1/cb", "http://127.0.0.1:3000/cb/"),
            ("http://127.0.0.1/cb", "http://127.0.0.1:3000/CB"),
            ("http://127.0.0.1/cb", "http://127.0.0.1:3000/cb?x"),
            ("http://127.0.0.1/cb", "http://127.0.0.1:3000/cb#x"),
            ("http://127.0.0.1/cb", "http://localhost:3000/cb"),
            ("http://localhost/cb", "http://127.0.0.1/cb"),
            ("http://127.0.0.1/cb", "http://127.0.0.2:3000/cb"),
            ("http://127.0.0.1/cb", "http://127.0.0.1.evil.example/cb"),
            ("http://127.0.0.1/cb", "http://127.0.0.1:3000@evil.example/cb"),
            ("http://127.0.0.1/cb", "http://127.0.0.1:@evil.example/cb"),
            ("http://localhost/cb", "http://localhost.evil.example/cb"),
            ("http://localhost/cb", "http://LOCALHOST:3000/cb"),
            ("http://localhost/cb", "https://localhost:3000/cb"),
            ("https://localhost/cb", "https://localhost:3000/cb"),
            ("http://127.0.0.2/cb", "http://127.0.0.2:3000/cb"),
            ("http://[::1]/cb", "http://[0:0:0:0:0:0:0:1]:3000/cb"),
            ("http://127.0.0.1/cb", "http://127.0.0.1:0/cb"),
            ("http://127.0.0.1/cb", "http://127.0.0.1:/cb"),
            ("http://127.0.0.1/cb", "http://127.0.0.1:65536/cb"),
            ("http://127.0.0.1/cb", "http://127.0.0.1:3000\\cb"),
            ("http://127.0.0.1/cb", "http://127.0.0.1:3000/x/../cb"),
            ("com.example.app:/cb", "com.example.app:3000/cb"),
        ] {
            assert!(!redirect_uri_matches(registered, presented), "{registered} {presented}");
        }
    }

    fn url() -> impl Strategy<Value = String> {
        let host =
            prop::sample::select(vec!["127.0.0.1", "[::1]", "localhost", "app.example.com", "127.0.0.2"]);
        let port = prop::sample::select(vec!["", ":1", ":3000", ":0", ":", ":99999"]);
        let rest = prop::sample::select(vec![
            "",
            "/",
            "/cb",
            "/CB",
            "/cb?x=1",
            "/cb#x",
            "/a/../cb",
            "@evil.example",
        ]);
        let scheme = prop::sample::select(vec!["http", "https", "HTTP"]);
        (scheme, host, port, rest).prop_map(|(s, h, p, r)| format!("{s}://{h}{p}{r}"))
    }

    /// The address without what is between the host and the path.
    fn without_port(url: &str) -> String {
        let (scheme, rest) = url.split_once("://").unwrap();
        let (authority, rest) = rest.split_at(rest.find(['/', '?', '#', '@']).unwrap_or(rest.len()));
        let host = if authority.starts_with('[') {
            &authority[..=authority.find(']').unwrap()]
        } else {
            authority.split(':').next().unwrap()
        };
        format!("{scheme}://{host}{rest}")
    }

    proptest! {
        #[test]
        fn anything_matches_itself_and_text_is_no_pattern(text in "\\PC{0,80}", other in "\\PC{0,80}") {
            prop_assert!(redirect_uri_matches(&text, &text));
            prop_assert_eq!(redirect_uri_matches(&text, &other), text == other);
        }

        #[test]
        fn matching_is_symmetric_and_only_ports_of_loopback_differ(a in url(), b in url()) {
            let matches = redirect_uri_matches(&a, &b);
            prop_assert_eq!(matches, redirect_uri_matches(&b, &a));
            if matches && a != b {
                prop_assert_eq!(without_port(&a), without_port(&b));
                prop_assert!(a.starts_with("http://"), "{}", a);
                prop_assert!(!a.contains("example.com") && !a.contains("127.0.0.2"), "{}", a);
            }
        }
    }
}
