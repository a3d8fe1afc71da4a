//! The middleware around every route, outermost first: observe, render, cors, panic, concurrency, limit.
//!
//! The guard of a route (`http::plane`) comes after these and before the handler. They are functions and not layers:
//! axum boxes each layer and clones its content for every request, which cost more than the work itself.

use std::convert::Infallible;
use std::sync::Arc;

use axum::extract::{DefaultBodyLimit, Request};
use axum::response::Response;
use axum::routing::Route;
use hellojohn_cluster::host_tenant;
use tower::ServiceExt as _;

use self::cors::Cors;
pub(crate) use self::meters::Meters;
pub(crate) use self::refusals::Refusals;
use super::edge::Edge;
use super::tenant_domain::tenant_at;

pub mod concurrency;
pub mod cors;
pub mod limit;
mod meters;
pub mod observe;
pub mod origins;
pub mod panic;
mod refusals;
pub mod render;
pub mod security_headers;
pub mod trace_context;

/// Most headers that the middleware adds to an answer.
const HEADERS: usize = 16;

/// Answers a request with `route`, inside all middleware.
pub(crate) async fn conventions(
    edge: Edge,
    cors: Arc<Cors>,
    mut request: Request,
    route: Route,
) -> Result<Response, Infallible> {
    let edge = &edge;
    DefaultBodyLimit::max(edge.settings().max_body_bytes).apply(&mut request);
    let answer = async |request: Request| {
        let tenant = tenant_at(edge, request.uri(), request.headers());
        let Ok(mut response) = host_tenant::scope(tenant, route.oneshot(request)).await;
        // Reserve space for all headers at once.
        response.headers_mut().reserve(HEADERS);
        response
    };
    let limited = |request| limit::limit(edge, request, answer);
    let capped = |request| concurrency::cap(edge, request, limited);
    let caught = |request| panic::catch(capped(request));
    let shared = |request| cors.share(request, caught);
    let rendered = |request| render::render(edge, request, shared);
    Ok(observe::observe(edge, request, rendered).await)
}
