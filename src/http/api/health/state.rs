//! The state of the health routes.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use hellojohn_domain::runtime::build_info::BuildInfo;
use hellojohn_domain::runtime::opaque_arc::OpaqueArc;
use hellojohn_service::health::HealthService;
use hellojohn_service::health::lost_time::LostTimeService;
use metrics_exporter_prometheus::PrometheusHandle;
use tokio_util::sync::CancellationToken;

use super::doctor::NodeDoctor;
use super::other_nodes::OtherNodes;
use crate::server::error::leader::LeaderRedirects;

/// The parts of a [`HealthState`].
pub struct HealthParts {
    /// The program that runs.
    pub build: BuildInfo,
    /// Checks this node.
    pub health: HealthService,
    /// Checks the whole installation.
    pub doctor: NodeDoctor,
    /// `LEADER_REDIRECTS`, by node.
    pub leader_redirects: LeaderRedirects,
    /// The recorder of the process.
    pub metrics: PrometheusHandle,
    /// Renders the metrics that come from the operating system. It may block.
    pub process_metrics: Box<dyn Fn() -> String + Send + Sync>,
    /// Whether `/metrics` is served at `METRICS_ADDR` only.
    pub metrics_elsewhere: bool,
    /// Stops the process; only with `ALLOW_DEV_SHUTDOWN`.
    pub dev_shutdown: Option<CancellationToken>,
}

/// The state of the health routes. Cheap to clone.
#[derive(Clone)]
pub struct HealthState(OpaqueArc<HealthParts>, Arc<OtherNodes>);

impl fmt::Debug for HealthState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("HealthState").field("health", &self.0.health).finish_non_exhaustive()
    }
}

impl fmt::Debug for HealthParts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("HealthParts").field("health", &self.health).finish_non_exhaustive()
    }
}

impl HealthState {
    /// The state of these parts.
    pub fn new(parts: HealthParts) -> Self {
        Self(OpaqueArc::new(parts), Arc::new(OtherNodes::new()))
    }

    /// The build of this program.
    pub fn build(&self) -> &BuildInfo {
        &self.0.build
    }

    pub(super) fn health(&self) -> &HealthService {
        &self.0.health
    }

    /// See [`HealthService::stay_unready_until`].
    pub fn stay_unready_until(&self, filled: CancellationToken) {
        self.0.health.stay_unready_until(filled);
    }

    /// The service that tracks the time that a database has lost.
    pub fn lost_time(&self) -> &LostTimeService {
        &self.0.health.watches().lost_time
    }

    pub(super) fn doctor(&self) -> &NodeDoctor {
        &self.0.doctor
    }

    pub(super) fn other_nodes(&self) -> &OtherNodes {
        &self.1
    }

    pub(super) fn leader_redirects(&self) -> BTreeMap<String, String> {
        self.0.leader_redirects.by_node()
    }

    pub(super) fn metrics_elsewhere(&self) -> bool {
        self.0.metrics_elsewhere
    }

    pub(super) fn dev_shutdown(&self) -> Option<&CancellationToken> {
        self.0.dev_shutdown.as_ref()
    }

    pub(super) async fn render_process_metrics(&self) -> String {
        let parts = self.0.clone();
        tokio::task::spawn_blocking(move || (parts.process_metrics)()).await.unwrap_or_default()
    }

    /// The recorder's metrics in the text format of Prometheus.
    pub fn render_metrics(&self) -> String {
        self.0.metrics.render()
    }
}
