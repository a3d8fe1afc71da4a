//! What axum does with nothing around it: the yardstick of answers that the product has ready in memory.
//!
//! Sends what it was answered at the start, head and body, on the same allocator and the same kind of runtime as the product.

use std::future::ready;
use std::time::Duration;

use axum::Router;
use axum::body::Bytes;
use axum::http::{HeaderMap, header};
use axum::routing::get;
use clap::Args;
use tokio::net::TcpListener;

use crate::target::http_client;

/// What to serve, and where.
#[derive(Debug, Args)]
pub(crate) struct Bare {
    /// The port, on 127.0.0.1.
    #[arg(long)]
    port: u16,
    /// URL whose answer is served under the same path; several times for several.
    #[arg(long = "from", required = true)]
    urls: Vec<reqwest::Url>,
}

pub(crate) async fn run(bare: Bare) -> Result<(), String> {
    let http = http_client(Duration::from_secs(5))?;
    let mut router = Router::new();
    for url in bare.urls {
        let path = url.path().to_owned();
        let (headers, body) = copy(&http, url).await.map_err(|error| format!("--from: {error}"))?;
        router = router.route(&path, get(move || ready((headers.clone(), body.clone()))));
    }
    let listener = TcpListener::bind(("127.0.0.1", bare.port)).await;
    let listener = listener.map_err(|error| format!("--port {}: {error}", bare.port))?;
    axum::serve(listener, router).await.map_err(|error| error.to_string())
}

async fn copy(http: &reqwest::Client, url: reqwest::Url) -> reqwest::Result<(HeaderMap, Bytes)> {
    let answer = http.get(url).send().await?.error_for_status()?;
    let mut headers = answer.headers().clone();
    // The server writes these itself.
    for own in [header::CONTENT_LENGTH, header::DATE] {
        headers.remove(own);
    }
    Ok((headers, answer.bytes().await?))
}
