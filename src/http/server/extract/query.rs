//! Query parameters as a type; values that do not fit are answered with 400 `invalid_parameter`.

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use hellojohn_api::json;
use hellojohn_service::{Code, Error};
use serde::de::DeserializeOwned;

use crate::server::error::{ApiError, ApiResult};

/// The query as `T`. Unknown parameters pass unless `T` denies them.
#[derive(Debug, Clone)]
pub struct Query<T>(pub T);

impl<T: DeserializeOwned, S: Send + Sync> FromRequestParts<S> for Query<T> {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> ApiResult<Self> {
        let query = json::from_query(parts.uri.query().unwrap_or_default())
            .map_err(|error| Error::bad_input(Code::InvalidParameter, format!("query parameter {error}")))?;
        Ok(Self(query))
    }
}
