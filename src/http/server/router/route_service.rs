//! A handler with its guard and the middleware, as one service. axum boxes and clones each layer for every request.

use std::convert::Infallible;
use std::sync::Arc;
use std::task::{Context, Poll};

use axum::extract::Request;
use axum::response::Response;
use futures::future::BoxFuture;
use tower::Service;

use super::BoxedHandler;
use crate::server::edge::Edge;
use crate::server::middleware::conventions;
use crate::server::middleware::cors::Cors;
use crate::server::route::{RouteSpec, guard};

#[derive(Clone)]
pub(super) struct RouteService<S>(Arc<RouteParts<S>>);

pub(super) struct RouteParts<S> {
    pub(super) edge: Edge,
    pub(super) cors: Arc<Cors>,
    /// `None` for an unknown path or method, which has no guard.
    pub(super) spec: Option<RouteSpec>,
    pub(super) handler: BoxedHandler<S>,
    pub(super) state: S,
}

impl<S> From<RouteParts<S>> for RouteService<S> {
    fn from(parts: RouteParts<S>) -> Self {
        Self(Arc::new(parts))
    }
}

impl<S: Clone + Send + Sync + 'static> RouteService<S> {
    pub(super) fn answer(self, request: Request) -> BoxFuture<'static, Result<Response, Infallible>> {
        Box::pin(async move {
            let RouteParts { edge, cors, spec, handler, state } = &*self.0;
            let handler = |request| handler.answer(request, state.clone());
            // Boxed, because each middleware would copy the whole future into its own.
            let guarded = |request| -> BoxFuture<'_, Response> {
                match spec {
                    Some(spec) => Box::pin(guard(edge, spec, request, &handler)),
                    None => handler(request),
                }
            };
            Ok(conventions(edge, cors, request, guarded).await)
        })
    }
}

impl<S: Clone + Send + Sync + 'static> Service<Request> for RouteService<S> {
    type Response = Response;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<Response, Infallible>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request) -> Self::Future {
        self.clone().answer(request)
    }
}
