//! A service that answers users who have a role at hellojohn.

mod auth;
mod keys;
#[cfg(test)]
mod tests;

use std::env;
use std::error::Error;
use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::http::HeaderMap;
use axum::routing::get;
use tokio::net::TcpListener;

use crate::auth::{Refusal, Verifier};
use crate::keys::{KeyCache, TIMING};

fn routes(verifier: Verifier) -> Router {
    Router::new().route("/hello", get(hello)).with_state(Arc::new(verifier))
}

async fn hello(State(verifier): State<Arc<Verifier>>, headers: HeaderMap) -> Result<String, Refusal> {
    let claims = verifier.require_role("reader", &headers).await?;
    Ok(format!("Hello {}\n", claims.sub))
}

fn required(name: &str) -> Result<String, String> {
    env::var(name).map_err(|_| format!("{name} is not set; see README.md"))
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let (issuer, audience, tenant) = (required("ISSUER")?, required("AUDIENCE")?, required("TENANT")?);
    let keys = KeyCache::discover(&issuer, TIMING).await?;
    let host = env::var("LISTEN_HOST").unwrap_or_else(|_| "127.0.0.1".to_owned());
    let port = env::var("PORT").map_or(Ok(3000), |port| port.parse::<u16>())?;
    let listener = TcpListener::bind((host, port)).await?;
    println!("listening on http://{}", listener.local_addr()?);
    axum::serve(listener, routes(Verifier::new(&issuer, &audience, &tenant, keys))).await?;
    Ok(())
}
