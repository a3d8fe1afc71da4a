//! `GET /openapi.json`: the OpenAPI description of the routes, for client generators and tests. `GET /docs`: the same for
//! readers.
//!
//! `tests/it/openapi` compares the description with the routes, and with every response of the other tests.

mod document;
mod markdown;
mod reference;

use std::sync::{Arc, OnceLock};

use axum::extract::State;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use document::Text;
pub use document::{OpenApiDocument, OpenApiError};
use hellojohn_api::operations::health::{GetOpenApiDocument, OpenApiJson};
use hellojohn_service::Error;

use crate::server::router::TypedResponse;
use crate::server::state::AppState;
use crate::{ApiResult, Auth, Plane, Surface, Verb};

/// Caches may keep the document, but must ask with its `ETag` whether an upgrade has changed it.
const CACHE: HeaderValue = HeaderValue::from_static("public, no-cache");

/// The document of an installation. Most nodes are never asked for it, so none builds it at its start. Cheap to clone.
#[derive(Debug, Clone)]
pub struct LazyOpenApi {
    public_url: Arc<str>,
    built: Arc<OnceLock<Result<OpenApiDocument, OpenApiError>>>,
}

impl LazyOpenApi {
    /// For the installation at `public_url`.
    pub fn new(public_url: &str) -> Self {
        Self { public_url: public_url.into(), built: Arc::default() }
    }

    fn document(&self) -> Result<OpenApiDocument, Error> {
        self.built
            .get_or_init(|| OpenApiDocument::new(&self.public_url))
            .as_ref()
            .cloned()
            .map_err(Error::internal)
    }
}

/// The routes.
pub fn surface() -> Surface<AppState> {
    Surface::new().serve(GetOpenApiDocument, json).route(
        Verb::Get,
        "/docs",
        Plane::User,
        Auth::ANONYMOUS,
        page,
    )
}

async fn json(State(lazy): State<LazyOpenApi>, headers: HeaderMap) -> ApiResult<TypedResponse<OpenApiJson>> {
    let document = lazy.document()?;
    let mut response = answer(document.json, "application/json", &headers);
    // The document is public, so a page of any origin may read it.
    response.headers_mut().insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, HeaderValue::from_static("*"));
    Ok(TypedResponse::other(response))
}

async fn page(State(lazy): State<LazyOpenApi>, headers: HeaderMap) -> ApiResult<Response> {
    let document = lazy.document()?;
    let mut response = answer(document.page, "text/html; charset=utf-8", &headers);
    response.headers_mut().insert(header::CONTENT_SECURITY_POLICY, document.page_policy);
    Ok(response)
}

fn answer(text: Text, kind: &'static str, headers: &HeaderMap) -> Response {
    let mut response = if is_known(headers, &text.etag) {
        StatusCode::NOT_MODIFIED.into_response()
    } else {
        ([(header::CONTENT_TYPE, HeaderValue::from_static(kind))], text.body).into_response()
    };
    response.headers_mut().insert(header::ETAG, text.etag);
    response.headers_mut().insert(header::CACHE_CONTROL, CACHE);
    response
}

/// Whether the caller has it already (RFC 9110 §13.1.2: tags are compared weakly here).
fn is_known(headers: &HeaderMap, tag: &HeaderValue) -> bool {
    let known = headers.get_all(header::IF_NONE_MATCH).iter().filter_map(|value| value.to_str().ok());
    known
        .flat_map(|list| list.split(','))
        .map(str::trim)
        .any(|one| one == "*" || one.strip_prefix("W/").unwrap_or(one).as_bytes() == tag.as_bytes())
}
