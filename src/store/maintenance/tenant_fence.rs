//! The state of a moving tenant inside a database: it notes the tenant's writes, stops them, and deletes what is left.
//!
//! Every statement names its attempt, so that a former leader cannot disturb a later one.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use hellojohn_control::Slug;
use tokio::time::sleep;

use super::tables::owned_by;
use super::tenant_copy::copy_name;
use super::{MaintenanceConnection, NAME, tenant_tables};
use crate::connection_pool::jittered;
use crate::error::ErrorContext;
use crate::pg::databases::commit_probes::PROBE_EVERY;
use crate::{Outage, StoreError};

/// Tries to get the lock of one table.
const LOCK_TRIES: u32 = 50;
/// Rows that one transaction deletes.
const PORTION: u64 = 500;

/// The tables that have the trigger of a move.
pub(super) const TRACKED: &str =
    "SELECT ARRAY(SELECT tgrelid::regclass::text FROM pg_trigger WHERE tgfoid = to_regproc('track_move'))";

const LONG_READERS: &str = "pg_locks JOIN pg_stat_activity USING (pid) JOIN pg_trigger ON tgrelid = relation \
    WHERE tgname = 'track_move' AND datname = current_database() AND backend_type = 'client backend' \
    AND xact_start < now() - interval '5 s'";

#[derive(Debug)]
pub struct TenantFence<'a> {
    connection: MaintenanceConnection,
    tenant: &'a Slug,
    attempt: i64,
}

impl<'a> TenantFence<'a> {
    pub fn new(connection: MaintenanceConnection, tenant: &'a Slug, attempt: i64) -> Self {
        Self { connection, tenant, attempt }
    }

    /// Takes the tenant over from earlier attempts, and opens it if one has left it closed.
    pub async fn claim(&mut self) -> Result<(), StoreError> {
        self.end_earlier_copies().await?;
        let Self { tenant, attempt, .. } = *self;
        self.change_own(&format!(
            "INSERT INTO tenant_moves AS known VALUES ('{tenant}', 'copying', {attempt}) ON CONFLICT (tenant) \
             DO UPDATE SET state = 'copying', attempt = {attempt} WHERE known.attempt < {attempt} AND known.state <> 'moved'"
        ))
        .await
    }

    /// For a restore into a database that the tenant had left.
    pub async fn forget_departure(&mut self) -> Result<(), StoreError> {
        let statement =
            format!("DELETE FROM tenant_moves WHERE tenant = '{}' AND state = 'moved'", self.tenant);
        self.connection.execute(&statement).await.map(drop)
    }

    /// From its return on, every write of the tenant is noted. The lock waits for the writers that came earlier.
    pub async fn track_writes(&mut self) -> Result<(), StoreError> {
        let tracked: Vec<String> = self.connection.value(TRACKED).await?;
        for name in tenant_tables() {
            let statement = if tracked.iter().any(|table| table == name) {
                format!("LOCK TABLE {name} IN SHARE MODE")
            } else {
                format!(
                    "CREATE TRIGGER track_move AFTER INSERT OR UPDATE OR DELETE ON {name} \
                     FOR EACH ROW EXECUTE FUNCTION track_move('{}')",
                    self.connection.layout(name).await?.key.join("', '")
                )
            };
            self.with_short_lock(&statement).await?;
        }
        Ok(())
    }

    /// Makes the tenant's requests wait, and then refuses its writes. Nodes notice the first step with their next probe.
    /// So hardly a write meets the second, which would also fail the statements that it shares with other tenants.
    pub async fn close(&mut self) -> Result<(), StoreError> {
        let own = format!("tenant = '{}' AND attempt = {}", self.tenant, self.attempt);
        self.change_own(&format!("UPDATE tenant_moves SET state = 'closed' WHERE {own}")).await?;
        sleep(PROBE_EVERY * 2).await;
        self.change_own(&format!(
            "DO $$BEGIN PERFORM pg_advisory_xact_lock(hashtext('track_move'), hashtext('{}')); END$$; \
             UPDATE tenant_moves SET state = 'fenced' WHERE {own}",
            self.tenant
        ))
        .await
    }

    /// Lets the tenant use this database as if there had been no move.
    pub async fn open(&mut self) -> Result<(), StoreError> {
        let statement = format!("DELETE FROM tenant_moves WHERE {} AND state <> 'moved'", self.up_to_own());
        self.connection.execute(&statement).await.map(drop)
    }

    /// In the source: the tenant has another database from this revision on. Ends the waits, and deletes its rows.
    pub async fn leave(&mut self, revision: u64, deleted: &AtomicU64) -> Result<(), StoreError> {
        self.delete_rows("fenced", revision, deleted).await
    }

    /// In the target: deletes a copy that never became the tenant's database.
    pub async fn discard_copy(&mut self) -> Result<(), StoreError> {
        self.end_earlier_copies().await?;
        self.delete_rows("arrived", 0, &AtomicU64::new(0)).await
    }

    /// Removes the triggers, unless another tenant needs them.
    pub async fn stop_tracking(&mut self) -> Result<(), StoreError> {
        self.end_earlier_copies().await?;
        // Each wait behind such a reader would only hold up the requests of all tenants.
        if self.connection.exists(LONG_READERS).await? {
            return Err(StoreError::unavailable(
                Outage::Locked,
                NAME,
                "a long transaction, such as a dump, reads the tables",
            ));
        }
        let tracked: Vec<String> = self.connection.value(TRACKED).await?;
        for name in tenant_tables() {
            if tracked.iter().any(|table| table == name) {
                self.with_short_lock(&format!(
                    "LOCK TABLE {name}; DO $$BEGIN \
                     IF NOT EXISTS (SELECT FROM tenant_moves WHERE state NOT IN ('moved', 'arrived')) THEN \
                     DROP TRIGGER IF EXISTS track_move ON {name}; END IF; END$$"
                ))
                .await?;
            }
        }
        let unused = "DELETE FROM move_changes WHERE tenant NOT IN (SELECT tenant FROM tenant_moves WHERE state <> 'moved')";
        self.connection.begin().await?;
        self.connection.execute(unused).await?;
        self.connection.commit().await
    }

    /// Does nothing unless the tenant is in `state`, or an earlier call has begun. Outboxes go first, because the jobs that
    /// read them serve all tenants.
    async fn delete_rows(
        &mut self,
        state: &str,
        revision: u64,
        deleted: &AtomicU64,
    ) -> Result<(), StoreError> {
        let (tenant, own) = (self.tenant, self.up_to_own());
        let mark = format!(
            "UPDATE tenant_moves SET state = 'moved', revision = greatest(revision, {revision}) \
             WHERE {own} AND state IN ('{state}', 'moved')"
        );
        if self.connection.execute(&mark).await? == 0 {
            return Ok(());
        }
        for name in tenant_tables().rev() {
            // Tokens go with their family. A target may have had audit events before the copy.
            if name == "refresh_tokens" || name == "audit_events" && state == "arrived" {
                continue;
            }
            let statement = format!(
                "SET LOCAL hellojohn.moving = '{tenant}'; \
                 DELETE FROM {name} WHERE ctid = ANY (ARRAY(SELECT ctid FROM {name} WHERE {} LIMIT {PORTION})) \
                 AND EXISTS (SELECT FROM tenant_moves WHERE {own} AND state = 'moved')",
                owned_by(name, tenant)
            );
            loop {
                self.connection.begin().await?;
                let rows = self.connection.execute(&statement).await?;
                self.connection.commit().await?;
                deleted.fetch_add(rows, Ordering::Relaxed);
                if rows == 0 {
                    break;
                }
            }
        }
        Ok(())
    }

    /// The server does not notice for hours that the host of a former leader is gone, and keeps its locks.
    async fn end_earlier_copies(&mut self) -> Result<(), StoreError> {
        let statement = format!(
            "SELECT pg_terminate_backend(pid) FROM pg_stat_activity \
             WHERE application_name = '{}' AND datname = current_database() AND usename = current_user",
            copy_name(self.tenant)
        );
        self.connection.execute(&statement).await.map(drop)
    }

    fn up_to_own(&self) -> String {
        format!("tenant = '{}' AND attempt <= {}", self.tenant, self.attempt)
    }

    async fn change_own(&mut self, statement: &str) -> Result<(), StoreError> {
        match self.connection.execute(statement).await? {
            0 => Err(StoreError::Conflict(ErrorContext::new(
                NAME,
                "another move or restore has taken the tenant",
            ))),
            _ => Ok(()),
        }
    }

    /// Requests queue behind a wait for a table's lock. Only every tenth wait is long enough to make autovacuum yield.
    async fn with_short_lock(&mut self, statement: &str) -> Result<(), StoreError> {
        let mut tried = 0;
        loop {
            tried += 1;
            let wait = if tried % 10 == 0 { 1200 } else { 200 };
            match self.connection.execute(&format!("SET LOCAL lock_timeout = {wait}; {statement}")).await {
                Err(error) if error.reason() == Some(Outage::Locked) && tried < LOCK_TRIES => {
                    sleep(jittered(Duration::from_secs(1))).await;
                }
                done => return done.map(drop),
            }
        }
    }
}
