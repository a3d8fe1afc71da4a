//! When two resource indicators (RFC 8707) name the same resource.

use crate::format::GRANTS_FORMAT;

/// Whether they differ at most in the case of scheme and host, in a default port, and in slashes at the end of the path.
pub fn is_same_resource(one: &str, other: &str) -> bool {
    match (ResourceUrl::split(one), ResourceUrl::split(other)) {
        (Some(one), Some(other)) => {
            one.scheme.eq_ignore_ascii_case(other.scheme)
                && one.authority.eq_ignore_ascii_case(other.authority)
                && (one.path, one.query) == (other.path, other.query)
        }
        _ => one == other,
    }
}

/// The spelling that `known` has for the resource. Of several, the exact one wins.
pub fn find_spelling<'a>(known: impl IntoIterator<Item = &'a String>, resource: &str) -> Option<&'a String> {
    let same = known.into_iter().filter(|known| is_same_resource(known, resource));
    same.min_by_key(|known| *known != resource)
}

/// The comparison by which a command is checked. All releases in a cluster must agree, so below [`GRANTS_FORMAT`] only the
/// slash after a host makes no difference.
pub(crate) fn is_same_resource_in_format(format: u16, one: &str, other: &str) -> bool {
    if format >= GRANTS_FORMAT {
        is_same_resource(one, other)
    } else {
        without_root_path(one) == without_root_path(other)
    }
}

fn without_root_path(url: &str) -> &str {
    let is_origin = |rest: &&str| rest.split_once("://").is_some_and(|(_, host)| !host.contains(['/', '?']));
    url.strip_suffix('/').filter(is_origin).unwrap_or(url)
}

/// A URL without its default port and its final slashes. Nothing is decoded or resolved.
struct ResourceUrl<'a> {
    scheme: &'a str,
    authority: &'a str,
    path: &'a str,
    query: &'a str,
}

impl<'a> ResourceUrl<'a> {
    /// `None` for a name without a host, such as a URN.
    fn split(text: &'a str) -> Option<Self> {
        let (scheme, rest) = text.split_once(':')?;
        let rest = rest.strip_prefix("//")?;
        let (rest, query) = rest.split_at(rest.find('?').unwrap_or(rest.len()));
        let (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
        let authority = [("https", ":443"), ("http", ":80")]
            .into_iter()
            .find(|(name, _)| scheme.eq_ignore_ascii_case(name))
            .and_then(|(_, port)| authority.strip_suffix(port))
            .unwrap_or(authority);
        Some(Self { scheme, authority, path: path.trim_end_matches('/'), query })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::format::ACCESS_FORMAT;

    #[test]
    fn other_differences_name_another_resource() {
        for other in [
            "http://a.example/mcp",
            "https://a.example:80/mcp",
            "https://a.example:8443/mcp",
            "https://a.example/MCP",
            "https://a.example/mcp/x",
            "https://a.example/mcp?",
            "https://a.example/mcp#",
            "https://a.example//mcp",
            "https://user@a.example/mcp",
        ] {
            assert!(!is_same_resource("https://a.example/mcp", other), "{other}");
        }
        for name in ["https://a.example?x", "urn:a:b", "urn:a:https://b", "web"] {
            assert!(is_same_resource(name, name) && !is_same_resource(name, &format!("{name}/")), "{name}");
        }
    }

    #[test]
    fn the_exact_spelling_wins() {
        let known = ["https://a.example/x", "https://a.example/x/"].map(str::to_owned);
        assert_eq!(find_spelling(&known, "https://a.example/x/"), known.last());
        assert_eq!(find_spelling(&known, "https://A.example/x/"), known.first());
    }

    proptest! {
        #[test]
        fn every_spelling_names_the_same_resource(
            origin in "[hH]ttp[sS]://[aA][.]ex[aA]mple(:443)?|[hH]ttp://\\[::[aA]\\](:80)?",
            path in "(/[a-zA-Z]{1,3}){0,2}",
            slash in "/{0,2}",
            query in "([?][a-zA-Z/]{0,3})?",
        ) {
            let plain = if origin.contains('[') { "http://[::a]" } else { "https://a.example" };
            let (plain, spelled) = (format!("{plain}{path}{query}"), format!("{origin}{path}{slash}{query}"));
            prop_assert!(is_same_resource(&plain, &spelled) && is_same_resource(&spelled, &plain));
        }

        #[test]
        fn what_an_older_format_takes_for_the_same_stays_the_same(text in "https://[a-c:/?é]{0,8}") {
            let other = format!("{text}/");
            prop_assert!(!is_same_resource_in_format(ACCESS_FORMAT, &text, &other) || is_same_resource(&text, &other));
        }
    }
}
