//! Messages and errors as gRPC sends them.

use std::time::Duration;

use axum::body::{Body, to_bytes};
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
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
/// The Compressed-Flag and the length stand before each message.
const PREFIX: usize = 5;

/// gRPC's `compression.md` gives each of these two refusals a status of its own.
const COMPRESSED: &str = "compression is not supported: the only accepted grpc-encoding is identity";
const FLAG_WITHOUT_ENCODING: &str = "the Compressed-Flag is set, but grpc-encoding names no compression";

/// Most messages fit into 1 KiB. tonic would allocate 8 KiB for each.
fn buffers() -> BufferSettings {
    BufferSettings::new(1024, MAX_MESSAGE)
}

/// The only message of a request.
pub(super) async fn read_message<M: Message + Default + 'static>(
    headers: &HeaderMap,
    body: Body,
    limit: Duration,
) -> Result<M> {
    let unreadable = || {
        let detail = "the request cannot be read: send one uncompressed message of at most 16 KiB";
        Error::bad_input(Code::InvalidParameter, detail)
    };
    let read = tokio::time::timeout(limit, to_bytes(body, PREFIX + MAX_MESSAGE)).await;
    let bytes = read.map_err(|_| Code::RequestTimeout)?.map_err(|_| unreadable())?;
    // The flag decides. A caller that names an encoding may still send a short message uncompressed.
    if bytes.first() == Some(&1) {
        let has_encoding = headers.get("grpc-encoding").is_some_and(|encoding| encoding != "identity");
        let detail = if has_encoding { COMPRESSED } else { FLAG_WITHOUT_ENCODING };
        return Err(Error::bad_input(Code::InvalidParameter, detail));
    }
    let decoder = ProstCodec::<(), M>::raw_decoder(buffers());
    let mut messages = Streaming::<M>::new_request(decoder, Body::from(bytes), None, Some(MAX_MESSAGE));
    let decode = async move {
        let first = messages.message().await.ok()??;
        messages.message().await.ok()?.is_none().then_some(first)
    };
    decode.await.ok_or_else(unreadable)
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
    let is_compressed = error.public_text() == COMPRESSED;
    let code = match error.code().status() {
        // The caller does not speak gRPC, and would take 200 for a success.
        415 => return,
        _ if error.code() == Code::RouteNotFound || is_compressed => tonic::Code::Unimplemented,
        _ if error.public_text() == FLAG_WITHOUT_ENCODING => tonic::Code::Internal,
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
    if is_compressed {
        response.headers_mut().insert("grpc-accept-encoding", HeaderValue::from_static("identity"));
    }
    if let Payload::RateLimited(standing) = error.payload() {
        let millis = u64::try_from(standing.reset.as_millis()).unwrap_or(u64::MAX);
        response.headers_mut().insert("grpc-retry-pushback-ms", HeaderValue::from(millis));
    }
}
