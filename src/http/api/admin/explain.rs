//! POST /v1/admin/explain, and the route at which nodes ask each other for refusals. User plane: every node answers.

use std::time::Duration;

use axum::extract::{RawQuery, State};
use axum::routing::get;
use axum::{Json, Router};
use data_encoding::HEXLOWER;
use futures::future::join_all;
use hellojohn_api::operations::explain::{Explain, ExplainRequest, Explanation};
use hellojohn_service::audit::Administrator;
use hellojohn_service::console::explain::RefusalsByNode;

use crate::server::extract::{Extracted, JsonBody};
use crate::server::forward::ask_node;
use crate::server::state::AppState;
use crate::{ApiResult, Surface};

/// Served on the connections between nodes only. The query is the request id in hex.
const PEER_PATH: &str = "/peer/refusals";
/// How long a node may take to answer.
const ANSWER: Duration = Duration::from_secs(2);

pub(super) fn surface() -> Surface<AppState> {
    Surface::new().serve(Explain, explain)
}

async fn explain(
    State(app): State<AppState>,
    Extracted(by): Extracted<Administrator>,
    JsonBody(body): JsonBody<ExplainRequest>,
) -> ApiResult<Json<Explanation>> {
    Ok(Json(
        app.explain.explain(&by.rights, by.requester.language, &body.text, |id| ask_nodes(&app, id)).await?,
    ))
}

async fn ask_nodes(app: &AppState, request_id: String) -> RefusalsByNode {
    let (plane, path) =
        (app.control_plane.plane(), &format!("{PEER_PATH}?{}", HEXLOWER.encode(request_id.as_bytes())));
    let own = plane.node().name();
    let others = plane.node().members().into_iter().filter(|member| member.name != own);
    let mut answers = join_all(others.map(async |member| {
        let answer = tokio::time::timeout(ANSWER, ask_node(plane, &member.name, path, ANSWER)).await;
        (member.name, answer.ok().and_then(|answer| serde_json::from_slice(&answer.ok()?).ok()))
    }))
    .await;
    answers.push((own.to_owned(), Some(app.explain.refusals.find(&request_id))));
    answers
}

/// Adds this node's refusals to the routes that other nodes may call.
pub fn with_refusals(routes: Router, app: AppState) -> Router {
    let find = async move |RawQuery(query): RawQuery| {
        let request_id = HEXLOWER.decode(query.unwrap_or_default().as_bytes()).unwrap_or_default();
        Json(app.explain.refusals.find(&String::from_utf8_lossy(&request_id)))
    };
    routes.route(PEER_PATH, get(find))
}
