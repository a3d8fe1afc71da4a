//! Keycloak's URLs below `/realms/{name}`. The host and the path of a tenant's `issuerOverride` select the tenant.
//!
//! A request gets the path of a route below `/t/{slug}` before it is routed. So it has that route's checks, and that
//! route's label in logs and metrics.

use std::collections::BTreeSet;
use std::sync::Arc;

use arc_swap::ArcSwap;
use axum::http::{Method, Request, Uri, header};
use hellojohn_control::documents::IssuerMode;
use hellojohn_control::{Slug, TenantEntry, View, for_each_difference};
use imbl::OrdMap;
use percent_encoding::percent_decode_str;

use super::edge::Edge;
use super::tenant_domain::tenant_at;

const REALMS: &str = "/realms/";

/// The routes that exist only for a [`RealmRequest`].
pub(crate) const REALM_ROUTE: &str = "/t/{slug}/oauth2/keycloak/realm";
pub(crate) const COOKIE_CHECK_ROUTE: &str = "/t/{slug}/oauth2/keycloak/3p-cookies";
pub(crate) const REDIRECT_ROUTE: &str = "/t/{slug}/oauth2/keycloak/redirect";

/// In the extensions of a request that arrived at a realm's URL.
#[derive(Debug, Clone)]
pub(crate) struct RealmRequest {
    pub(crate) tenant: Slug,
    /// The realm's name, decoded.
    pub(crate) name: String,
    /// The page for a browser at this URL, with its query, relative to `/t/{slug}`.
    pub(crate) page: Option<String>,
}

/// Finds the tenants of realms' URLs.
pub(super) struct RealmUrls {
    edge: Edge,
    index: ArcSwap<RealmIndex>,
}

impl RealmUrls {
    pub(super) fn new(edge: &Edge) -> Self {
        Self { edge: edge.clone(), index: ArcSwap::default() }
    }

    /// Gives a request at a realm's URL the path of its route. Any other request stays as it is.
    pub(super) fn rewrite<B>(&self, request: &mut Request<B>) {
        if request.uri().path().contains(REALMS)
            && let Some((uri, realm)) = self.resolve(request)
        {
            *request.uri_mut() = uri;
            request.extensions_mut().insert(realm);
        }
    }

    fn resolve<B>(&self, request: &Request<B>) -> Option<(Uri, RealmRequest)> {
        let (uri, headers) = (request.uri(), request.headers());
        let path = RealmPath::parse(uri.path())?;
        let (route, page) = route_of(request.method(), path.endpoint, uri.query())?;
        // HTTP/2 has the host in the target.
        let authority = match uri.authority() {
            Some(authority) => authority.as_str(),
            None => headers.get(header::HOST)?.to_str().ok()?,
        };
        let view = self.edge.view_of_all_tenants()?;
        let tenant = self.index_of(&view).slugs.get(&path.key_at(authority)?)?.first()?.clone();
        // A tenant's own domain serves no other tenant.
        if tenant_at(&self.edge, uri, headers).is_some_and(|owner| owner.slug != tenant) {
            return None;
        }
        let route = route.replace("{slug}", tenant.as_str());
        let target = match uri.query() {
            Some(query) => format!("{route}?{query}"),
            None => route,
        };
        let mut parts = uri.clone().into_parts();
        parts.path_and_query = Some(target.parse().ok()?);
        Some((Uri::from_parts(parts).ok()?, RealmRequest { tenant, name: decode(path.name)?, page }))
    }

    /// If an older index replaces a newer one in a race, the next request brings it up to date.
    fn index_of(&self, view: &View) -> Arc<RealmIndex> {
        let known = self.index.load_full();
        if known.tenants.ptr_eq(view.tenants()) {
            return known;
        }
        let index = Arc::new(known.updated(view));
        self.index.store(Arc::clone(&index));
        index
    }
}

#[derive(Default)]
struct RealmIndex {
    /// The tenants that were indexed.
    tenants: OrdMap<Slug, Arc<TenantEntry>>,
    /// By [`RealmPath::key_at`]. Two tenants can have two spellings of one URL.
    slugs: OrdMap<String, BTreeSet<Slug>>,
}

impl RealmIndex {
    /// Reads only the tenants that have changed.
    fn updated(&self, view: &View) -> Self {
        let mut slugs = self.slugs.clone();
        for_each_difference(&self.tenants, view.tenants(), |old, new| {
            if let Some((key, slug)) = old.and_then(|entry| realm_of(entry)) {
                let mut others = slugs.remove(&key).unwrap_or_default();
                others.remove(slug);
                if !others.is_empty() {
                    slugs.insert(key, others);
                }
            }
            if let Some((key, slug)) = new.and_then(|entry| realm_of(entry)) {
                slugs.entry(key).or_default().insert(slug.clone());
            }
        });
        Self { tenants: view.tenants().clone(), slugs }
    }
}

/// The key and the slug of a tenant whose issuer is a realm's URL.
fn realm_of(entry: &TenantEntry) -> Option<(String, &Slug)> {
    let settings = &entry.tenant.settings;
    let issuer = settings.issuer_override.as_deref().filter(|_| settings.issuer_mode == IssuerMode::Path)?;
    let (_, location) = issuer.split_once("://")?;
    let (authority, path) = location.split_at(location.find('/')?);
    let path = RealmPath::parse(path).filter(|path| path.endpoint.is_empty())?;
    Some((path.key_at(authority)?, &entry.tenant.slug))
}

/// `{prefix}/realms/{name}/{endpoint}`, as it was sent.
#[derive(Debug, PartialEq, Eq)]
struct RealmPath<'a> {
    prefix: &'a str,
    name: &'a str,
    endpoint: &'a str,
}

impl<'a> RealmPath<'a> {
    fn parse(path: &'a str) -> Option<Self> {
        let (prefix, rest) = path.split_once(REALMS)?;
        let (name, endpoint) = rest.split_once('/').unwrap_or((rest, ""));
        (!name.is_empty()).then_some(Self { prefix, name, endpoint })
    }

    /// One text for all spellings of the realm's URL. It lacks the scheme, because a proxy may end TLS.
    fn key_at(&self, authority: &str) -> Option<String> {
        let (host, port) = match authority.rsplit_once(':').filter(|_| !authority.ends_with(']')) {
            Some((host, "80" | "443")) => (host, ""),
            Some(both) => both,
            None => (authority, ""),
        };
        let host = host.trim_end_matches('.').to_ascii_lowercase();
        Some(format!("{host}:{port}{}{REALMS}{}", decode(self.prefix)?, decode(self.name)?))
    }
}

fn decode(text: &str) -> Option<String> {
    Some(percent_decode_str(text).decode_utf8().ok()?.into_owned())
}

/// The route of an endpoint, and [`RealmRequest::page`].
fn route_of(method: &Method, endpoint: &str, query: Option<&str>) -> Option<(&'static str, Option<String>)> {
    let is_post = *method == Method::POST;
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
