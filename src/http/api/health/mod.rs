//! `/livez`, `/readyz` and `/metrics`.

pub mod doctor;
pub mod gauges;
mod other_nodes;
mod ready;
pub mod state;

use axum::Json;
use axum::extract::State;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use hellojohn_api::operations::health::{GetLiveness, GetMetrics, GetReadiness, Liveness};
use hellojohn_service::Code;
pub use ready::readiness;
pub(crate) use ready::readiness_for_balancer;
pub use state::HealthState;

use crate::server::state::AppState;
use crate::{ApiResult, Auth, Plane, Surface, Verb};

/// The routes of the public listener.
pub fn surface() -> Surface<AppState> {
    Surface::new()
        .serve(GetLiveness, live)
        .serve(GetReadiness, ready::ready)
        .serve(GetMetrics, public_metrics)
        .route(Verb::Post, "/__dev/shutdown", Plane::User, Auth::ANONYMOUS, shut_down)
}

/// The routes of the listener at `METRICS_ADDR`.
pub fn metrics_surface() -> Surface<HealthState> {
    Surface::new().serve(GetLiveness, live).serve(GetMetrics, metrics)
}

/// 200 while the process runs. Nothing else is checked.
async fn live() -> Json<Liveness> {
    Json(Liveness { status: "ok".to_owned() })
}

async fn public_metrics(State(state): State<HealthState>) -> ApiResult<Response> {
    if state.metrics_elsewhere() { Err(Code::RouteNotFound.into()) } else { Ok(figures(&state).await) }
}

async fn metrics(State(state): State<HealthState>) -> Response {
    figures(&state).await
}

async fn figures(state: &HealthState) -> Response {
    gauges::publish(state.health(), state.build()).await;
    const TEXT: HeaderValue = HeaderValue::from_static("text/plain; version=0.0.4; charset=utf-8");
    let process = state.render_process_metrics().await;
    ([(header::CONTENT_TYPE, TEXT)], state.render_metrics() + process.as_str()).into_response()
}

/// Stops the process like SIGINT. Without `ALLOW_DEV_SHUTDOWN` the answer is 404.
async fn shut_down(State(state): State<HealthState>) -> ApiResult<(StatusCode, Json<Liveness>)> {
    let stop = state.dev_shutdown().ok_or(Code::RouteNotFound)?;
    stop.cancel();
    Ok((StatusCode::ACCEPTED, Json(Liveness { status: "stopping".to_owned() })))
}

#[cfg(test)]
mod tests;
