//! Removes expired roles, disables expired accounts, and ends the impersonations that are over.
//!
//! The access decision ignores what has expired, so no right waits for the removal. The removal adds the events, the audit rows
//! and the logout notices.

use std::time::Duration;

use hellojohn_control::documents::Tenant;
use hellojohn_control::{Slug, Timestamp};
use hellojohn_domain::accounts::user::UserStatus;
use hellojohn_store::Database;

use super::UserService;
use crate::Result;
use crate::accounts::expiry::all_nodes_know_expiry;
use crate::accounts::status::disable_locked;
use crate::audit::{AdminAction, AdminEvent, Administrator};
use crate::health::clock_watch::DeletionClock;
use crate::user_store::visits::run_on_each;

/// A tenant's own database that was used within this time is visited as often as the global one.
const RECENT_USE: Duration = Duration::from_secs(60);
/// Most transactions for a tenant in one run, so that it does not delay the others.
const BATCHES: usize = 10;

impl UserService {
    /// Removes expired roles and disables expired accounts, in the global database and in those that this node has just used.
    ///
    /// # Errors
    /// The first error, after every database was tried.
    pub async fn remove_expired_access(&self, clock: &dyn DeletionClock) -> Result<()> {
        let pools = self.0.stores.pools();
        let mut databases = pools.used_tenants(RECENT_USE);
        databases.extend(pools.global().cloned());
        run_on_each(databases, |database| async move { self.remove_expired_in(&database, clock).await }).await
    }

    /// As [`Self::remove_expired_access`], in the own databases of all tenants. The leader's job.
    pub async fn remove_expired_access_everywhere(&self, clock: &dyn DeletionClock) -> Result<()> {
        let mut entries: Vec<_> = self.0.plane.view().tenants().values().cloned().collect();
        entries.retain(|entry| entry.tenant.settings.user_store.is_some());
        run_on_each(entries, |entry| async move {
            self.remove_expired_in(&self.0.stores.database(&entry.tenant)?, clock).await
        })
        .await
    }

    async fn remove_expired_in(&self, database: &Database, clock: &dyn DeletionClock) -> Result<()> {
        if !all_nodes_know_expiry(&self.0.plane.view()) {
            return Ok(());
        }
        let mut first = Box::pin(self.0.login.sessions().end_closed_impersonations(database)).await;
        let names = database.tenants_with_expired_access(self.0.clock.now()).await?;
        if names.is_empty() {
            return first;
        }
        let Some(now) = clock.deletion_time(database).await? else { return first };
        for name in names {
            let entry = Slug::parse(&name).ok().and_then(|slug| self.0.plane.view().tenant(&slug).cloned());
            let Some(entry) = entry.filter(|entry| self.0.stores.is_home(database, &entry.tenant)) else {
                continue;
            };
            first = first.and(Box::pin(self.remove_expired_of(&entry.tenant, now)).await);
        }
        first
    }

    async fn remove_expired_of(&self, tenant: &Tenant, now: Timestamp) -> Result<()> {
        let by = Administrator::of_source(&tenant.slug, "job", "expiry", None);
        for _ in 0..BATCHES {
            let mut work = self.0.stores.begin(tenant).await?;
            let users = work.users().lock_some_expired(now).await?;
            if users.is_empty() {
                break;
            }
            let mut done = Vec::new();
            for id in work.roles().remove_expired(&users, now).await? {
                done.push((AdminAction::ChangeRoles, id.to_string()));
            }
            for user in &users {
                if user.is_expired_at(now) && user.status != UserStatus::Disabled {
                    // As an administrator's block, which no SCIM source lifts.
                    work.users().note_admin_block(user.id, true, now).await?;
                    disable_locked(&mut work, user.id, self.0.clock.now()).await?;
                    done.push((AdminAction::DisableUser, user.id.to_string()));
                }
            }
            let events: Vec<_> = done
                .iter()
                .map(|(action, id)| AdminEvent::of_tenant(&by, *action, &tenant.slug).to(id))
                .collect();
            self.0.stores.commit_with_audit(work, &events).await?;
        }
        Ok(())
    }
}
