//! The position and the progress of bulk changes.
//!
//! Whoever works a portion locks the row first, and stores the position in the same transaction. So one node works at a time,
//! and one that dies loses only its portion.

use std::collections::HashMap;
use std::time::Duration;

use hellojohn_control::{Slug, Timestamp};
use sqlx::postgres::PgRow;
use sqlx::types::Json;
use sqlx::{FromRow, Row as _, query, query_as};
use uuid::Uuid;

use super::bulk_tasks::{BulkTask, CHECK_CLIENT};
use crate::database::Database;
use crate::error::StoreError;
use crate::pg::rows::{moment, parsed, to_db, to_db_before, unsigned};
use crate::pg::statement::statement;
use crate::unit_of_work::UnitOfWork;

/// Most rows of a portion. A request that needs one of them waits for the whole portion.
pub const FULL_PORTION: i64 = 500;
/// How long a finished change is listed.
const LISTED: Duration = Duration::from_hours(7 * 24);

/// The bulk changes of the unit of work's tenant.
#[derive(Debug)]
pub struct BulkChangeRows<'a>(pub(crate) &'a mut UnitOfWork);

/// A bulk change as it is stored.
#[derive(Debug, Clone)]
pub struct StoredBulkChange {
    pub tenant: Slug,
    pub task: BulkTask,
    /// A hash of the fields that decided when it began.
    pub rules: i64,
    /// A write that reopens the subject has asked for this change, and is still to come.
    pub is_awaited: bool,
    /// How many stages of the task are finished.
    pub stage: u32,
    /// The last key of the present stage; nil at its beginning.
    pub after: Uuid,
    /// Most rows of the next portion.
    pub portion: i64,
    pub done: i64,
    /// An estimate. Only a change of several portions has one.
    pub total: Option<i64>,
    pub started_at: Timestamp,
    pub progressed_at: Timestamp,
    pub is_running: bool,
    /// False during the pause after a failure.
    pub is_due: bool,
}

impl FromRow<'_, PgRow> for StoredBulkChange {
    fn from_row(row: &PgRow) -> sqlx::Result<Self> {
        Ok(Self {
            tenant: parsed(row, "tenant")?,
            task: row.try_get::<Json<BulkTask>, _>("task")?.0,
            rules: row.try_get("rules")?,
            is_awaited: row.try_get("is_awaited")?,
            stage: unsigned(row, "stage")?,
            after: row.try_get("after_id")?,
            portion: row.try_get("portion")?,
            done: row.try_get("done")?,
            total: row.try_get("total")?,
            started_at: moment(row, "started_at")?,
            progressed_at: moment(row, "progressed_at")?,
            is_running: row.try_get("is_running")?,
            is_due: row.try_get("is_due")?,
        })
    }
}

// No pause lasts an hour. A later time was stored before the database's clock was set back.
macro_rules! select_changes {
    ($rest:literal) => {
        select_changes!("", $rest)
    };
    ($more_columns:literal, $rest:literal) => {
        concat!(
            "SELECT tenant, task, rules, is_awaited, stage, after_id, portion, done, total, started_at, progressed_at, \
             due_at IS NOT NULL AS is_running, \
             (due_at <= clock_timestamp() OR due_at > clock_timestamp() + interval '1 hour') IS TRUE AS is_due",
            $more_columns,
            " FROM bulk_changes WHERE ",
            $rest
        )
    };
}
pub(super) use select_changes;

const FIND: &str = select_changes!("tenant = $1 AND kind = $2 AND subject = $3");
const LOCK: &str =
    select_changes!("tenant = $1 AND kind = $2 AND subject = $3 AND due_at IS NOT NULL FOR UPDATE");
const TRY_LOCK: &str = select_changes!(
    "tenant = $1 AND kind = $2 AND subject = $3 AND due_at IS NOT NULL FOR UPDATE SKIP LOCKED"
);
const OF_SUBJECT: &str =
    select_changes!("tenant = $1 AND subject = $2 AND due_at IS NOT NULL ORDER BY started_at");
const LIST: &str = select_changes!(
    "tenant = $1 AND (due_at IS NOT NULL OR (done > 0 AND progressed_at > $2)) \
     ORDER BY due_at IS NULL, started_at DESC, kind, subject LIMIT 100"
);
const RUNNING: &str = select_changes!(
    "due_at IS NOT NULL ORDER BY row_number() OVER (PARTITION BY tenant ORDER BY due_at), due_at LIMIT 1000"
);
const RULES: &str = "SELECT subject, rules FROM bulk_changes WHERE tenant = $1 AND kind = $2";

const START: &str = "INSERT INTO bulk_changes \
    (tenant, kind, subject, task, rules, after_id, portion, started_at, progressed_at, due_at) \
    VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $8, clock_timestamp()) ON CONFLICT (tenant, kind, subject) \
    DO UPDATE SET task = $4, rules = $5, is_awaited = false, stage = 0, after_id = $6, portion = $7, total = NULL, \
    done = CASE WHEN bulk_changes.due_at IS NULL THEN 0 ELSE bulk_changes.done END, \
    started_at = CASE WHEN bulk_changes.due_at IS NULL THEN $8 ELSE bulk_changes.started_at END, \
    progressed_at = $8, due_at = clock_timestamp()";
const LABEL: &str = "UPDATE bulk_changes SET rules = $5, is_awaited = $6 \
    WHERE tenant = $1 AND kind = $2 AND subject = $3 AND rules = $4";
const ADVANCE: &str = "UPDATE bulk_changes SET stage = $4, after_id = $5, portion = $6, done = $7, progressed_at = $8, \
    due_at = CASE WHEN $9 THEN clock_timestamp() END WHERE tenant = $1 AND kind = $2 AND subject = $3";
const ESTIMATE: &str = "UPDATE bulk_changes SET total = $4 WHERE tenant = $1 AND kind = $2 AND subject = $3";
const POSTPONE: &str = "UPDATE bulk_changes SET portion = GREATEST(portion / 2, 1), \
    due_at = clock_timestamp() + make_interval(secs => $4) \
    WHERE tenant = $1 AND kind = $2 AND subject = $3 AND due_at IS NOT NULL";
const ABANDON: &str = "DELETE FROM bulk_changes WHERE tenant = $1 AND due_at IS NOT NULL \
    AND EXISTS (SELECT FROM tenant_lives WHERE tenant = $1 AND ended)";

/// Leaves out the kinds of a newer release.
fn known_changes(rows: &[PgRow]) -> Vec<StoredBulkChange> {
    rows.iter().filter_map(|row| StoredBulkChange::from_row(row).ok()).collect()
}

impl BulkChangeRows<'_> {
    /// Starts a change. An earlier one of this kind and subject begins anew.
    ///
    /// One that is still running keeps its start time and its count of rows.
    pub async fn start(&mut self, task: &BulkTask, rules: i64, now: Timestamp) -> Result<(), StoreError> {
        statement!(
            self.0,
            "bulk_changes.start",
            query(START),
            [task.kind(), task.subject(), Json(task), rules, Uuid::nil(), FULL_PORTION, to_db(now)],
            execute
        )
        .map(drop)
    }

    /// The latest change of this kind and subject.
    pub async fn find(&mut self, task: &BulkTask) -> Result<Option<StoredBulkChange>, StoreError> {
        statement!(self.0, "bulk_changes.find", query_as(FIND), [task.kind(), task.subject()], fetch_optional)
    }

    /// Locks a running change. Unless it `waits`, one that another transaction has locked counts as absent.
    pub async fn lock(
        &mut self,
        task: &BulkTask,
        waits: bool,
    ) -> Result<Option<StoredBulkChange>, StoreError> {
        let select = if waits { LOCK } else { TRY_LOCK };
        statement!(
            self.0,
            "bulk_changes.lock",
            query_as(select),
            [task.kind(), task.subject()],
            fetch_optional
        )
    }

    /// The tasks of the running changes with this subject.
    pub async fn running_tasks(&mut self, subject: &str) -> Result<Vec<BulkTask>, StoreError> {
        let rows = statement!(self.0, "bulk_changes.of_subject", query(OF_SUBJECT), [subject], fetch_all)?;
        Ok(known_changes(&rows).into_iter().map(|change| change.task).collect())
    }

    /// The running changes, and then the recent ones that found any rows.
    pub async fn list(&mut self, now: Timestamp) -> Result<Vec<StoredBulkChange>, StoreError> {
        let since = to_db_before(now, LISTED);
        let rows = statement!(self.0, "bulk_changes.list", query(LIST), [since], fetch_all)?;
        Ok(known_changes(&rows))
    }

    /// The rules of the latest check of each client, by its subject.
    pub async fn rules_of_clients(&mut self) -> Result<HashMap<String, i64>, StoreError> {
        let rows: Vec<(String, i64)> =
            statement!(self.0, "bulk_changes.rules", query_as(RULES), [CHECK_CLIENT], fetch_all)?;
        Ok(rows.into_iter().collect())
    }

    /// Lets a change with the rules `old` count for `new`, and stores whether a write awaits it.
    pub async fn label(
        &mut self,
        task: &BulkTask,
        [old, new]: [i64; 2],
        is_awaited: bool,
    ) -> Result<(), StoreError> {
        statement!(
            self.0,
            "bulk_changes.label",
            query(LABEL),
            [task.kind(), task.subject(), old, new, is_awaited],
            execute
        )
        .map(drop)
    }

    /// Stores the position and the progress. The row must be locked.
    pub async fn advance(&mut self, change: &StoredBulkChange) -> Result<(), StoreError> {
        let StoredBulkChange { task, stage, after, portion, done, progressed_at, is_running, .. } = change;
        let (stage, at) = (i64::from(*stage), to_db(*progressed_at));
        statement!(
            self.0,
            "bulk_changes.advance",
            query(ADVANCE),
            [task.kind(), task.subject(), stage, *after, *portion, *done, at, *is_running],
            execute
        )
        .map(drop)
    }

    /// Stores the estimate of all rows.
    pub async fn estimate(&mut self, task: &BulkTask, total: i64) -> Result<(), StoreError> {
        statement!(
            self.0,
            "bulk_changes.estimate",
            query(ESTIMATE),
            [task.kind(), task.subject(), total],
            execute
        )
        .map(drop)
    }

    /// Deletes the running changes, if the database has recorded the tenant's deletion.
    pub async fn abandon(&mut self) -> Result<(), StoreError> {
        statement!(self.0, "bulk_changes.abandon", query(ABANDON), [], execute).map(drop)
    }

    /// After a failure: the jobs pause, and the next portion is half as large.
    pub async fn postpone(&mut self, task: &BulkTask, pause: Duration) -> Result<(), StoreError> {
        statement!(
            self.0,
            "bulk_changes.postpone",
            query(POSTPONE),
            [task.kind(), task.subject(), pause.as_secs_f64()],
            execute
        )
        .map(drop)
    }
}

impl Database {
    /// The running changes of all tenants. Each tenant's first comes before any tenant's second.
    pub async fn running_bulk_changes(&self) -> Result<Vec<StoredBulkChange>, StoreError> {
        let select = query(RUNNING);
        let rows: Vec<PgRow> =
            self.run("bulk_changes.running", async |connection| select.fetch_all(connection).await).await?;
        Ok(known_changes(&rows))
    }
}
