//! What users of the systems that hellojohn replaces send, and the present way to it.

use axum::http::HeaderMap;
use hellojohn_service::{Code, Error};

/// The answer to a path without a route.
pub(crate) fn not_found(path: &str) -> Error {
    let is_below =
        |area: &str| path.strip_prefix(area).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'));
    let present = if is_below("/api/v1") {
        "the API begins with /v1, without /api; /docs lists its routes"
    } else if is_below("/v1/admin/clients") {
        "clients belong to a tenant: /v1/admin/tenants/{slug}/clients"
    } else if is_below("/v1/admin/scopes") {
        "scopes belong to a tenant: /v1/admin/tenants/{slug}/scopes"
    } else {
        return Code::RouteNotFound.into();
    };
    Error::new(Code::RouteNotFound).detail(present)
}

/// Adds the present way to the refusal of a request with an API key.
pub(crate) fn without_bearer(headers: &HeaderMap, error: Error) -> Error {
    if !headers.contains_key("x-admin-api-key") {
        return error;
    }
    error.detail(
        "there are no API keys: send an administrator's access token as `Authorization: Bearer`; \
         `hellojohn admin mint-token` makes one on a node's host",
    )
}
