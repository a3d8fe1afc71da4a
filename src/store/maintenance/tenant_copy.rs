//! Copies all rows of one tenant from one database to another. Moves and restores both use it.
//!
//! The target gets them in one transaction, so an interrupted copy leaves nothing there. Rows pass through in small
//! pieces. The target takes only rows of this tenant, because the tenant may own the source.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, Ordering};

use futures::TryStreamExt as _;
use futures::future::try_join;
use hellojohn_control::Slug;

use super::tables::{COPIED, COPIED_LAST, LASTING, TableLayout, listed, other_columns, owned_by};
use super::{LONG, MaintenanceConnection, NAME, tenant_tables, within};
use crate::error::ErrorContext;
use crate::{StoreError, TenantGeneration};

/// Bytes that are sent at once.
const PIECE: usize = 64 * 1024;
/// A table that gets so many rows is analysed. With old statistics, each check of a foreign key can read the whole tenant.
const MANY_ROWS: u64 = 500;

/// Triggers compute these anew in the target. The result depends on the database's encoding, so it may differ.
const COMPUTED_COLUMNS: &[&str] = &["search_words", "name_order"];

/// A row without content stands for a deleted one.
const STAGING: &str =
    "CREATE TEMPORARY TABLE staged_rows (table_name text, key jsonb, content text) ON COMMIT DROP";
const INTO_STAGING: &str = "COPY staged_rows FROM STDIN";

/// The `application_name` of a copy's transactions, which has at most 63 bytes.
pub(super) fn copy_name(tenant: &Slug) -> String {
    format!("hellojohn-copy {:.48}", tenant.as_str())
}

#[derive(Debug)]
pub struct TenantCopy<'a> {
    tenant: &'a Slug,
    source: MaintenanceConnection,
    target: MaintenanceConnection,
    /// Counts the rows that have passed.
    rows: &'a AtomicU64,
    tables: Vec<TableLayout>,
    /// The tables in which the target has rows of its own.
    merged: Vec<&'static str>,
}

impl<'a> TenantCopy<'a> {
    pub async fn begin(
        tenant: &'a Slug,
        source: MaintenanceConnection,
        mut target: MaintenanceConnection,
        rows: &'a AtomicU64,
    ) -> Result<Self, StoreError> {
        target.begin().await?;
        target.execute(&format!("SET LOCAL application_name = '{}'", copy_name(tenant))).await?;
        target.execute(&format!("SET LOCAL hellojohn.moving = '{tenant}'; {STAGING}")).await?;
        Ok(Self { tenant, source, target, rows, tables: Vec::new(), merged: Vec::new() })
    }

    /// For a move, which must overwrite no user. It waits for an earlier attempt that still writes.
    pub async fn claim_empty_target(&mut self, attempt: i64) -> Result<(), StoreError> {
        let claim = format!(
            "INSERT INTO tenant_moves AS known VALUES ('{}', 'arrived', {attempt}) ON CONFLICT (tenant) \
             DO UPDATE SET state = 'arrived', attempt = {attempt} WHERE known.attempt < {attempt} OR known.state = 'moved'",
            self.tenant
        );
        if self.target.execute(&claim).await? == 0 {
            return Err(StoreError::internal(
                NAME,
                "the target is the database that the tenant uses already",
            ));
        }
        if self.target.has_users(self.tenant).await? {
            return Err(StoreError::internal(NAME, "the target has users of this tenant"));
        }
        Ok(())
    }

    /// The rows that [`Self::copy_rows`] would copy now.
    pub async fn count_rows(&mut self) -> Result<u64, StoreError> {
        let count =
            |name: &&str| format!("(SELECT count(*) FROM {name} WHERE {})", owned_by(name, self.tenant));
        let sum = COPIED.iter().map(count).collect::<Vec<_>>().join(" + ");
        self.begin_round().await?;
        let rows: i64 = self.source.value(&format!("SELECT {sum}")).await?;
        self.source.commit().await.map(|()| rows.unsigned_abs())
    }

    /// Replaces the tenant's rows in the target by those that the source has now.
    pub async fn copy_rows(&mut self) -> Result<(), StoreError> {
        for name in tenant_tables().rev() {
            let rows = format!("{name} WHERE {}", owned_by(name, self.tenant));
            if !LASTING.contains(&name) {
                self.target.execute(&format!("DELETE FROM {rows}")).await?;
            } else if self.target.exists(&rows).await? {
                self.merged.push(name);
            }
        }
        self.begin_round().await?;
        for name in COPIED {
            let table = self.common_layout(name).await?;
            if self.merged.contains(name) {
                self.merge_table(&table).await?;
            } else if *name == "refresh_tokens" {
                // Used tokens refer to their successors, so this table needs statistics half-way.
                self.copy_table(&table, "AND replaced_by IS NULL").await?;
                self.copy_table(&table, "AND replaced_by IS NOT NULL").await?;
            } else {
                self.copy_table(&table, "").await?;
            }
            self.tables.push(table);
        }
        self.end_round().await.map(drop)
    }

    /// Copies the rows that were written since the last call, and returns the number of those writes.
    pub async fn catch_up(&mut self) -> Result<u64, StoreError> {
        self.copy_changes().await?;
        self.end_round().await
    }

    /// As [`Self::catch_up`]. Then it compares the number and a checksum of each table's rows in both databases.
    pub async fn compare(&mut self) -> Result<(), StoreError> {
        self.copy_changes().await?;
        for TableLayout { name, columns, .. } in &self.tables {
            if self.merged.contains(name) {
                continue;
            }
            let mut compared = columns.clone();
            compared.retain(|column| !COMPUTED_COLUMNS.contains(&column.as_str()));
            let statement = format!(
                "SELECT concat(count(*), ' ', sum(hashtextextended(ROW({})::text COLLATE \"C\", 0))) FROM {name} WHERE {}",
                listed("", &compared),
                owned_by(name, self.tenant)
            );
            let (there, here): (String, String) =
                try_join(self.source.value(&statement), self.target.value(&statement)).await?;
            if there != here {
                return Err(StoreError::Conflict(ErrorContext::new(
                    NAME,
                    format!("the copy of {name} differs"),
                )));
            }
        }
        self.end_round().await.map(drop)
    }

    /// Takes along what waits for log collectors, from a database that no node will read any more.
    /// Only rows for the collectors of these tenants arrive, because the source's owner could have added others.
    pub async fn copy_pending_audit(&mut self, owners: &[Slug]) -> Result<(), StoreError> {
        let owners = owners.iter().map(Slug::as_str).collect::<Vec<_>>().join(",");
        let own = format!("item ->> 'tenant_id' = '{}' AND owner = ANY ('{{{owners}}}')", self.tenant);
        let columns = listed("", &self.common_layout("pending_audit").await?.columns);
        let query = format!("SELECT {columns} FROM pending_audit WHERE {own} ORDER BY position");
        self.pipe(&query, &format!("COPY pending_audit ({columns}) FROM STDIN WHERE {own}")).await.map(drop)
    }

    /// For a restore: the rows belong to this generation, and the commit opens the tenant.
    pub async fn assign(&mut self, generation: &TenantGeneration) -> Result<(), StoreError> {
        let (tenant, TenantGeneration { created_at, revision, cluster }) = (self.tenant, generation);
        let statements = format!(
            "DELETE FROM tenant_moves WHERE tenant = '{tenant}'; DELETE FROM tenant_lives WHERE tenant = '{tenant}'; \
             INSERT INTO tenant_lives VALUES ('{tenant}', '{created_at}', {revision}, '{cluster}')"
        );
        self.target.execute(&statements).await.map(drop)
    }

    /// Makes the copy durable and visible. The source must not have changed since the last round.
    pub async fn commit(mut self) -> Result<(), StoreError> {
        for name in COPIED_LAST {
            self.copy_in_order(name).await?;
        }
        self.target.commit().await
    }

    async fn common_layout(&mut self, name: &'static str) -> Result<TableLayout, StoreError> {
        let (there, here) = try_join(self.source.layout(name), self.target.layout(name)).await?;
        let is_same = BTreeSet::from_iter(&there.columns) == BTreeSet::from_iter(&here.columns);
        if is_same { Ok(here) } else { Err(other_columns(name)) }
    }

    async fn copy_in_order(&mut self, name: &'static str) -> Result<(), StoreError> {
        let table = self.common_layout(name).await?;
        self.copy_table(&table, &format!("ORDER BY {}", listed("", &table.key))).await
    }

    async fn copy_table(&mut self, table: &TableLayout, rest: &str) -> Result<(), StoreError> {
        let (name, columns, own) =
            (table.name, listed("", &table.columns), owned_by(table.name, self.tenant));
        let query = format!("SELECT {columns} FROM {name} WHERE {own} {rest}");
        if self.pipe(&query, &format!("COPY {name} ({columns}) FROM STDIN WHERE {own}")).await? >= MANY_ROWS {
            self.target.execute(&format!("ANALYZE {name}")).await?;
        }
        Ok(())
    }

    async fn merge_table(&mut self, table: &TableLayout) -> Result<(), StoreError> {
        let (name, columns, own) =
            (table.name, listed("", &table.columns), owned_by(table.name, self.tenant));
        self.pipe(&format!("SELECT '{name}', NULL, ROW({columns}) FROM {name} WHERE {own}"), INTO_STAGING)
            .await?;
        self.write_staged(table).await
    }

    /// Begins a round. It sends the present content of each written row, so the order of the writes does not matter.
    async fn copy_changes(&mut self) -> Result<(), StoreError> {
        self.begin_round().await?;
        let changes = format!("move_changes WHERE tenant = '{}'", self.tenant);
        let names: Vec<String> =
            self.source.value(&format!("SELECT ARRAY(SELECT DISTINCT table_name FROM {changes})")).await?;
        let mut changed = self.tables.clone();
        changed.retain(|table| names.iter().any(|name| name == table.name));
        for TableLayout { name, columns, key } in &changed {
            let query = format!(
                "SELECT '{name}', to_jsonb(k), (SELECT ROW({columns})::text FROM {name} t WHERE ({of_row}) = ({key}) AND {own}) \
                 FROM (SELECT DISTINCT {key} FROM (SELECT key FROM {changes} AND table_name = '{name}') c, \
                 jsonb_populate_record(NULL::{name}, c.key) k) k",
                columns = listed("t.", columns),
                of_row = listed("t.", key),
                key = listed("k.", key),
                own = owned_by(name, self.tenant),
            );
            self.pipe(&query, INTO_STAGING).await?;
        }
        for TableLayout { name, key, .. } in changed.iter().rev() {
            let statement = format!(
                "DELETE FROM {name} WHERE ctid = ANY (ARRAY(SELECT (SELECT t.ctid FROM {name} t WHERE ({}) = ({}) AND {}) \
                 FROM (SELECT key FROM staged_rows WHERE table_name = '{name}' AND content IS NULL OFFSET 0) s, \
                 jsonb_populate_record(NULL::{name}, s.key) k))",
                listed("t.", key),
                listed("k.", key),
                owned_by(name, self.tenant)
            );
            self.target.execute(&statement).await?;
        }
        for table in &changed {
            self.write_staged(table).await?;
        }
        Ok(())
    }

    /// Changed rows come before new ones, which may have taken an email address that was given up.
    async fn write_staged(
        &mut self,
        TableLayout { name, columns, key }: &TableLayout,
    ) -> Result<(), StoreError> {
        let is_replaced = match *name {
            "audit_events" => "false",
            "client_revocations" => "t.revoked_at < excluded.revoked_at",
            _ => "t.tenant = excluded.tenant",
        };
        let statement = format!(
            "INSERT INTO {name} AS t SELECT * FROM (SELECT (s.staged).* FROM (SELECT content::{name} AS staged \
             FROM staged_rows WHERE table_name = '{name}' AND content IS NOT NULL OFFSET 0) s) r WHERE {own} \
             ORDER BY (SELECT 1 FROM {name} o WHERE ({old_key}) = ({new_key})) \
             ON CONFLICT ({key}) DO UPDATE SET ({columns}) = ROW({values}) WHERE {is_replaced}",
            own = owned_by(name, self.tenant),
            old_key = listed("o.", key),
            new_key = listed("r.", key),
            key = listed("", key),
            values = listed("excluded.", columns),
            columns = listed("", columns),
        );
        self.target.execute(&statement).await.map(drop)
    }

    async fn begin_round(&mut self) -> Result<(), StoreError> {
        self.source.begin_snapshot().await?;
        self.source
            .execute(&format!("SET LOCAL application_name = '{}'", copy_name(self.tenant)))
            .await
            .map(drop)
    }

    /// Deletes the noted writes that the round's snapshot has seen, and returns their number.
    async fn end_round(&mut self) -> Result<u64, StoreError> {
        self.target.execute("TRUNCATE staged_rows").await?;
        let writes = self
            .source
            .execute(&format!("DELETE FROM move_changes WHERE tenant = '{}'", self.tenant))
            .await?;
        self.source.commit().await.map(|()| writes)
    }

    async fn pipe(&mut self, query: &str, copy_in: &str) -> Result<u64, StoreError> {
        let copy = Box::pin(async {
            let mut rows = self.source.connection.copy_out_raw(&format!("COPY ({query}) TO STDOUT")).await?;
            let (mut sink, mut piece) = (self.target.connection.copy_in_raw(copy_in).await?, Vec::new());
            while let Some(row) = rows.try_next().await? {
                self.rows.fetch_add(1, Ordering::Relaxed);
                piece.extend_from_slice(&row);
                if piece.len() >= PIECE {
                    sink.send(std::mem::take(&mut piece)).await?;
                }
            }
            sink.send(piece).await?;
            sink.finish().await
        });
        within(LONG, copy).await
    }
}
