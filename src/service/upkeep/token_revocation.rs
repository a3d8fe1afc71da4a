//! Revokes refresh tokens of clients and tenants that were deleted or disabled.
//!
//! The tokens are invalid at once, because every node checks client and tenant in its view. Their rows are revoked as
//! well, so that a node that lags behind refuses them too. If the database is down during the deletion,
//! [`UpkeepService::revoke_orphans`] revokes them later. Everything here can be repeated.

use std::time::Duration;

use hellojohn_control::documents::{Tenant, TenantStatus};
use hellojohn_control::{Slug, Timestamp, View};
use hellojohn_store::Database;
use hellojohn_store::pg::sessions::live_clients::{LiveClient, LiveSessions};
use hellojohn_store::pg::sessions::refresh_tokens::RevokedSessions;
use hellojohn_tasks::TaskContext;
use uuid::Uuid;

use super::UpkeepService;
use crate::Result;
use crate::events::{close_unused_streams, has_events};

/// Whether the refresh tokens of a deleted document are revoked in the user database.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TokenCleanup {
    /// They are, or no database is configured.
    Done,
    /// The database did not answer; a job repeats it. The tokens are invalid anyway.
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

/// How long an answer waits for the database before it is `pending`.
const PATIENCE: Duration = Duration::from_secs(5);
/// Pairs of tenant and client in one query.
const PORTION: i64 = 1000;

/// Waits for a revocation, for a limited time. The job repeats it if it fails.
pub(crate) async fn wait_for_revocation(revocation: impl Future<Output = Result<()>>) -> TokenCleanup {
    match tokio::time::timeout(PATIENCE, revocation).await {
        Ok(Ok(())) => TokenCleanup::Done,
        Ok(Err(error)) => {
            tracing::warn!(?error, "cannot revoke the refresh tokens of a tenant or client yet");
            TokenCleanup::Pending
        }
        Err(_) => {
            tracing::warn!("revoking the refresh tokens of a tenant or client timed out");
            TokenCleanup::Pending
        }
    }
}

impl UpkeepService {
    /// Revokes these `families` of the client with this document id. Does nothing without a database.
    ///
    /// # Errors
    /// `storage_unavailable` or `tenant_db_error` if the database cannot be used.
    pub(crate) async fn revoke_client_tokens(
        &self,
        tenant: &Tenant,
        client: Uuid,
        families: fn(Uuid) -> RevokedSessions,
        now: Timestamp,
    ) -> Result<()> {
        if self.stores.has_no_database(tenant) {
            return Ok(());
        }
        self.revoke_client(&self.stores.database(tenant)?, &tenant.slug, client, families, now).await
    }

    /// Revokes every live family of the tenant. If the tenant is `deleted`, its database records that. Does nothing without a
    /// database.
    pub(crate) async fn revoke_tenant_tokens(
        &self,
        tenant: &Tenant,
        deleted: bool,
        now: Timestamp,
    ) -> Result<()> {
        if self.stores.has_no_database(tenant) {
            return Ok(());
        }
        let database = self.stores.database(tenant)?;
        // The pool of a deleted tenant is closed; this handle keeps it for the last statement.
        self.stores.pools().forget(&tenant.slug);
        // Noted even if nobody used the tenant yet, so that a later tenant of this name knows whose rows these are.
        let life = self.stores.generation(tenant);
        if deleted {
            let mut work = database.begin(&tenant.slug).await?;
            work.tenant_generation().end(&life).await?;
            work.commit().await?;
        } else {
            database.note_generation(&tenant.slug, &life).await?;
        }
        let families = self.revoke_all(&database, &tenant.slug, RevokedSessions::OfTenant, now).await?;
        tracing::info!(target: "audit", action = "tenant.tokens.revoke", tenant = %tenant.slug, families, "tokens revoked");
        Ok(())
    }

    async fn revoke_client(
        &self,
        database: &Database,
        slug: &Slug,
        client: Uuid,
        families: fn(Uuid) -> RevokedSessions,
        now: Timestamp,
    ) -> Result<()> {
        let families = self.revoke_all(database, slug, families(client), now).await?;
        tracing::info!(target: "audit", action = "client.tokens.revoke", tenant = %slug, %client, families, "tokens revoked");
        Ok(())
    }

    /// Revokes in batches and returns the number of sessions. Each batch is a transaction, so that a logout waits for one
    /// batch at most, and no deadlock can occur.
    pub(crate) async fn revoke_all(
        &self,
        database: &Database,
        slug: &Slug,
        all: RevokedSessions,
        now: Timestamp,
    ) -> Result<u64> {
        let mut total = 0;
        loop {
            let mut work = database.begin(slug).await?.with_duties(self.stores.duties.clone());
            if has_events(&self.stores.view(), slug) {
                work.switch_events_on(TaskContext::correlation_id().as_deref()).await?;
            }
            let some = work.refresh_tokens().revoke_some(all, now).await?;
            work.commit().await?;
            if some == 0 {
                return Ok(total);
            }
            total += some;
        }
    }

    /// Revokes the tokens of clients and tenants that are deleted or disabled, in the global database and in those of
    /// tenants. The leader's job. Idempotent.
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
        close_unused_streams(&self.stores, database, only).await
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
            let now = self.plane.now();
            for gone in live.iter().filter(|pair| is_orphan(&view, pair, only)) {
                // hellojohn writes only valid slugs.
                let Ok(slug) = Slug::parse(&gone.tenant) else { continue };
                self.revoke_client(database, &slug, gone.client, RevokedSessions::OfClient, now).await?;
            }
            after = Some(last);
        }
    }
}

/// Whether the client or its tenant is deleted or disabled in this view. Sessions without a client depend only on the
/// tenant.
fn is_orphan(view: &View, pair: &LiveClient, only: Option<&Slug>) -> bool {
    if only.is_some_and(|slug| slug.as_str() != pair.tenant) {
        return false;
    }
    let Ok(slug) = Slug::parse(&pair.tenant) else { return false };
    view.tenant(&slug).is_none_or(|entry| {
        entry.tenant.status == TenantStatus::Suspended
            || !(pair.client.is_nil()
                || entry.clients.values().any(|client| client.id == pair.client && client.enabled))
    })
}
