//! Starts the checks of clients that a change of `access` or of a group has missed, as when the database was down.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use hellojohn_control::{Slug, TenantEntry};
use uuid::Uuid;

use super::UpkeepService;
use super::bulk_changes::tasks_of;
use super::deciding_fields::{DecidingFields, check_of_client};
use crate::Result;
use crate::user_store::visits::run_on_each;

/// The revision of a tenant, and those of its clients that limit their users.
type AccessRevisions = (u64, Vec<(Uuid, u64)>);

/// What this node has compared with the stored checks.
#[derive(Debug, Clone, Default)]
pub(super) struct CleanedTenants(Arc<Mutex<BTreeMap<Slug, AccessRevisions>>>);

impl CleanedTenants {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<Slug, AccessRevisions>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// `None` if all clients of the tenant are open.
fn access_revisions(entry: &TenantEntry) -> Option<AccessRevisions> {
    let restricted = entry.clients.values().filter(|client| client.limits_users());
    let clients: Vec<_> = restricted.map(|client| (client.id, client.revision)).collect();
    (!clients.is_empty()).then_some((entry.tenant.revision, clients))
}

impl UpkeepService {
    /// Revokes the tokens that their client does not allow, in the tenants that have changed. The leader's job.
    ///
    /// # Errors
    /// The first error, after every tenant was tried. The next run repeats that tenant.
    pub async fn revoke_lost_access(&self) -> Result<()> {
        let view = self.plane.view();
        self.cleaned.lock().retain(|slug, _| view.tenant(slug).is_some());
        let changed: Vec<_> = view
            .tenants()
            .iter()
            .filter_map(|(slug, entry)| access_revisions(entry).map(|revisions| (slug.clone(), revisions)))
            .filter(|(slug, revisions)| self.cleaned.lock().get(slug) != Some(revisions))
            .collect();
        run_on_each(changed, |(slug, revisions)| async move {
            Box::pin(self.check_changed_clients(&slug)).await?;
            self.cleaned.lock().insert(slug, revisions);
            Ok(())
        })
        .await
    }

    /// Reads no session of a client whose latest check had the present rules.
    async fn check_changed_clients(&self, slug: &Slug) -> Result<()> {
        let tenant = Arc::clone(&self.stores.tenant(slug)?.tenant);
        if self.stores.has_no_database(&tenant) {
            return Ok(());
        }
        let checked = self.stores.read(&tenant).await?.bulk_changes().rules_of_clients().await?;
        let entry = self.stores.tenant(slug)?;
        let (fields, mut orders) = (DecidingFields::of(&entry), Vec::new());
        for client in entry.clients.values() {
            if client.enabled && client.limits_users() {
                orders.push(fields.order(check_of_client(client)));
            }
        }
        orders.retain(|order| checked.get(&order.task.subject()) != Some(&order.rules));
        if orders.is_empty() {
            return Ok(());
        }
        let place = self.bulk.place_of(&tenant)?;
        self.bulk.start_changes(&place, &orders).await?;
        self.bulk.work_off(&place, &tasks_of(&orders), Some(Duration::ZERO)).await.map(drop)
    }
}
