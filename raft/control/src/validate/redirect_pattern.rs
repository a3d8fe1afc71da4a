//! The redirect URIs among a client's exceptions: path prefixes, and schemes of applications.

use super::uri::{Uri, UriHost};
use super::{FOREIGN_SCHEMES, is_below_localhost, is_web_scheme};
use crate::limits;

/// Schemes that a browser or the system handles itself, besides [`FOREIGN_SCHEMES`].
const SYSTEM_SCHEMES: [&str; 6] = ["content", "intent", "jar", "mailto", "vbscript", "view-source"];
/// An application would take these for the parameters of our response.
const RESPONSE_PARAMETERS: [&str; 3] = ["code", "iss", "state"];

/// What is wrong with the pattern.
pub(super) fn check_redirect_pattern(pattern: &str) -> Result<(), &'static str> {
    if pattern.len() > limits::URL {
        return Err("is too long for a URL");
    }
    let prefix = pattern.strip_suffix('*');
    let text = prefix.unwrap_or(pattern);
    let uri = Uri::parse(text)?;
    if uri.scheme == "http" && !is_local(&uri, text) {
        return Err("must use https; http is only for loopback addresses");
    }
    if FOREIGN_SCHEMES.contains(&uri.scheme) || SYSTEM_SCHEMES.contains(&uri.scheme) {
        return Err("must use https or a scheme of the application");
    }
    if prefix.is_some() && (!uri.rest.starts_with('/') || uri.rest.contains('?')) {
        return Err("may have a wildcard only at the end of its path, such as https://app.example.com/*");
    }
    Ok(())
}

/// Whether `presented` is the pattern, or lies below a pattern that ends in `*`. With `any_local_port`, the port of a
/// loopback host may differ (RFC 8252 §7.3).
pub(crate) fn matches_redirect_pattern(pattern: &str, presented: &str, any_local_port: bool) -> bool {
    let Some(prefix) = pattern.strip_suffix('*') else { return pattern == presented };
    let (location, parameters) = presented.split_at(presented.find(['?', '#']).unwrap_or(presented.len()));
    if presented.len() > limits::URL || !are_harmless(parameters) {
        return false;
    }
    // The parser refuses what servers and browsers read differently, such as dot segments and backslashes.
    let (Ok(allowed), Ok(uri)) = (Uri::parse(prefix), Uri::parse(location)) else { return false };
    let is_any_port = any_local_port && allowed.scheme == "http";
    allowed.scheme == uri.scheme
        && is_same_host(allowed.host.as_ref(), uri.host.as_ref())
        && (is_any_port || port_of(&allowed) == port_of(&uri))
        && is_below(allowed.rest, uri.rest)
}

fn is_local(uri: &Uri<'_>, text: &str) -> bool {
    uri.is_loopback() || is_below_localhost(text)
}

fn is_same_host(one: Option<&UriHost<'_>>, other: Option<&UriHost<'_>>) -> bool {
    match (one, other) {
        (Some(UriHost::Name(one)), Some(UriHost::Name(other))) => one.eq_ignore_ascii_case(other),
        _ => one == other,
    }
}

fn port_of(uri: &Uri<'_>) -> Option<u16> {
    let usual = if uri.scheme == "https" { 443 } else { 80 };
    uri.port.or(is_web_scheme(uri.scheme).then_some(usual))
}

/// Compares whole segments, so `/app*` does not match `/application`.
fn is_below(prefix: &str, path: &str) -> bool {
    // Some servers decode these, or drop a segment's parameters, before they resolve `..`.
    let lower = path.to_ascii_lowercase();
    let can_climb = ["%2f", "%5c", "%25", "%3b", ".;", "%2e;", "//"].iter().any(|part| lower.contains(part));
    let below = path.strip_prefix(prefix.trim_end_matches('/'));
    !can_climb && below.is_some_and(|below| below.is_empty() || below.starts_with('/'))
}

/// `parameters` is the query and the fragment, as a browser writes them.
fn are_harmless(parameters: &str) -> bool {
    let is_ours = |pair: &str| {
        let name = pair.split('=').next().unwrap_or_default();
        let may_hide_a_name = ["%6", "%7"].iter().any(|letter| name.contains(letter));
        may_hide_a_name || RESPONSE_PARAMETERS.contains(&name)
    };
    parameters.bytes().all(|byte| byte.is_ascii_graphic() && !b"\"<>\\".contains(&byte))
        && parameters.matches('#').count() <= 1
        && !parameters.split(['?', '#', '&']).any(is_ours)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_pattern_names_one_origin() {
        for good in
            ["https://app.example/*", "https://app.example/a*", "http://localhost:3000/*", "oc://ios.example"]
        {
            assert_eq!(check_redirect_pattern(good), Ok(()), "{good}");
        }
        for bad in [
            "*",
            "https://*",
            "https://*.example/",
            "https://app.example*",
            "https://app.example:*",
            "https://app.example/*/cb",
            "https://app.example/?a=*",
            "http://app.example/*",
            "myapp://*",
            "javascript://app.example/*",
            "view-source://app.example",
        ] {
            assert!(check_redirect_pattern(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn a_prefix_matches_only_the_paths_below_it() {
        let matches = |presented| matches_redirect_pattern("https://app.example/shop/*", presented, true);
        for good in [
            "https://app.example/shop",
            "https://app.example/shop/",
            "https://APP.example:443/shop/a/b?c={d}|e#/f?g=h",
        ] {
            assert!(matches(good), "{good}");
        }
        for bad in [
            "https://app.example/",
            "https://app.example/shopping",
            "https://app.example/shop/../admin",
            "https://app.example/shop/%2E%2e/admin",
            "https://app.example/shop/..;/admin",
            "https://app.example/shop/..%2fadmin",
            "https://app.example/shop/%252e%252e/admin",
            "https://app.example/shop//evil.example",
            "https://app.example/shop\\..\\admin",
            "https://app.example:8443/shop/",
            "https://app.example.evil.example/shop/",
            "https://app.example@evil.example/shop/",
            "https://evil.example#@app.example/shop/",
            "http://app.example/shop/",
            "https://app.example/shop/?code=planted",
            "https://app.example/shop/?%63ode=planted",
            "https://app.example/shop/#state=planted",
            "https://app.example/shop/?a=\r\nb",
        ] {
            assert!(!matches(bad), "{bad}");
        }
    }

    #[test]
    fn only_a_local_application_chooses_its_port() {
        let matches =
            |any_port| matches_redirect_pattern("http://localhost/*", "http://localhost:81/a", any_port);
        assert_eq!([true, false].map(matches), [true, false]);
    }

    proptest! {
        #[test]
        fn a_browser_stays_below_the_prefix(rest in r"([a-z./\\@:;?#%]|%2[eEf5]|%5c|\.\.){0,12}") {
            let presented = format!("https://app.example/shop{rest}");
            if matches_redirect_pattern("https://app.example/shop/*", &presented, true) {
                let url = url::Url::parse(&presented).unwrap();
                prop_assert_eq!(url.origin().ascii_serialization(), "https://app.example");
                prop_assert!(url.path() == "/shop" || url.path().starts_with("/shop/"));
            }
        }
    }
}
