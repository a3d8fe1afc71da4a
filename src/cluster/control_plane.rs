//! The handle of the replicated control plane, for services and HTTP.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use hellojohn_control::audit::SYSTEM;
use hellojohn_control::format::ACCESS_FORMAT;
use hellojohn_control::{
    Command, Envelope, Idempotency, Outcome, Precondition, Sealed, Slug, Timestamp, View,
};
use hellojohn_domain::runtime::clock::Clock;
use hellojohn_domain::runtime::opaque_arc::OpaqueArc;
use hellojohn_raft::{Node, ProposeError};
use hellojohn_tasks::TaskContext;
use tracing::Instrument as _;

/// Actor, request and precondition of a change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WriteOrigin {
    /// Subject of the token, or `system`.
    pub actor: String,
    /// Id of the request.
    pub request_id: String,
    /// The caller's correlation id, unless it is the request id.
    pub correlation_id: Option<String>,
    /// Address of the caller.
    pub ip: Option<IpAddr>,
    /// Condition on the document.
    pub precondition: Option<Precondition>,
    /// The idempotency key of the request.
    pub idempotency: Option<Idempotency>,
}

impl WriteOrigin {
    /// A change by hellojohn itself.
    pub fn system(request_id: impl Into<String>) -> Self {
        Self {
            actor: SYSTEM.to_owned(),
            request_id: request_id.into(),
            correlation_id: None,
            ip: None,
            precondition: None,
            idempotency: None,
        }
    }
}

/// An applied change.
#[derive(Debug, Clone)]
pub struct AppliedWrite {
    /// Log index of the change (`X-Applied-Index`).
    pub index: u64,
    /// The outcome of the command.
    pub outcome: Outcome,
    /// Whether the request was done before, under the same idempotency key, so that nothing changed now.
    pub replayed: bool,
    /// The secret in the first answer, sealed.
    pub secret: Option<Sealed>,
}

impl AppliedWrite {
    fn new(index: u64, outcome: Outcome) -> Self {
        match outcome {
            Outcome::Replayed { outcome, secret } => {
                Self { index, outcome: *outcome, replayed: true, secret }
            }
            outcome => Self { index, outcome, replayed: false, secret: None },
        }
    }
}

/// The replicated control plane as this node sees it. Cheap to clone.
#[derive(Debug, Clone)]
pub struct ControlPlane {
    node: OpaqueArc<Node>,
    clock: Arc<dyn Clock>,
}

impl ControlPlane {
    /// The control plane behind `node`.
    pub fn new(node: Node, clock: Arc<dyn Clock>) -> Self {
        Self { node: OpaqueArc::new(node), clock }
    }

    /// The newest view. Lock-free. At a tenant's own domain it has only that tenant, see [`TaskContext::host_tenant`].
    ///
    /// # Panics
    /// In a task without a [`TaskContext`].
    pub fn view(&self) -> Arc<View> {
        match TaskContext::host_tenant() {
            Some(tenant) => Arc::new(self.whole_view().narrowed_to(&tenant.slug)),
            None => self.whole_view(),
        }
    }

    /// The newest view with all tenants, at any host. Never look up in it what a caller names.
    pub fn whole_view(&self) -> Arc<View> {
        self.node.view()
    }

    /// The node of the replication crate, for its members, leadership and status.
    pub fn node(&self) -> &Node {
        &self.node
    }

    /// The time that proposals are stamped with.
    pub fn now(&self) -> Timestamp {
        self.clock.now()
    }

    /// Proposes a command, stamped with this node's time, and waits for its outcome.
    pub async fn propose(
        &self,
        origin: &WriteOrigin,
        command: Command,
    ) -> Result<AppliedWrite, ProposeError> {
        let action = command.action();
        let (tenant, object) = (command.tenant().cloned(), command.object().map(str::to_owned));
        let envelope = Envelope {
            at: self.clock.now(),
            actor: origin.actor.clone(),
            request_id: origin.request_id.clone(),
            // An older node could not read the entry.
            correlation_id: origin.correlation_id.clone().filter(|_| self.view().format() >= ACCESS_FORMAT),
            ip: origin.ip,
            precondition: origin.precondition.clone(),
            idempotency: origin.idempotency.clone(),
            command,
        };
        let result =
            self.node.propose(envelope).instrument(tracing::debug_span!("raft.commit", action)).await;
        let outcome = match &result {
            Ok(written) if matches!(written.outcome, Outcome::Replayed { .. }) => "replayed",
            Ok(_) => "ok",
            // The command may have been applied anyway.
            Err(ProposeError::OutcomeUnknown) => "unknown",
            Err(_) => "refused",
        };
        tracing::info!(
            target: "audit",
            action,
            outcome,
            tenant = tenant.as_ref().map(Slug::as_str),
            object,
            actor = origin.actor,
            request_id = origin.request_id,
            ip = origin.ip.map(tracing::field::display),
            "control plane write"
        );
        let written = result?;
        Ok(AppliedWrite::new(written.index, written.outcome))
    }

    /// Removes the audit records up to number `through`, which were copied. This is neither logged nor recorded.
    pub async fn trim_audit(&self, through: u64) -> Result<(), ProposeError> {
        let envelope = Envelope {
            at: self.clock.now(),
            actor: SYSTEM.to_owned(),
            request_id: format!("trim-audit-{through}"),
            correlation_id: None,
            ip: None,
            precondition: None,
            idempotency: None,
            command: Command::TrimAudit { through },
        };
        self.node.propose(envelope).await?;
        Ok(())
    }

    /// A view with every change that any node had applied when this was called. So it knows the tenants and clients of
    /// all rows that were read from a user database before, unless they are deleted. `None` if this node does not lead,
    /// or has not applied its whole log `within` the time. A leader's log has every committed entry.
    pub async fn leading_view(&self, within: Duration) -> Option<Arc<View>> {
        self.node.check_writable().ok()?;
        let index = self.node.status().await.raft.last_log_index;
        let caught_up = self.node.wait_applied(index, within).await && self.node.check_writable().is_ok();
        caught_up.then(|| self.whole_view())
    }
}
