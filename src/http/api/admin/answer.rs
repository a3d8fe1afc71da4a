//! Answers of admin routes: a document with its `ETag` and `X-Applied-Index`, a list, or nothing.

use axum::Json;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use hellojohn_api::operations::tenants::CleanupPending;
use hellojohn_service::upkeep::{DeletedDocument, TokenCleanup};
use serde::Serialize;

use crate::server::read_view::{set_applied, set_etag};
use crate::server::router::RespondsWith;

/// A document or list, and the log index of the state that it was read from.
#[derive(Debug, Clone)]
pub(super) struct AdminAnswer<T> {
    /// 200, or 201 for a new document.
    pub(super) status: StatusCode,
    /// The log index that the body reflects.
    pub(super) index: u64,
    /// The document's revision, where the body is one document.
    pub(super) revision: Option<u64>,
    /// The bare document.
    pub(super) body: T,
}

impl<T> AdminAnswer<T> {
    /// 200 without an entity tag.
    pub(super) fn list(index: u64, body: T) -> Self {
        Self { status: StatusCode::OK, index, revision: None, body }
    }

    /// 200 with an entity tag.
    pub(super) fn at(index: u64, revision: u64, body: T) -> Self {
        Self { status: StatusCode::OK, index, revision: Some(revision), body }
    }

    /// 201 instead of 200 where the document is new.
    #[must_use]
    pub(super) fn created(mut self, new: bool) -> Self {
        self.status = if new { StatusCode::CREATED } else { StatusCode::OK };
        self
    }
}

impl<T> RespondsWith<T> for AdminAnswer<T> {}

impl<T: Serialize> IntoResponse for AdminAnswer<T> {
    fn into_response(self) -> Response {
        let mut response = (self.status, Json(self.body)).into_response();
        set_applied(response.headers_mut(), self.index);
        if let Some(revision) = self.revision {
            set_etag(response.headers_mut(), revision);
        }
        response
    }
}

/// 204, or 200 `{"cleanup":"pending"}` when rows in the user database are still to be deleted.
pub(super) fn deletion_answer(deleted: &DeletedDocument) -> Response {
    let mut response = match deleted.cleanup {
        TokenCleanup::Done => StatusCode::NO_CONTENT.into_response(),
        TokenCleanup::Pending => Json(CleanupPending { cleanup: "pending".to_owned() }).into_response(),
    };
    set_applied(response.headers_mut(), deleted.index);
    response
}
