//! Turns a `service::Error` into an answer: a problem document, an OAuth error or a page.
//!
//! A handler returns [`ApiError`], which puts the error into the extensions of an empty answer. The `render`
//! middleware writes the body, because it knows the request id and the path.

pub mod leader;
pub mod oauth;
pub mod problem;

use std::sync::Arc;

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use hellojohn_service as service;
use hellojohn_service::oauth::NamedClient;

/// An error of a service, as the answer of a handler.
#[derive(Debug, Clone)]
pub struct ApiError {
    error: Arc<service::Error>,
    client: Option<Arc<NamedClient>>,
}

/// An error that a handler has told by itself, with a page or at the client's address. It is still to be logged.
#[derive(Debug, Clone)]
pub struct ToldError(pub ApiError);

/// The error of a form that is shown again. It is a user's mistake, so it is remembered but not logged as a client's.
#[derive(Debug, Clone)]
pub struct RefusedForm(pub ApiError);

/// What a handler returns.
pub type ApiResult<T> = Result<T, ApiError>;

impl ApiError {
    /// The error as the service made it.
    pub fn service(&self) -> &service::Error {
        &self.error
    }

    /// The client whose request was refused, if it is known.
    pub fn client(&self) -> Option<&NamedClient> {
        self.client.as_deref()
    }

    /// The same error of this client's request.
    #[must_use]
    pub fn of_client(self, client: Option<NamedClient>) -> Self {
        Self { client: client.map(Arc::new), ..self }
    }

    /// The handler's own answer to the error.
    pub fn told_by(self, mut response: Response) -> Response {
        response.extensions_mut().insert(ToldError(self));
        response
    }
}

/// The HTTP status of `code` outside the OAuth endpoints.
pub fn status_of(code: service::Code) -> StatusCode {
    status_from(code.status())
}

/// A status of the table of errors, which has valid ones only.
fn status_from(status: u16) -> StatusCode {
    StatusCode::from_u16(status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR)
}

/// The first segment of a path, or the one after `/t/{slug}`. It decides the form of errors.
pub(crate) fn area_of(path: &str) -> Option<&str> {
    let mut segments = path.split('/').skip(1);
    match segments.next() {
        Some("t") => segments.nth(1),
        other => other,
    }
}

impl From<service::Error> for ApiError {
    fn from(error: service::Error) -> Self {
        Self { error: Arc::new(error), client: None }
    }
}

impl From<service::Code> for ApiError {
    fn from(code: service::Code) -> Self {
        service::Error::new(code).into()
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        let mut response = status_of(self.error.code()).into_response();
        response.extensions_mut().insert(self);
        response
    }
}

#[cfg(test)]
mod tests;
