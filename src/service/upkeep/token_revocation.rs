//! Revokes refresh tokens of clients and tenants that were deleted or disabled.
//!
//! The tokens are invalid at once, because every node checks client and tenant in its view. Their rows are revoked as
//! well, so that a node that lags behind refuses them too. If the database is down during the deletion,
//! [`UpkeepService::revoke_orphans`] revokes them later. Everything here can be repeated.

use hellojohn_control::documents::TenantStatus;
use hellojohn_control::{Slug, View};
use hellojohn_store::Database;
use hellojohn_store::pg::sessions::live_clients::{LiveClient, LiveSessions};
use hellojohn_store::pg::upkeep::bulk_changes::StoredBulkChange;
use hellojohn_store::pg::upkeep::bulk_tasks::BulkTask;
use uuid::Uuid;

use super::UpkeepService;
use super::bulk_changes::BulkPlace;
use crate::Result;
use crate::events::close_unused_streams;

/// Whether the refresh tokens of a deleted document are revoked in the user database.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TokenCleanup {
    /// They are, or no database is configured.
    Done,
    /// The database did not answer, or the tokens are many. The tokens are invalid anyway. A job finishes it, except in
    /// the own database of a deleted tenant.
    Pending,
}

/// A document was deleted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DeletedDocument {
    /// Log index of the write.
    pub index: u64,
    /// Whether its tokens are revoked in the database.
    pub cleanup: TokenCleanup,
}

/// Pairs of tenant and client in one query.
const PORTION: i64 = 1000;

/// The outcome of a request that has worked on its bulk changes.
pub(super) fn cleanup_after(is_finished: Result<bool>) -> TokenCleanup {
    let is_finished = is_finished.unwrap_or_else(|error| {
        tracing::warn!(?error, "cannot revoke the refresh tokens of a tenant or client yet");
        false
    });
    if is_finished { TokenCleanup::Done } else { TokenCleanup::Pending }
}

/// For a bulk change that is finished.
pub(super) fn log_revocation(change: &StoredBulkChange) {
    let (tenant, families) = (&change.tenant, change.done);
    match &change.task {
        BulkTask::CloseTenant => {
            tracing::info!(target: "audit", action = "tenant.tokens.revoke", %tenant, families, "tokens revoked");
        }
        BulkTask::CloseClient { id, .. }
        | BulkTask::EndUserRights { id, .. }
        | BulkTask::EndPasswordGrants { id, .. } => {
            tracing::info!(target: "audit", action = "client.tokens.revoke", %tenant, client = %id, families, "tokens revoked");
        }
        _ => {}
    }
}

impl UpkeepService {
    /// Revokes the tokens of clients and tenants that are deleted or disabled, in the global database and in those of
    /// tenants. In the latter it also continues all bulk changes. The leader's job. Idempotent.
    ///
    /// # Errors
    /// The first error, after every database was tried. The next run continues.
    pub async fn revoke_orphans(&self) -> Result<()> {
        self.run_on_all_databases(|database, only| async move {
            self.revoke_orphans_in(&database, only.as_ref()).await
        })
        .await
    }

    /// `only` is the tenant whose own database it is; rows of other tenants there are ignored.
    async fn revoke_orphans_in(&self, database: &Database, only: Option<&Slug>) -> Result<()> {
        for what in [LiveSessions::Families, LiveSessions::Browsers] {
            self.revoke_orphans_of(database, what, only).await?;
        }
        self.drop_orphaned_roles(database, only).await?;
        close_unused_streams(&self.stores, database, only).await?;
        if only.is_some() {
            Box::pin(self.continue_changes_in(database, only)).await?;
        }
        Ok(())
    }

    async fn revoke_orphans_of(
        &self,
        database: &Database,
        what: LiveSessions,
        only: Option<&Slug>,
    ) -> Result<()> {
        let mut after = None;
        loop {
            let live = database.live_clients(what, after.as_ref(), PORTION).await?;
            let Some(last) = live.last().cloned() else { return Ok(()) };
            let view = self.leading_view().await?;
            for pair in &live {
                let Some((slug, task)) = task_for_orphans(&view, pair, only) else { continue };
                Box::pin(self.bulk.catch_up(&BulkPlace { database: database.clone(), slug }, task)).await?;
            }
            after = Some(last);
        }
    }
}

/// `None` if the sessions may live.
fn task_for_orphans(view: &View, pair: &LiveClient, only: Option<&Slug>) -> Option<(Slug, BulkTask)> {
    // hellojohn writes only valid slugs.
    let slug = Slug::parse(&pair.tenant).ok()?;
    if only.is_some_and(|own| *own != slug) || !is_closed(view, &slug, pair.client) {
        return None;
    }
    if is_closed(view, &slug, Uuid::nil()) {
        return Some((slug, BulkTask::CloseTenant));
    }
    let known = view.tenant(&slug)?.clients.values().find(|client| client.id == pair.client);
    let name = known.map_or_else(|| pair.client.to_string(), |client| client.client_id.to_string());
    Some((slug, BulkTask::CloseClient { id: pair.client, name }))
}

/// Whether the client or its tenant is deleted or disabled in this view. The nil UUID stands for the tenant alone.
pub(super) fn is_closed(view: &View, slug: &Slug, client: Uuid) -> bool {
    view.tenant(slug).is_none_or(|entry| {
        entry.tenant.status == TenantStatus::Suspended
            || !(client.is_nil() || entry.clients.values().any(|own| own.id == client && own.enabled))
    })
}
