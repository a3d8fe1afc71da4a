//! Limits the number of requests at one time. Further ones are answered with 503 at once, so that they do not queue
//! here.

use std::time::Duration;

use axum::extract::Request;
use axum::response::{IntoResponse, Response};
use hellojohn_service::Error;

use crate::server::edge::Edge;
use crate::server::error::ApiError;

/// Probes are always answered, so that a load balancer does not remove a busy node.
pub(crate) fn is_probe(path: &str) -> bool {
    matches!(path, "/livez" | "/readyz" | "/metrics")
}

pub(super) async fn cap<F>(edge: &Edge, request: Request, next: impl FnOnce(Request) -> F) -> Response
where
    F: Future<Output = Response>,
{
    if is_probe(request.uri().path()) {
        return next(request).await;
    }
    let Ok(_permit) = edge.in_flight().try_acquire() else {
        return ApiError::from(Error::busy(Duration::from_secs(1))).into_response();
    };
    next(request).await
}
