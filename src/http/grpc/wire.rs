//! Messages and errors as gRPC sends them.

use std::time::Duration;

use axum::body::Body;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::Response;
use futures::{Stream, StreamExt as _, stream};
use hellojohn_service::{Code, Error, Payload, Result};
use prost::Message;
use tonic::codec::{BufferSettings, EncodeBody};
use tonic::{Status, Streaming};
use tonic_prost::ProstCodec;

pub(super) const MEDIA_TYPE: &str = "application/grpc";
/// Longest request in bytes. A token has at most half of it.
pub(super) const MAX_MESSAGE: usize = 16 * 1024;

/// Most messages fit into 1 KiB. tonic would allocate 8 KiB for each.
fn buffers() -> BufferSettings {
    BufferSettings::new(1024, MAX_MESSAGE)
}

/// The only message of a request.
pub(super) async fn read_message<M: Message + Default + 'static>(body: Body, limit: Duration) -> Result<M> {
    let decoder = ProstCodec::<(), M>::raw_decoder(buffers());
    let mut messages = Streaming::<M>::new_request(decoder, body, None, Some(MAX_MESSAGE));
    let read = async move {
        let first = messages.message().await.ok()??;
        messages.message().await.ok()?.is_none().then_some(first)
    };
    tokio::time::timeout(limit, read).await.map_err(|_| Code::RequestTimeout)?.ok_or_else(|| {
        let detail = "the request cannot be read: send one uncompressed message of at most 16 KiB";
        Error::bad_input(Code::InvalidParameter, detail)
    })
}

pub(super) fn send_message<M: Message + 'static>(message: M) -> Response {
    send_stream(stream::iter([message]))
}

pub(super) fn send_stream<M: Message + 'static>(
    messages: impl Stream<Item = M> + Send + 'static,
) -> Response {
    let encoder = ProstCodec::<M, ()>::raw_encoder(buffers());
    let body = EncodeBody::new_server(encoder, messages.map(Ok::<M, Status>), None, Default::default(), None);
    let mut response = Response::new(Body::new(body));
    response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static(MEDIA_TYPE));
    response
}

/// The number of the call's status; `None` for a plain HTTP response. A response with messages counts as OK.
pub(super) fn read_status(response: &Response) -> Option<i64> {
    let headers = response.headers();
    let status = headers.get("grpc-status").and_then(|status| status.to_str().ok()?.parse::<i64>().ok());
    (headers.get(header::CONTENT_TYPE)? == MEDIA_TYPE).then_some(status.unwrap_or(0))
}

/// Writes the error into a response without a body.
pub(super) fn write_error(response: &mut Response, error: &Error) {
    let code = match error.code().status() {
        // The caller does not speak gRPC, and would take 200 for a success.
        415 => return,
        _ if error.code() == Code::RouteNotFound => tonic::Code::Unimplemented,
        401 => tonic::Code::Unauthenticated,
        403 => tonic::Code::PermissionDenied,
        404 => tonic::Code::NotFound,
        408 => tonic::Code::DeadlineExceeded,
        429 => tonic::Code::ResourceExhausted,
        503 => tonic::Code::Unavailable,
        status if status < 500 => tonic::Code::InvalidArgument,
        _ => tonic::Code::Internal,
    };
    let (parts, ()) = Status::new(code, error.to_string()).into_http::<()>().into_parts();
    *response.status_mut() = StatusCode::OK;
    response.headers_mut().extend(parts.headers);
    if let Payload::RateLimited(standing) = error.payload() {
        let millis = u64::try_from(standing.reset.as_millis()).unwrap_or(u64::MAX);
        response.headers_mut().insert("grpc-retry-pushback-ms", HeaderValue::from(millis));
    }
}
