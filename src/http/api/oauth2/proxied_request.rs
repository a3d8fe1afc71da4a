//! What a reverse proxy reports about a request to a protected site. Each form of the check's URL names its own sources.
//!
//! Origin and method decide who passes. So they come from the URL that the proxy's configuration has, or from a header that
//! this kind of proxy always replaces. The URI only decides where a login returns.

/// The paths of a site that hellojohn serves begin like this.
pub(super) const OWN_PATHS: &str = "/_hellojohn/";

/// A request to a protected site.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct ProxiedRequest<'a> {
    pub(super) origin: String,
    /// Empty if it is unknown.
    pub(super) method: &'a str,
    /// The path and query. Empty if they are unknown.
    pub(super) uri: String,
    /// Whether the proxy can call `start` itself when a load balancer has dropped the URI.
    pub(super) can_start_login: bool,
}

impl<'a> ProxiedRequest<'a> {
    /// Reads a check with this method and target, below `/t/{slug}/oauth2/`. `None` for an unknown endpoint.
    /// `header` returns an empty text for a missing header.
    pub(super) fn read(
        method: &'a str,
        target: &'a str,
        header: impl Fn(&'static str) -> &'a str,
    ) -> Option<Self> {
        let (path, query) = target.split_at(target.find('?').unwrap_or(target.len()));
        let mut segments = path.splitn(7, '/').skip(4);
        let (form, rest) = (segments.next()?, segments.nth(1));
        if form == "proxy" {
            // Without a suffix the query is not read, because some proxies append that of the site.
            let uri = match rest {
                Some(suffix) => format!("/{suffix}{query}"),
                None => header("x-forwarded-uri").to_owned(),
            };
            return Some(Self {
                origin: header("x-hellojohn-origin").to_owned(),
                method,
                uri,
                can_start_login: false,
            });
        }
        let (scheme, rest) = rest?.split_once('/')?;
        let (host, endpoint) = rest.split_once('/')?;
        let named_method = query.strip_prefix("?method=").unwrap_or(method);
        let (method, uri) = match endpoint {
            "check" => (named_method, header("x-hellojohn-uri").to_owned()),
            // ingress-nginx passes a caller's own `X-Hellojohn-Uri` on.
            "auth-request" => (named_method, String::new()),
            "forwarded" => (header("x-forwarded-method"), header("x-forwarded-uri").to_owned()),
            // Envoy appends the caller's path and query as they are.
            "ext-authz" => (method, query.strip_prefix("?uri=").unwrap_or_default().to_owned()),
            "start" | "callback" | "logout" => (method, format!("{OWN_PATHS}{endpoint}{query}")),
            _ => return None,
        };
        Some(Self {
            origin: format!("{scheme}://{host}"),
            method,
            uri,
            can_start_login: endpoint == "forwarded",
        })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn each_form_of_a_check_reads_only_the_uri_header_that_its_proxy_replaces() {
        for (form, expected) in [
            ("proxy/wiki", "x-forwarded-uri"),
            ("site/wiki/https/wiki.example/forwarded", "x-forwarded-uri"),
            ("site/wiki/https/wiki.example/check?method=GET", "x-hellojohn-uri"),
            ("site/wiki/https/wiki.example/auth-request?method=GET", ""),
        ] {
            let target = format!("/t/acme/oauth2/{form}");
            assert_eq!(ProxiedRequest::read("GET", &target, |name| name).unwrap().uri, expected, "{form}");
        }
    }

    proptest! {
        #[test]
        fn a_caller_chooses_neither_origin_nor_method_of_a_proxied_request(
            uri in "/[ -~]{0,20}(\\?method=OPTIONS|&uri=/|/\\.\\./check)?",
            forged in "[ -~]{0,20}",
        ) {
            let target = format!("/t/acme/oauth2/site/wiki/https/wiki.example:8443/ext-authz?uri={uri}");
            let origin = "https://wiki.example:8443".to_owned();
            let expected = ProxiedRequest { origin, method: "PUT", uri, can_start_login: false };
            prop_assert_eq!(ProxiedRequest::read("PUT", &target, |_| forged.as_str()), Some(expected));
        }
    }
}
