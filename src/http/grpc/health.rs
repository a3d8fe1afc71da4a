//! `grpc.health.v1.Health`. A node is serving while `/readyz` answers 200.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::response::Response;
use futures::stream;
use hellojohn_service::{Error, Result};
use hellojohn_tasks::TaskContext;
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;
use tonic::Status;
use tonic_health::pb::HealthCheckResponse;
use tonic_health::pb::health_check_response::ServingStatus;

use super::wire;
use crate::api::health::{HealthState, readiness, readiness_for_balancer};

/// The empty name stands for the whole server.
const SERVICES: [&str; 2] = ["", "auth.IdentityService"];
/// Most open `Watch` calls. They need no credentials, and each one polls.
const MAX_WATCHERS: usize = 1024;
const POLL_EVERY: Duration = Duration::from_secs(1);

#[derive(Clone)]
pub(super) struct GrpcHealth {
    state: HealthState,
    leaving: CancellationToken,
    watchers: Arc<Semaphore>,
}

impl GrpcHealth {
    pub(super) fn new(state: HealthState, leaving: CancellationToken) -> Self {
        Self { state, leaving, watchers: Arc::new(Semaphore::new(MAX_WATCHERS)) }
    }

    pub(super) async fn is_ready(&self) -> bool {
        Box::pin(readiness(&self.state)).await.status().is_success()
    }

    pub(super) async fn is_ready_for_balancer(&self) -> bool {
        Box::pin(readiness_for_balancer(&self.state)).await.status().is_success()
    }

    async fn status(&self, is_known: bool) -> ServingStatus {
        if !is_known {
            return ServingStatus::ServiceUnknown;
        }
        if self.is_ready().await { ServingStatus::Serving } else { ServingStatus::NotServing }
    }

    pub(super) async fn check(&self, service: &str) -> Response {
        match self.status(SERVICES.contains(&service)).await {
            ServingStatus::ServiceUnknown => {
                Status::not_found("service: is unknown; leave it empty").into_http::<Body>()
            }
            status => wire::send_message(HealthCheckResponse { status: status.into() }),
        }
    }

    pub(super) fn watch(&self, service: &str) -> Result<Response> {
        let permit = Arc::clone(&self.watchers).try_acquire_owned().map_err(|_| Error::busy(POLL_EVERY))?;
        let is_known = SERVICES.contains(&service);
        let changes =
            stream::unfold((self.clone(), permit, None), move |(health, permit, sent)| async move {
                // The connection polls this body after the call has left its context.
                let status = TaskContext::all_tenants().enter(health.wait_for_change(is_known, sent)).await?;
                Some((HealthCheckResponse { status: status.into() }, (health, permit, Some(status))))
            });
        Ok(wire::send_stream(changes))
    }

    /// `None` when the node stops and has said so, because an open stream would delay the stop.
    async fn wait_for_change(&self, is_known: bool, sent: Option<ServingStatus>) -> Option<ServingStatus> {
        loop {
            let is_leaving = self.leaving.is_cancelled();
            let status = self.status(is_known).await;
            if Some(status) != sent {
                return Some(status);
            }
            if is_leaving {
                return None;
            }
            self.leaving.run_until_cancelled(tokio::time::sleep(POLL_EVERY)).await;
        }
    }
}
