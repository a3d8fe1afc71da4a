//! The verified caller, left on the request by the guard.

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use hellojohn_service::{Error, Principal};

use crate::server::error::{ApiError, ApiResult};

/// The principal of a route that is not declared `Auth::Public`.
#[derive(Debug, Clone)]
pub struct Caller(pub Principal);

impl<S: Sync> FromRequestParts<S> for Caller {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> ApiResult<Self> {
        // A public route has no caller. This is a programming error, so refuse the request and log it.
        let caller = parts.extensions.get::<Caller>().cloned();
        Ok(caller.ok_or_else(|| Error::internal("a handler takes a Caller on a route declared public"))?)
    }
}
