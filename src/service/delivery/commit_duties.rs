//! What every commit of a use case does: it ends the tokens that depended on a lost role, and wakes the outboxes.

use std::sync::Arc;

use futures::future::BoxFuture;
use hellojohn_cluster::ControlPlane;
use hellojohn_control::Slug;
use hellojohn_store::{CommitDuties, QueuedMessages, StoreError, UnitOfWork};
use uuid::Uuid;

use super::outbox::OutboxSignal;
use super::{mail, sms};
use crate::access::end_lost_access;

/// The duties of a commit, with the signals of the outboxes that it wakes.
#[derive(Debug)]
pub(crate) struct UseCaseDuties {
    plane: ControlPlane,
    pub(super) logouts: Arc<OutboxSignal>,
    pub(super) mails: Arc<OutboxSignal>,
    pub(super) text_messages: Arc<OutboxSignal>,
}

impl UseCaseDuties {
    pub(crate) fn new(plane: ControlPlane) -> Self {
        Self { plane, logouts: Arc::default(), mails: Arc::default(), text_messages: Arc::default() }
    }
}

impl CommitDuties for UseCaseDuties {
    fn end_lost_access<'a>(
        &'a self,
        work: &'a mut UnitOfWork,
        users: &'a [Uuid],
    ) -> BoxFuture<'a, Result<(), StoreError>> {
        Box::pin(async move {
            let entry = work.tenant().and_then(|slug| self.plane.view().tenant(slug).cloned());
            let Some(entry) = entry else { return Ok(()) };
            end_lost_access(work, &entry, users, self.plane.now()).await
        })
    }

    fn wake_outboxes(&self, tenant: &Slug, queued: &QueuedMessages) {
        let Some(entry) = self.plane.view().tenant(tenant).cloned() else { return };
        if queued.has_logout_notices {
            self.logouts.ring(&entry.tenant);
        }
        for kind in &queued.mails {
            mail::count(*kind, "queued");
            self.mails.ring(&entry.tenant);
        }
        for _ in 0..queued.text_messages {
            sms::count("queued");
            self.text_messages.ring(&entry.tenant);
        }
    }
}
