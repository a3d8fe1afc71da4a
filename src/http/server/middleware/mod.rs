//! The middleware around every route, outermost first: observe, render, cors, panic, failover, concurrency, limit.
//!
//! The guard of a route comes after these and before the handler. They are functions and not layers:
//! axum boxes each layer and clones its content for every request, which cost more than the work itself.

use axum::extract::Request;
use axum::response::Response;
use futures::FutureExt as _;
use hellojohn_tasks::TaskContext;

use self::cors::Cors;
pub(crate) use self::meters::Meters;
pub(crate) use self::refusals::Refusals;
use super::edge::Edge;
use super::tenant_domain::tenant_at;

pub mod concurrency;
pub mod cors;
pub mod failover;
pub mod limit;
mod meters;
pub mod observe;
pub mod origins;
pub mod panic;
mod recorded_body;
mod refusals;
pub mod render;
pub mod security_headers;
pub mod trace_context;

/// Most headers that the middleware adds to an answer.
const HEADERS: usize = 16;

/// Answers a request with `route`, inside all middleware.
pub(crate) fn conventions<F: Future<Output = Response>>(
    edge: &Edge,
    cors: &Cors,
    request: Request,
    route: impl Fn(Request) -> F + Copy,
) -> impl Future<Output = Response> {
    let answer = move |request: Request| {
        let tenant = tenant_at(edge, request.uri(), request.headers());
        TaskContext::current().with_host_tenant(tenant).enter(route(request)).map(|mut response| {
            // Reserve space for all headers at once.
            response.headers_mut().reserve(HEADERS);
            response
        })
    };
    let limited = move |request| limit::limit(edge, request, answer);
    let capped = move |request| concurrency::cap(edge, request, limited);
    let caught = move |request| panic::catch(failover::repeat(request, capped));
    let shared = move |request| cors.share(request, caught);
    let rendered = move |request| render::render(edge, request, shared);
    observe::observe(edge, request, rendered)
}
