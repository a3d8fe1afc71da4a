//! Routes as data, and the axum router that is built from them.
//!
//! `Surface::serve` adds an operation of the contract. [`Surface::route`] adds a page, or an endpoint of a protocol.

mod boxed_handler;
mod list_filters;
mod operation;
mod route_service;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use axum::Router;
use axum::handler::Handler;
use axum::routing::{MethodFilter, any_service, on_service};
use hellojohn_service::Code;

pub(crate) use self::boxed_handler::BoxedHandler;
pub(crate) use self::operation::{RespondsWith, TypedResponse};
use self::route_service::{RouteParts, RouteService};
use crate::api::oauth2::forward_auth;
use crate::server::edge::Edge;
use crate::server::error::ApiError;
use crate::server::middleware::cors::Cors;
use crate::server::response_cache::ListenerService;
use crate::server::route::{Auth, Plane, RouteSpec, Verb};

/// A path at the root, and the same one below a tenant.
macro_rules! tenant_paths {
    ($path:literal) => {
        [$path, concat!("/t/{slug}", $path)]
    };
}
pub(crate) use tenant_paths;

/// A set of routes for the state `S`.
pub struct Surface<S> {
    routes: Vec<(RouteSpec, BoxedHandler<S>)>,
    /// What answers a path without a route, if not [`not_found`] alone.
    missing: Option<BoxedHandler<S>>,
}

/// Why a set of routes cannot be served.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RouteError {
    /// The declaration breaks a rule.
    #[error("route {route}: {fault}")]
    Fault {
        /// The route.
        route: String,
        /// The rule it breaks.
        fault: &'static str,
    },
    /// Two routes answer the same requests.
    #[error("route {0} collides with another one")]
    Collision(String),
}

impl<S> fmt::Debug for Surface<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.routes.iter().map(|(spec, _)| spec)).finish()
    }
}

impl<S> Default for Surface<S> {
    fn default() -> Self {
        Self { routes: Vec::new(), missing: None }
    }
}

impl<S: Clone + Send + Sync + 'static> Surface<S> {
    /// A surface without routes.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a route.
    #[must_use]
    pub fn route<H, T>(mut self, verb: Verb, path: &'static str, plane: Plane, auth: Auth, handler: H) -> Self
    where
        H: Handler<T, S>,
        T: 'static,
    {
        let spec = RouteSpec::new(verb, path, plane, auth);
        self.routes.push((spec, BoxedHandler::new(handler)));
        self
    }

    /// Adds a public route of the user plane at both [`tenant_paths`].
    #[must_use]
    pub fn public<H, T>(self, verb: Verb, paths: [&'static str; 2], auth: Auth, handler: H) -> Self
    where
        H: Handler<T, S>,
        T: 'static,
    {
        let [root, tenant] = paths;
        self.route(verb, root, Plane::User, auth, handler.clone()).route(
            verb,
            tenant,
            Plane::User,
            auth,
            handler,
        )
    }

    /// Adds the routes of another surface.
    #[must_use]
    pub fn merge(mut self, other: Self) -> Self {
        self.routes.extend(other.routes);
        Self { missing: self.missing.or(other.missing), ..self }
    }

    /// Answers paths without a route by `handler`, which wraps `not_found`.
    #[must_use]
    pub fn or_missing<H: Handler<T, S>, T: 'static>(self, handler: H) -> Self {
        Self { missing: Some(BoxedHandler::new(handler)), ..self }
    }

    /// The declarations, for tests and for OpenAPI.
    pub fn routes(&self) -> impl Iterator<Item = &RouteSpec> {
        self.routes.iter().map(|(spec, _)| spec)
    }

    /// Checks every declaration by [`RouteSpec::fault`] and that no two routes collide.
    ///
    /// # Errors
    /// The first route that breaks a rule.
    pub fn check(&self) -> Result<(), RouteError> {
        let mut seen = BTreeSet::new();
        let mut shapes = BTreeMap::new();
        for spec in self.routes() {
            if let Some(fault) = spec.fault() {
                return Err(RouteError::Fault { route: spec.to_string(), fault });
            }
            // `/a/{x}` and `/a/{y}` are the same shape under two names, which axum would not serve.
            let shape: Vec<&str> =
                spec.path.split('/').map(|s| if s.starts_with('{') { "{}" } else { s }).collect();
            let same_name = *shapes.entry(shape).or_insert(spec.path) == spec.path;
            if !same_name || !seen.insert(spec.to_string()) {
                return Err(RouteError::Collision(spec.to_string()));
            }
        }
        Ok(())
    }

    /// The service of a listener: [`Self::into_router`] with a cache of answers in front.
    pub fn into_service(self, edge: &Edge, state: S) -> Result<ListenerService, RouteError> {
        // Only paths without parameters, so that the cache has a fixed size.
        let repeated = |spec: &&RouteSpec| {
            (spec.verb, spec.plane, spec.auth) == (Verb::Get, Plane::Control, Auth::ANONYMOUS)
                && !spec.path.contains('{')
        };
        let paths: Vec<_> = self.routes().filter(repeated).map(|spec| spec.path).collect();
        Ok(ListenerService::new(edge, &paths, self.into_router(edge, state)?))
    }

    /// An axum router: every route behind its checks, and all of them inside the middleware.
    pub fn into_router(self, edge: &Edge, state: S) -> Result<Router, RouteError> {
        self.check()?;
        let cors = Arc::new(Cors::new(edge.origins()));
        let serve = move |spec, handler| {
            let (edge, cors, state) = (edge.clone(), Arc::clone(&cors), state.clone());
            RouteService::from(RouteParts { edge, cors, spec, handler, state })
        };
        let mut router = Router::new();
        for (spec, handler) in self.routes {
            let service = serve(Some(spec), handler);
            let methods = if forward_auth::is_route(spec.path) {
                any_service(service)
            } else {
                on_service(method_filter(spec.verb), service)
            };
            router = router.route(spec.path, methods);
        }
        let wrong_method = serve(None, BoxedHandler::new(async || ApiError::from(Code::MethodNotAllowed)));
        Ok(router
            .fallback_service(serve(None, self.missing.unwrap_or_else(|| BoxedHandler::new(not_found))))
            .method_not_allowed_fallback(move |request| wrong_method.answer(request))
            .with_state(()))
    }
}

const fn method_filter(verb: Verb) -> MethodFilter {
    match verb {
        Verb::Get => MethodFilter::GET,
        Verb::Post => MethodFilter::POST,
        Verb::Put => MethodFilter::PUT,
        Verb::Patch => MethodFilter::PATCH,
        Verb::Delete => MethodFilter::DELETE,
    }
}

/// The answer to a path without a route.
pub(crate) async fn not_found(uri: axum::http::Uri) -> ApiError {
    super::older_routes::not_found(uri.path()).into()
}

#[cfg(test)]
mod tests;
