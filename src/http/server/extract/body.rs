//! JSON bodies with any content type, so that plain `curl -d` works.
//!
//! For public routes and routes that take a token in a header. A route that accepts a cookie must also require
//! `application/json`, because a form of another site can send any text.

use axum::body::{Body, Bytes, HttpBody};
use axum::extract::{FromRequest, Request};
use axum::http::Extensions;
use hellojohn_api::json;
use hellojohn_service::{Code, Error};
use http_body_util::BodyExt as _;
use serde::de::DeserializeOwned;

use crate::server::error::{ApiError, ApiResult};
use crate::server::middleware::observe::BodyLimits;

/// Most chunks of a body. Each costs processor time, however small it is.
const MAX_CHUNKS: usize = 100_000;

/// A JSON body of type `T`.
///
/// 413 `body_too_large`, 408 `request_timeout`, 400 `malformed_json`, 422 `validation_failed`.
#[derive(Debug, Clone)]
pub struct JsonBody<T>(pub T);

/// As [`JsonBody`], but an empty body is `T::default()`.
#[derive(Debug, Clone)]
pub struct OptionalJsonBody<T>(pub T);

impl<T: DeserializeOwned, S: Sync> FromRequest<S> for JsonBody<T> {
    type Rejection = ApiError;

    async fn from_request(request: Request, _: &S) -> ApiResult<Self> {
        Ok(Self(json::parse(&read_of(request).await?).map_err(Error::from)?))
    }
}

impl<T: DeserializeOwned + Default, S: Sync> FromRequest<S> for OptionalJsonBody<T> {
    type Rejection = ApiError;

    async fn from_request(request: Request, _: &S) -> ApiResult<Self> {
        let bytes = read_of(request).await?;
        Ok(Self(if bytes.is_empty() { T::default() } else { json::parse(&bytes).map_err(Error::from)? }))
    }
}

async fn read_of(request: Request) -> Result<Bytes, Error> {
    let (parts, body) = request.into_parts();
    read(&parts.extensions, body).await
}

/// The body, within the limits of the edge.
pub async fn read(extensions: &Extensions, mut body: Body) -> Result<Bytes, Error> {
    let limits = BodyLimits::of(extensions);
    let too_large = || {
        let detail = format!("the body may have at most {} bytes", limits.max_bytes);
        Error::bad_input(Code::BodyTooLarge, detail)
    };
    // A declared length is refused before a byte of it is read.
    let limit = u64::try_from(limits.max_bytes).unwrap_or(u64::MAX);
    if body.size_hint().lower() > limit {
        return Err(too_large());
    }
    let read = async {
        let mut bytes = Vec::new();
        for _ in 0..=MAX_CHUNKS {
            let Some(frame) = body.frame().await else { return Ok(bytes.into()) };
            let frame = frame.map_err(|error| {
                Error::bad_input(Code::MalformedJson, "the body ended early").context(error)
            })?;
            let chunk = frame.into_data().unwrap_or_default();
            if bytes.len() + chunk.len() > limits.max_bytes {
                return Err(too_large());
            }
            bytes.extend_from_slice(&chunk);
        }
        Err(Error::bad_input(
            Code::BodyTooLarge,
            format!("the body may have at most {MAX_CHUNKS} chunks; send larger ones"),
        ))
    };
    tokio::time::timeout(limits.timeout, read).await.map_err(|_| Code::RequestTimeout)?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_body_has_only_so_many_chunks() {
        for (chunks, expected) in [(MAX_CHUNKS, Ok(MAX_CHUNKS)), (MAX_CHUNKS + 1, Err(Code::BodyTooLarge))] {
            let body =
                Body::from_stream(futures::stream::iter((0..chunks).map(|_| std::io::Result::Ok("a"))));
            let bytes = read(&Extensions::new(), body).await;
            assert_eq!(bytes.map(|bytes| bytes.len()).map_err(|error| error.code()), expected);
        }
    }
}
