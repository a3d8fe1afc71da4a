//! The parts of a path below `/realms/{name}`, and the route of each of Keycloak's endpoints.

use percent_encoding::percent_decode_str;

pub(super) const REALMS: &str = "/realms/";

/// The routes that exist only for a request at a realm's URL.
pub(crate) const REALM_ROUTE: &str = "/t/{slug}/oauth2/keycloak/realm";
pub(crate) const COOKIE_CHECK_ROUTE: &str = "/t/{slug}/oauth2/keycloak/3p-cookies";
pub(crate) const REDIRECT_ROUTE: &str = "/t/{slug}/oauth2/keycloak/redirect";

/// `{prefix}/realms/{name}/{endpoint}`, as it was sent.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct RealmPath<'a> {
    pub(super) prefix: &'a str,
    pub(super) name: &'a str,
    pub(super) endpoint: &'a str,
}

impl<'a> RealmPath<'a> {
    pub(super) fn parse(path: &'a str) -> Option<Self> {
        let (prefix, rest) = path.split_once(REALMS)?;
        let (name, endpoint) = rest.split_once('/').unwrap_or((rest, ""));
        (!name.is_empty()).then_some(Self { prefix, name, endpoint })
    }

    /// One text for all spellings of the realm's URL. It lacks the scheme, because a proxy may end TLS.
    pub(super) fn key_at(&self, authority: &str) -> Option<String> {
        let (host, port) = match authority.rsplit_once(':').filter(|_| !authority.ends_with(']')) {
            Some((host, "80" | "443")) => (host, ""),
            Some(both) => both,
            None => (authority, ""),
        };
        let host = host.trim_end_matches('.').to_ascii_lowercase();
        Some(format!("{host}:{port}{}{REALMS}{}", decode(self.prefix)?, decode(self.name)?))
    }
}

pub(super) fn decode(text: &str) -> Option<String> {
    Some(percent_decode_str(text).decode_utf8().ok()?.into_owned())
}

/// The route of an endpoint, and the page for a browser at that URL.
pub(super) fn route_of(
    is_post: bool,
    endpoint: &str,
    query: Option<&str>,
) -> Option<(&'static str, Option<String>)> {
    let page = |path: &str| Some(query.map_or_else(|| path.to_owned(), |query| format!("{path}?{query}")));
    Some(match endpoint {
        "" => (REALM_ROUTE, None),
        ".well-known/openid-configuration" => ("/t/{slug}/.well-known/openid-configuration", None),
        _ if endpoint.split('/').next() == Some("account") && !is_post => {
            (REDIRECT_ROUTE, Some("/account".to_owned()))
        }
        _ => match endpoint.strip_prefix("protocol/openid-connect/")? {
            "certs" => ("/.well-known/jwks/{slug}.json", None),
            "token" => ("/t/{slug}/oauth2/token", None),
            "token/introspect" => ("/t/{slug}/oauth2/introspect", None),
            "revoke" => ("/t/{slug}/oauth2/revoke", None),
            "auth/device" => ("/t/{slug}/oauth2/device_authorization", None),
            "userinfo" => ("/t/{slug}/userinfo", None),
            "3p-cookies/step1.html" => (COOKIE_CHECK_ROUTE, None),
            "auth" => (REDIRECT_ROUTE, page("/oauth2/authorize")),
            "registrations" if !is_post => (REDIRECT_ROUTE, Some(registration_page(query))),
            // Only the form tells an application from a browser.
            "logout" if is_post => ("/t/{slug}/oauth2/logout", page("/oauth2/logout")),
            "logout" => (REDIRECT_ROUTE, page("/oauth2/logout")),
            _ => return None,
        },
    })
}

/// The authorization request with `prompt=create` (Initiating User Registration 1.0 §4).
fn registration_page(query: Option<&str>) -> String {
    let pairs = query.into_iter().flat_map(|query| query.split('&'));
    let pairs: Vec<_> = pairs.filter(|pair| !pair.starts_with("prompt=")).chain(["prompt=create"]).collect();
    format!("/oauth2/authorize?{}", pairs.join("&"))
}

#[cfg(test)]
mod tests {
    use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
    use proptest::prelude::*;

    use super::*;

    fn key(authority: &str, path: &str) -> Option<String> {
        RealmPath::parse(path)?.key_at(authority)
    }

    #[test]
    fn only_spellings_of_one_url_share_a_key() {
        let shop = key("sso.example", "/realms/shop");
        assert!(shop.is_some());
        assert_eq!(key("SSO.example.:443", "/realms/sh%6Fp/account"), shop);
        for (authority, path) in [
            ("sso.example:8443", "/realms/shop"),
            ("sso.example", "/auth/realms/shop"),
            ("sso.example", "/realms/Shop"),
            ("sso.example", "/realms/shop%2Faccount"),
            ("sso.example", "/realms/"),
        ] {
            assert_ne!(key(authority, path), shop, "{authority} {path}");
        }
        assert_eq!(key("[::1]", "/realms/shop"), key("[::1]:80", "/realms/shop"));
    }

    proptest! {
        #[test]
        fn a_realm_path_is_split_into_its_parts(
            prefix in "(/[a-d]{1,4}){0,2}",
            name in "\\PC{1,8}",
            endpoint in "[a-z/.]{0,20}",
        ) {
            let encoded = utf8_percent_encode(&name, NON_ALPHANUMERIC).to_string();
            let path = format!("{prefix}/realms/{encoded}/{endpoint}");
            let parts = RealmPath { prefix: &prefix, name: &encoded, endpoint: &endpoint };
            prop_assert_eq!(RealmPath::parse(&path), Some(parts));
            prop_assert_eq!(decode(&encoded), Some(name));
        }
    }
}
