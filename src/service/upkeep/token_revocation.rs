//! Revokes refresh tokens of clients and tenants that were deleted or disabled.
//!
//! The tokens are invalid at once, because every node checks client and tenant in its view. Their rows are revoked as
//! well, so that a node that lags behind refuses them too. If the database is down during the deletion,
//! [`ControlPlaneService::revoke_orphans`] revokes them later. Everything here can be repeated.

use std::time::Duration;

use hellojohn_control::documents::{Tenant, TenantStatus};
use hellojohn_control::{Slug, Timestamp, View};
use hellojohn_store::Database;
use hellojohn_store::pg::sessions::live_clients::{LiveClient, LiveSessions};
use hellojohn_store::pg::sessions::refresh_tokens::RevokedSessions;
use hellojohn_tasks::TaskContext;
use uuid::Uuid;

use super::sweep::own_databases;
use crate::control_plane::ControlPlaneService;
use crate::events::{close_unused_streams, has_events};
use crate::user_store::UserStores;
use crate::user_store::visits::run_on_each;
use crate::{Error, Result};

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
/// How long the clean-up waits until this node's view is as new as the rows it has read.
pub(super) const CATCH_UP: Duration = Duration::from_secs(2);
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

/// Revokes these `families` of the client with this document id. Does nothing without a database.
///
/// # Errors
/// `storage_unavailable` or `tenant_db_error` if the database cannot be used.
pub(crate) async fn revoke_client_tokens(
    stores: &UserStores,
    tenant: &Tenant,
    client: Uuid,
    families: fn(Uuid) -> RevokedSessions,
    now: Timestamp,
) -> Result<()> {
    if stores.has_no_database(tenant) {
        return Ok(());
    }
    revoke_client(stores, &stores.database(tenant)?, &tenant.slug, client, families, now).await
}

/// Revokes every live family of the tenant. If the tenant is `deleted`, its database records that. Does nothing without a
/// database.
pub(crate) async fn revoke_tenant_tokens(
    stores: &UserStores,
    tenant: &Tenant,
    deleted: bool,
    now: Timestamp,
) -> Result<()> {
    if stores.has_no_database(tenant) {
        return Ok(());
    }
    let database = stores.database(tenant)?;
    // The pool of a deleted tenant is closed; this handle keeps it for the last statement.
    stores.pools().forget(&tenant.slug);
    // Noted even if nobody used the tenant yet, so that a later tenant of this name knows whose rows these are.
    let life = stores.generation(tenant);
    if deleted {
        let mut work = database.begin(&tenant.slug).await?;
        work.tenant_generation().end(&life).await?;
        work.commit().await?;
    } else {
        database.note_generation(&tenant.slug, &life).await?;
    }
    let families = revoke_all(stores, &database, &tenant.slug, RevokedSessions::OfTenant, now).await?;
    tracing::info!(target: "audit", action = "tenant.tokens.revoke", tenant = %tenant.slug, families, "tokens revoked");
    Ok(())
}

async fn revoke_client(
    stores: &UserStores,
    database: &Database,
    slug: &Slug,
    client: Uuid,
    families: fn(Uuid) -> RevokedSessions,
    now: Timestamp,
) -> Result<()> {
    let families = revoke_all(stores, database, slug, families(client), now).await?;
    tracing::info!(target: "audit", action = "client.tokens.revoke", tenant = %slug, %client, families, "tokens revoked");
    Ok(())
}

/// Revokes in batches and returns the number of sessions. Each batch is a transaction, so that a logout waits for one
/// batch at most, and no deadlock can occur.
pub(crate) async fn revoke_all(
    stores: &UserStores,
    database: &Database,
    slug: &Slug,
    all: RevokedSessions,
    now: Timestamp,
) -> Result<u64> {
    let mut total = 0;
    loop {
        let mut work = database.begin(slug).await?.with_duties(stores.duties.clone());
        if has_events(&stores.view(), slug) {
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

impl ControlPlaneService {
    /// Revokes the tokens of clients and tenants that are deleted or disabled, in the global database and in those of
    /// tenants. The leader's job. Idempotent.
    ///
    /// # Errors
    /// The first error, after every database was tried. The next run continues.
    pub async fn revoke_orphans(&self, stores: &UserStores) -> Result<()> {
        let global = async {
            match stores.pools().global() {
                Some(global) => self.revoke_orphans_in(stores, global, None).await,
                None => Ok(()),
            }
        };
        let own = run_on_each(own_databases(self), |entry| async move {
            self.revoke_orphans_in(stores, &stores.database(&entry.tenant)?, Some(&entry.tenant.slug)).await
        });
        let (global, own) = futures::join!(global, own);
        global.and(own)
    }

    /// `only` is the tenant whose own database it is; rows of other tenants there are ignored.
    async fn revoke_orphans_in(
        &self,
        stores: &UserStores,
        database: &Database,
        only: Option<&Slug>,
    ) -> Result<()> {
        for what in [LiveSessions::Families, LiveSessions::Browsers] {
            self.revoke_orphans_of(stores, database, what, only).await?;
        }
        self.drop_orphaned_roles(stores, database, only).await?;
        close_unused_streams(stores, database, only).await
    }

    async fn revoke_orphans_of(
        &self,
        stores: &UserStores,
        database: &Database,
        what: LiveSessions,
        only: Option<&Slug>,
    ) -> Result<()> {
        let mut after = None;
        loop {
            let live = database.live_clients(what, after.as_ref(), PORTION).await?;
            let Some(last) = live.last().cloned() else { return Ok(()) };
            let view = self.plane.leading_view(CATCH_UP).await;
            let view = view.ok_or_else(|| Error::no_leader(self.defaults.retry_after))?;
            let now = self.plane.now();
            for gone in live.iter().filter(|pair| is_orphan(&view, pair, only)) {
                // hellojohn writes only valid slugs.
                let Ok(slug) = Slug::parse(&gone.tenant) else { continue };
                revoke_client(stores, database, &slug, gone.client, RevokedSessions::OfClient, now).await?;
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
