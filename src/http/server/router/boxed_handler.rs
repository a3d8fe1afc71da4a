//! Handlers without their types.

use std::sync::Arc;

use axum::extract::Request;
use axum::handler::Handler;
use axum::response::Response;
use futures::future::BoxFuture;

/// A handler behind a pointer. Give axum and wrappers this, never the handler itself: they are compiled once for each
/// type of handler, and for every call in them the compiler proves anew that the handler's whole future is `Send`.
#[derive(Clone)]
pub(crate) struct BoxedHandler<S>(Arc<dyn Fn(Request, S) -> Answer + Send + Sync>);

type Answer = BoxFuture<'static, Response>;

impl<S> BoxedHandler<S> {
    /// Hides the type of `handler`.
    pub(crate) fn new<H: Handler<T, S>, T>(handler: H) -> Self {
        Self(Arc::new(move |request, state| Box::pin(handler.clone().call(request, state))))
    }

    pub(super) fn answer(&self, request: Request, state: S) -> Answer {
        (self.0)(request, state)
    }
}

impl<S: Clone + 'static> Handler<(), S> for BoxedHandler<S> {
    type Future = Answer;

    fn call(self, request: Request, state: S) -> Answer {
        self.answer(request, state)
    }
}
