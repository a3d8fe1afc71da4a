//! What nodes tell each other for the cluster page, from their memory.

use std::time::Duration;

use axum::body::to_bytes;
use axum::routing::get;
use axum::{Json, Router};
use hellojohn_api::operations::databases::LostTimeOfDatabase;
use hellojohn_domain::databases::servers::DatabaseServers;
use hellojohn_http::api::health::readiness;
use hellojohn_http::server::forward::{ask_node, ask_readiness};
use hellojohn_http::server::state::AppState;
use hellojohn_service::console::{LeaderChange, Minute};
use hellojohn_service::health::second_site::servers_of_both_sites;
use hellojohn_store::failover::DatabaseWatch;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// Served on the connections between nodes only.
const PATH: &str = "/peer/report";
/// How long a node may take to answer.
pub(super) const ANSWER: Duration = Duration::from_millis(1500);

/// The state of one node. Members may be added.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct NodeReport {
    /// Its answer at `/readyz`.
    pub(crate) ready: Value,
    pub(super) release: Option<String>,
    pub(super) minutes: Vec<Minute>,
    pub(super) leader_changes: Vec<LeaderChange>,
    pub(crate) database: Option<DatabaseServers>,
    pub(super) database_outage_seconds: Option<u64>,
    pub(super) lost_times: Vec<LostTimeOfDatabase>,
}

impl NodeReport {
    /// The report of a node; `None` if it does not answer.
    pub(crate) async fn of(app: &AppState, node: &str) -> Option<Self> {
        let plane = app.control_plane.plane();
        if node == plane.node().name() {
            return Some(Self::own(app).await);
        }
        let asked = async {
            match ask_node(plane, node, PATH, ANSWER).await {
                Ok(answer) => serde_json::from_slice(&answer).ok(),
                // An older release tells less.
                Err(_) => {
                    let ready =
                        serde_json::from_slice(&ask_readiness(plane, node, ANSWER).await.ok()?).ok()?;
                    Some(Self { ready, ..Self::default() })
                }
            }
        };
        tokio::time::timeout(ANSWER, asked).await.ok()?
    }

    async fn own(app: &AppState) -> Self {
        let ready = to_bytes(readiness(&app.health).await.into_body(), usize::MAX).await.unwrap_or_default();
        let status = app.control_plane.plane().node().status().await;
        let (now, watch) = (app.clock.now(), app.stores.pools().global_watch());
        Self {
            ready: serde_json::from_slice(&ready).unwrap_or_default(),
            release: Some(app.health.build().to_string()),
            minutes: app.history.minutes(now, &app.health.render_metrics()),
            leader_changes: app.history.leader_changes(),
            database: watch.and_then(|watch| servers_of_both_sites(watch, &status)),
            database_outage_seconds: watch.and_then(DatabaseWatch::outage).map(|(age, _)| age.as_secs()),
            lost_times: app.health.lost_time().open_losses(),
        }
    }
}

/// Adds the report to the routes that other nodes may call.
pub fn with_node_report(routes: Router, app: AppState) -> Router {
    routes.route(PATH, get(async move || Json(NodeReport::own(&app).await)))
}
