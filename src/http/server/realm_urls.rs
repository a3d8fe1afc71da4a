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

use super::edge::Edge;
use super::realm_path::{REALMS, RealmPath, decode, route_of};
use super::tenant_domain::tenant_at;

/// In the extensions of a request that arrived at a realm's URL.
#[derive(Debug, Clone)]
pub(crate) struct RealmRequest {
    pub(crate) tenant: Slug,
    /// The realm's name, decoded.
    pub(crate) name: String,
    /// The path below the realm, as it was sent.
    pub(crate) endpoint: String,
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
        let (route, page) = route_of(request.method() == Method::POST, path.endpoint, uri.query())?;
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
        let (name, endpoint) = (decode(path.name)?, path.endpoint.to_owned());
        Some((Uri::from_parts(parts).ok()?, RealmRequest { tenant, name, endpoint, page }))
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
    let path = RealmPath::parse(path).filter(|path| path.endpoint.is_empty() && !issuer.ends_with('/'))?;
    Some((path.key_at(authority)?, &entry.tenant.slug))
}
