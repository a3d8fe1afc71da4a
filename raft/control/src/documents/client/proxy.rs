//! Forward auth: the sites that a reverse proxy protects with a client.

use std::collections::{BTreeMap, BTreeSet};

use crate::documents::ClaimSource;
use crate::documents::claim_source::refuse_hook_sources;
use crate::documents::declaration::declare::object;
use crate::documents::declaration::value::TextRule;
use crate::format::CLAIMS_FORMAT;
use crate::validate::{DocumentErrors, is_application_origin, is_below_localhost};

/// The path on a protected site at which a login returns.
pub const PROXY_CALLBACK_PATH: &str = "/_hellojohn/callback";

/// Longest name of a header, in bytes. With its default settings, nginx cannot set a much longer one.
const MAX_HEADER_NAME: usize = 40;

/// Headers that hellojohn sends, or on which HTTP, proxies or frameworks act. `*` stands for any ending.
const RESERVED_HEADERS: &[&str] = &[
    "accept-*",
    "access-control-*",
    "alt-svc",
    "cache-control",
    "content-*",
    "cross-origin-*",
    "grpc-*",
    "http2-settings",
    "idempotency-*",
    "if-*",
    "keep-alive",
    "last-modified",
    "max-forwards",
    "proxy-*",
    "ratelimit-*",
    "referrer-policy",
    "remote-addr",
    "remote-email",
    "remote-groups",
    "remote-host",
    "remote-id",
    "remote-name",
    "remote-user",
    "retry-after",
    "sec-*",
    "set-cookie*",
    "strict-transport-security",
    "transfer-encoding",
    "true-client-ip",
    "user-agent",
    "www-authenticate",
    "x-accel-*",
    "x-admin-api-key",
    "x-applied-index",
    "x-client-ip",
    "x-commit-outcome",
    "x-content-type-options",
    "x-correlation-id",
    "x-envoy-*",
    "x-forwarded-*",
    "x-frame-options",
    "x-hellojohn-*",
    "x-http-method*",
    "x-leader",
    "x-leader-*",
    "x-method-override",
    "x-min-index",
    "x-original-*",
    "x-real-ip",
    "x-request-id",
    "x-rewrite-url",
];

object! {
    /// The sites that a reverse proxy protects with a client.
    pub struct ClientProxy in "snake_case", patch ClientProxyPatch {
        /// The origins of the protected sites. Each uses https, or http on a loopback host.
        RecentLogin origins: Vec<String> [TextRule::Origin("https://app.example.com")] = Vec::new();
        /// Further headers that the sites receive, each with the source of a claim, such as
        /// `{"X-Department": "custom.department"}`. After a change, print the proxy's configuration again.
        RecentLogin headers: BTreeMap<String, ClaimSource> = BTreeMap::new(), since CLAIMS_FORMAT;
        /// Lets CORS preflights reach the sites without a login, so that pages of other origins can call them.
        RecentLogin allow_preflight / "allowPreflight": bool = false, since CLAIMS_FORMAT;
    }
}

impl ClientProxy {
    /// Whether the list has exactly this origin.
    pub fn protects(&self, origin: &str) -> bool {
        self.origins.iter().any(|listed| listed == origin)
    }

    /// Whether codes for this redirect URI go to a protected site.
    pub fn is_callback(&self, uri: &str) -> bool {
        uri.strip_suffix(PROXY_CALLBACK_PATH).is_some_and(|origin| self.protects(origin))
    }

    /// Each header that an attribute fills, with the name of that attribute.
    pub fn attribute_headers(&self) -> impl Iterator<Item = (&String, &String)> {
        self.headers.iter().filter_map(|(header, source)| match source {
            ClaimSource::Custom(attribute) => Some((header, attribute)),
            _ => None,
        })
    }

    /// An origin receives codes and the cookie, so it needs what a redirect URI of a web site needs.
    pub(crate) fn check_rules(&self, errors: &mut DocumentErrors) {
        for (index, origin) in self.origins.iter().enumerate() {
            let field = format!("proxy.origins[{index}]");
            if is_application_origin(origin) || origin.starts_with("http:") && !is_below_localhost(origin) {
                errors.web_url(&field, origin);
            }
        }
        refuse_hook_sources(&self.headers, "proxy.headers", errors);
        let mut seen = BTreeSet::new();
        for name in self.headers.keys() {
            let (field, lower) = (format!("proxy.headers.{name}"), name.to_ascii_lowercase());
            if !is_header_name(name) {
                let message = format!(
                    "must be words of letters and digits with hyphens between them, such as X-Department, and have at \
                     most {MAX_HEADER_NAME} characters"
                );
                errors.add(field, "invalid_name", message);
            } else if is_reserved_header(&lower) {
                let message = "is reserved for HTTP, proxies or hellojohn; choose a name of your own with a hyphen, such \
                               as X-Department";
                errors.add(field, "reserved_header", message);
            } else if !seen.insert(lower) {
                errors.add(
                    field,
                    "duplicate",
                    "differs from another header only in case; remove one of them",
                );
            }
        }
    }
}

/// Such a name needs no quoting in a proxy's configuration. Many servers take an underscore for a hyphen.
fn is_header_name(name: &str) -> bool {
    let is_word = |word: &str| !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_alphanumeric());
    name.len() <= MAX_HEADER_NAME && name.split('-').all(is_word)
}

/// All single words count, because HTTP has many: `Host`, `Cookie`, `Authorization`, `Connection`, `Upgrade`.
fn is_reserved_header(lower: &str) -> bool {
    let covers = |reserved: &&str| {
        reserved.strip_suffix('*').map_or(*reserved == lower, |beginning| lower.starts_with(beginning))
    };
    !lower.contains('-') || RESERVED_HEADERS.iter().any(covers)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn codes(names: &[&str]) -> Vec<String> {
        let headers = names.iter().map(|name| ((*name).to_owned(), ClaimSource::Roles)).collect();
        let mut errors = DocumentErrors::default();
        ClientProxy { headers, ..ClientProxy::default() }.check_rules(&mut errors);
        errors.into_result().err().into_iter().flatten().map(|error| error.code).collect()
    }

    #[test]
    fn a_proxy_header_has_a_name_without_another_meaning() {
        assert!(codes(&["X-Department", "Remote-Team", "X-WEBAUTH-USER"]).is_empty());
        for name in
            ["Host", "TE", "Set-Cookie", "remote-USER", "X-Forwarded-User", "Content-Length", "Keep-Alive"]
        {
            assert_eq!(codes(&[name]), ["reserved_header"], "{name}");
        }
        for name in ["", "X_Department", "X-", "X-a b", "X-a\n", &"X-a".repeat(14)] {
            assert_eq!(codes(&[name]), ["invalid_name"], "{name:?}");
        }
        assert_eq!(codes(&["X-Team", "x-team"]), ["duplicate"]);
    }

    proptest! {
        #[test]
        fn a_proxy_header_needs_no_quoting(name in "X-[ -~]{0,3}") {
            let is_plain = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
            prop_assert!(is_plain || !codes(&[name.as_str()]).is_empty());
        }
    }
}
