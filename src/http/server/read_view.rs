//! Reads of the control plane: the state that a read is answered from, and the headers of its answer.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, HeaderValue, header};
use hellojohn_api::parameter::ReadConsistency;
use hellojohn_control::View;
use hellojohn_service::{Error, LeaderGate as _};
use serde::Deserialize;

use crate::server::error::{ApiError, ApiResult};
use crate::server::extract::{MinIndex, Query};
use crate::server::state::AppState;

/// The header with the log index of the state that the answer was read from.
pub const APPLIED_INDEX: HeaderName = HeaderName::from_static("x-applied-index");

/// How long a read waits for the index in `X-Min-Index`.
const WAIT: Duration = Duration::from_secs(2);

/// The state for this read. It has applied at least `X-Min-Index`, else the answer is 503 `index_not_reached`. With
/// `?consistency=linearizable` it has every write that was acknowledged before, else the answer is 503 `no_leader`.
#[derive(Debug, Clone)]
pub struct ReadView(pub Arc<View>);

#[derive(Deserialize)]
struct Consistency {
    consistency: Option<ReadConsistency>,
}

impl FromRequestParts<AppState> for ReadView {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &AppState) -> ApiResult<Self> {
        let MinIndex(wanted) = MinIndex::from_request_parts(parts, state).await?;
        let Query(query) = Query::<Consistency>::from_request_parts(parts, state).await?;
        let control_plane = &state.control_plane;
        // Public routes have no such check in front. After a restart, the state on disk can be older than what this
        // node served.
        control_plane.check_knows()?;
        if query.consistency == Some(ReadConsistency::Linearizable) {
            state.waiting_reads.linearize(WAIT).await?;
        }
        if let Some(index) = wanted
            && !state.waiting_reads.wait_applied(index, WAIT).await
        {
            return Err(Error::index_not_reached().into());
        }
        Ok(Self(control_plane.plane().view()))
    }
}

/// `X-Applied-Index: {index}`.
pub fn set_applied(headers: &mut HeaderMap, index: u64) {
    headers.insert(APPLIED_INDEX, HeaderValue::from(index));
}

/// `ETag: "{revision}"`.
pub fn set_etag(headers: &mut HeaderMap, revision: u64) {
    // Digits between quotes are always a header value.
    if let Ok(value) = HeaderValue::from_str(&format!("\"{revision}\"")) {
        headers.insert(header::ETAG, value);
    }
}
