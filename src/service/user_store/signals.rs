//! How a commit wakes the jobs that send what it has queued.

use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, Mutex, MutexGuard};

use hellojohn_control::Slug;
use hellojohn_control::documents::Tenant;
use hellojohn_domain::runtime::mutex::lock;
use tokio::sync::Notify;
use tokio::time::Instant;

use crate::Result;

/// The signals of the outboxes that every commit wakes.
#[derive(Debug, Default)]
pub(crate) struct OutboxSignals {
    pub(crate) logouts: Arc<OutboxSignal>,
    pub(crate) mails: Arc<OutboxSignal>,
    pub(crate) text_messages: Arc<OutboxSignal>,
}

/// What the writers of events and audit rows share with the jobs of webhooks.
#[derive(Debug, Default)]
pub(crate) struct WebhookSignals {
    /// Only these can have a collector for all tenants.
    pub(crate) admin_tenants: Vec<Slug>,
    pub(crate) outbox: Arc<OutboxSignal>,
    /// Until when this node looks for copies of audit rows in a tenant's own database.
    pub(crate) audited: Mutex<HashMap<Slug, Instant>>,
}

/// Tells senders of new messages, and others of sent ones.
#[derive(Debug, Default)]
pub struct OutboxSignal {
    wake: Arc<Notify>,
    /// A batch was sent.
    pub(crate) sent: Notify,
    /// Tenants whose own database may have messages.
    own_databases: Mutex<BTreeSet<Slug>>,
}

impl OutboxSignal {
    /// Wakes the job that sends.
    pub fn wake(&self) -> Arc<Notify> {
        Arc::clone(&self.wake)
    }

    /// To be called after a commit that has written messages to the tenant's users.
    pub(crate) fn ring(&self, tenant: &Tenant) {
        if tenant.settings.user_store.is_some() {
            self.own_databases().insert(tenant.slug.clone());
        }
        self.wake.notify_one();
    }

    pub(crate) fn own_databases(&self) -> MutexGuard<'_, BTreeSet<Slug>> {
        lock(&self.own_databases)
    }

    pub(crate) async fn unlist_if(
        &self,
        owner: &Slug,
        is_empty: impl Future<Output = Result<bool>>,
    ) -> Result<()> {
        // Removed first: a commit after the count adds the database again.
        self.own_databases().remove(owner);
        let mut unlisted = UnlistedDatabase { signal: self, owner: Some(owner) };
        if is_empty.await? {
            unlisted.owner.take();
        }
        Ok(())
    }
}

/// Lists the database again when it is dropped, because the time limit of a visit can interrupt the count.
struct UnlistedDatabase<'a> {
    signal: &'a OutboxSignal,
    owner: Option<&'a Slug>,
}

impl Drop for UnlistedDatabase<'_> {
    fn drop(&mut self) {
        self.signal.own_databases().extend(self.owner.cloned());
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use super::*;
    use crate::user_store::visits::visit_database;

    #[tokio::test(start_paused = true)]
    async fn a_database_stays_listed_after_a_visit_that_timed_out() {
        let (signal, owner) = (OutboxSignal::default(), Slug::parse("acme").unwrap());
        signal.own_databases().insert(owner.clone());
        visit_database(None, signal.unlist_if(&owner, pending())).await.unwrap_err();
        assert!(signal.own_databases().contains(&owner));
        for is_empty in [false, true] {
            signal.unlist_if(&owner, ready(Ok(is_empty))).await.unwrap();
            assert_eq!(signal.own_databases().is_empty(), is_empty);
        }
    }
}
