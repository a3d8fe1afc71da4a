//! The one path by which services propose commands.

use std::time::Duration;

use hellojohn_cluster::{AppliedWrite, ControlPlane, ProposeError, WriteOrigin};
use hellojohn_control::{Command, Idempotency, Outcome, Sealed};
use hellojohn_tasks::TaskContext;

use crate::error::refusals;
use crate::{Error, WriteCondition, WriteContext};

/// Proposes commands with their author, precondition and idempotency key, and maps refusals to errors. Cheap to clone.
#[derive(Debug, Clone)]
pub struct ControlPlaneWriter {
    plane: ControlPlane,
    pub(super) retry_after: Duration,
}

impl ControlPlaneWriter {
    /// `retry_after` is the `Retry-After` of refused writes.
    pub fn new(plane: ControlPlane, retry_after: Duration) -> Self {
        Self { plane, retry_after }
    }

    /// The error of a write that did not get its turn.
    pub(super) fn busy(&self) -> Error {
        Error::busy(self.retry_after)
    }

    /// Whether the request was done before. Then the current state is no reason to refuse it.
    pub(crate) fn was_done(&self, context: &WriteContext) -> bool {
        let actor = context.principal.actor();
        asked(context).is_some_and(|asked| self.plane.view().was_done(&actor, &asked, self.plane.now()))
    }

    /// Proposes a command, with the request's idempotency key if it has one.
    pub(crate) async fn write(
        &self,
        context: &WriteContext,
        command: Command,
    ) -> Result<AppliedWrite, ProposeError> {
        self.write_with(context, None, command).await
    }

    /// As [`Self::write`], with the sealed secret that the answer will show.
    pub(crate) async fn write_with(
        &self,
        context: &WriteContext,
        secret: Option<Sealed>,
        command: Command,
    ) -> Result<AppliedWrite, ProposeError> {
        let idempotency = asked(context).map(|asked| Idempotency { secret, ..asked });
        let written = self.propose(&WriteOrigin { idempotency, ..origin(context) }, command).await?;
        if let Some(asked) = context.idempotency.as_ref().filter(|_| written.replayed) {
            asked.mark_replayed();
        }
        Ok(written)
    }

    pub(crate) async fn propose(
        &self,
        origin: &WriteOrigin,
        command: Command,
    ) -> Result<AppliedWrite, ProposeError> {
        self.plane.propose(origin, command).await
    }

    pub(crate) fn refused(&self, error: ProposeError) -> Error {
        refusals::from_propose_error(error, self.retry_after)
    }
}

/// The idempotency key of the request.
fn asked(context: &WriteContext) -> Option<Idempotency> {
    context.idempotency.as_ref().map(|asked| Idempotency {
        key: asked.key.clone(),
        method: asked.method.clone(),
        path: asked.path.clone(),
        body_hash: asked.body_hash.clone(),
        secret: None,
    })
}

/// Actor and request id for the command.
pub(super) fn origin(context: &WriteContext) -> WriteOrigin {
    WriteOrigin {
        correlation_id: TaskContext::correlation_id_other_than(&context.request_id),
        actor: context.principal.actor(),
        request_id: context.request_id.clone(),
        ip: Some(context.client_ip),
        precondition: match context.precondition {
            WriteCondition::None | WriteCondition::Any => None,
            WriteCondition::Revision(revision) => {
                Some(hellojohn_control::Precondition::Revision(vec![revision]))
            }
            WriteCondition::Absent => Some(hellojohn_control::Precondition::Absent),
        },
        idempotency: None,
    }
}

/// The state machine returned the outcome of another command, which is a bug.
pub(crate) fn unexpected(outcome: &Outcome) -> Error {
    Error::internal(format!("unexpected outcome of a command: {outcome:?}"))
}
