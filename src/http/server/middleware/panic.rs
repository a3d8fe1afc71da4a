//! Turns a panic in a handler into a 500 answer without the panic's text.

use std::any::Any;
use std::panic::AssertUnwindSafe;

use axum::response::{IntoResponse, Response};
use futures::FutureExt as _;
use hellojohn_service::Error;

use crate::server::error::ApiError;

// Not an `async fn`, which would reserve space for the future twice.
pub(crate) fn catch(answer: impl Future<Output = Response>) -> impl Future<Output = Response> {
    AssertUnwindSafe(answer).catch_unwind().map(|caught| {
        caught.unwrap_or_else(|payload| {
            let context = format!("a handler panicked: {}", text_of(payload.as_ref()));
            ApiError::from(Error::internal(context)).into_response()
        })
    })
}

fn text_of(payload: &(dyn Any + Send)) -> &str {
    payload
        .downcast_ref::<&str>()
        .copied()
        .or_else(|| payload.downcast_ref::<String>().map(String::as_str))
        .unwrap_or("no message")
}
