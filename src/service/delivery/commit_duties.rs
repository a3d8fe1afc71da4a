//! What every commit of a use case does: it ends the tokens that depended on a lost role, and wakes the outboxes.

use std::sync::Arc;

use futures::future::BoxFuture;
use hellojohn_cluster::{ControlPlane, Sealing};
use hellojohn_control::Slug;
use hellojohn_store::{CommitDuties, Pools, QueuedMessages, StoreError, UnitOfWork};
use uuid::Uuid;

use super::{mail, sms};
use crate::access::end_lost_access;
use crate::user_store::{OutboxSignals, UserStores};

impl UserStores {
    /// `sealing` opens the DSNs of tenants.
    pub fn new(plane: ControlPlane, pools: Arc<Pools>, sealing: Sealing) -> Self {
        let signals = Arc::new(OutboxSignals::default());
        let duties = Arc::new(UseCaseDuties { plane: plane.clone(), signals: Arc::clone(&signals) });
        Self::with_commit_duties(plane, pools, sealing, duties, signals)
    }
}

/// The duties of a commit, with the signals of the outboxes that it wakes.
#[derive(Debug)]
struct UseCaseDuties {
    plane: ControlPlane,
    signals: Arc<OutboxSignals>,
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
            self.signals.logouts.ring(&entry.tenant);
        }
        for kind in &queued.mails {
            mail::count(*kind, "queued");
            self.signals.mails.ring(&entry.tenant);
        }
        for _ in 0..queued.text_messages {
            sms::count("queued");
            self.signals.text_messages.ring(&entry.tenant);
        }
    }
}
