//! Finishes the revocation that follows a change of `access` or of a group. The write itself waits only a few seconds for it.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use hellojohn_control::{Slug, TenantEntry};
use uuid::Uuid;

use super::UpkeepService;
use crate::Result;
use crate::user_store::visits::run_on_each;

/// The revision of a tenant, and those of its clients that limit their users.
type AccessRevisions = (u64, Vec<(Uuid, u64)>);

/// What this node has finished. A new leader goes through each tenant once more.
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
            self.end_closed_sessions(&slug).await?;
            self.cleaned.lock().insert(slug, revisions);
            Ok(())
        })
        .await
    }
}
