//! A snapshot of this node's own state as a file. User plane: every node gives its own, leader or not.

use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::extract::State;
use axum::http::{HeaderValue, header};
use axum::response::{IntoResponse, Response};
use futures::stream;
use hellojohn_api::operations::cluster::DownloadSnapshot;
use hellojohn_service::audit::Administrator;
use hellojohn_service::control_plane::{ClusterService, SavedArchive};
use hellojohn_tasks::TaskContext;
use tokio::sync::mpsc;
use tokio::time::timeout;

use crate::server::extract::Extracted;
use crate::server::read_view::set_applied;
use crate::server::state::AppState;
use crate::{ApiResult, Surface};

/// Bytes in one chunk.
const CHUNK: usize = 64 * 1024;
/// Chunks that wait for the client.
const WAITING: usize = 4;
/// How long a client may take to read one chunk. After that the answer is cut; the client sees that by
/// `Content-Length`.
const STALL: Duration = Duration::from_secs(30);

pub(super) fn surface() -> Surface<AppState> {
    Surface::new().serve(DownloadSnapshot, save)
}

async fn save(
    State(cluster): State<ClusterService>,
    Extracted(by): Extracted<Administrator>,
) -> ApiResult<Response> {
    let saved = cluster.save_archive(&by).await?;
    let (index, length) = (saved.index, saved.bytes.len());
    let mut response = Body::from_stream(sent(saved)).into_response();
    let headers = response.headers_mut();
    set_applied(headers, index);
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/octet-stream"));
    headers.insert(header::CONTENT_LENGTH, HeaderValue::from(length));
    Ok(response)
}

/// The bytes as a stream. The next client may begin when this one has read all, has disconnected or has stopped
/// reading, so that a client that does not read blocks no other backup.
fn sent(saved: SavedArchive) -> impl futures::Stream<Item = Result<Bytes, std::io::Error>> {
    let (chunks, waiting) = mpsc::channel(WAITING);
    TaskContext::all_tenants().spawn(async move {
        // Copy each chunk, because a slice would keep the whole archive in memory.
        for chunk in saved.bytes.chunks(CHUNK) {
            match timeout(STALL, chunks.send(Ok(Bytes::copy_from_slice(chunk)))).await {
                Ok(Ok(())) => {}
                Ok(Err(_gone)) => break,
                Err(_elapsed) => {
                    tracing::warn!(
                        index = saved.index,
                        "the client does not read its snapshot; the answer is cut"
                    );
                    break;
                }
            }
        }
        drop(saved.turn);
    });
    stream::unfold(waiting, |mut waiting| async move { waiting.recv().await.map(|chunk| (chunk, waiting)) })
}
