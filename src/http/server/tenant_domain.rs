//! Requests at a tenant's own domain. The host only selects the tenant: URLs are made from its document.
//!
//! `X-Forwarded-Host` is not read, because a caller could choose it wherever a proxy passes it on.
//!
//! The tenant is found by `Host`, and put into the `TaskContext`. During that request, `ControlPlane::view` contains only this
//! tenant, so no route needs a check of its own. `TaskContext::carry` takes the tenant along into another task.

use std::sync::Arc;

use axum::http::{HeaderMap, Uri, header};
use axum::response::{IntoResponse as _, Response};
use hellojohn_control::documents::Tenant;
use hellojohn_control::{ClientId, Slug, View};
use hellojohn_service::Code;
use hellojohn_service::implied_tenant;
use hellojohn_tasks::TaskContext;

use super::edge::Edge;
use super::error::ApiError;
use super::redirect::redirect;
use super::route::{READYZ, RouteSpec, Verb};
use super::state::AppState;
use crate::api::oauth2::parse_query;
use crate::pages::{is_page_path, tenant_in_path};

/// The public routes that are about the node, and so about all tenants.
const OF_THE_NODE: [&str; 3] = [READYZ, "/metrics", "/__dev/shutdown"];

/// The tenant whose domain the request names, in any spelling that a proxy takes for the same host.
pub(super) fn tenant_at(edge: &Edge, uri: &Uri, headers: &HeaderMap) -> Option<Arc<Tenant>> {
    let view = edge.view_with_domains()?;
    // HTTP/2 has the host in the target. If a request names several hosts, that of a tenant counts.
    let in_headers = headers.get_all(header::HOST).iter().filter_map(|value| value.to_str().ok());
    uri.host().into_iter().chain(in_headers).find_map(|authority| {
        let host = authority.split(':').next()?.trim_end_matches('.').to_ascii_lowercase();
        view.tenant_at(&host).map(|entry| Arc::clone(&entry.tenant))
    })
}

/// The answer in place of the route's, if the request belongs to another host.
pub(super) fn divert(edge: &Edge, spec: &RouteSpec, uri: &Uri) -> Option<Response> {
    if TaskContext::host_tenant().is_some() {
        let is_hidden = spec.auth.administers() || OF_THE_NODE.contains(&spec.path);
        return is_hidden.then(|| ApiError::from(Code::RouteNotFound).into_response());
    }
    // Sessions, passkeys and the callbacks of providers work at one host only.
    if spec.verb != Verb::Get || !is_for_browsers(spec.path) {
        return None;
    }
    let view = edge.view_with_domains()?;
    let slug = tenant_in_path(uri.path()).or_else(|| tenant_in_query(&view, uri))?;
    let url = view.tenant(&slug)?.tenant.settings.public_url.as_deref()?;
    redirect(&format!("{url}{}", uri.path_and_query()?)).ok()
}

fn tenant_in_query(view: &View, uri: &Uri) -> Option<Slug> {
    let params = parse_query(uri.query()).ok()?;
    match params.get("tenant_id") {
        Some(slug) => Slug::parse(slug).ok(),
        None => implied_tenant(view, Some(&ClientId::parse(params.get("client_id")?).ok()?), None),
    }
}

fn is_for_browsers(route: &str) -> bool {
    // Servers call it too, and follow no redirect. That page leads to the domain by itself.
    if route.ends_with("/oauth2/logout") {
        return false;
    }
    is_page_path(route) || route.ends_with("/oauth2/authorize") || route == "/v1/auth/social/{provider}/start"
}

impl AppState {
    /// The base of a tenant's URLs.
    pub fn public_url_of(&self, slug: &Slug) -> String {
        let (view, installation) =
            (self.control_plane.plane().view(), self.settings.server.public_url.as_str());
        view.tenant(slug).map_or(installation, |entry| entry.tenant.public_url(installation)).to_owned()
    }
}
