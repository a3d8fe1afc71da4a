//! Redirects.

use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use hellojohn_service::{Error, Result};

/// Redirects with 303: the browser follows with GET, also after a POST. `location` is an address of a client or provider,
/// or one of this server by `relative_address`.
pub fn redirect(location: &str) -> Result<Response> {
    let location = HeaderValue::try_from(location).map_err(Error::internal)?;
    Ok((StatusCode::SEE_OTHER, [(header::LOCATION, location)]).into_response())
}
