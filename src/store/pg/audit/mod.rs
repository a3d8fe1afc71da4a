//! Audit events in PostgreSQL: written with the change that they record, and read newest first.
//!
//! A page scans one index backwards, so its cost depends on the rows that it passes over and not on their total number.
//! Further filters are applied row by row.
//!
//! The modules below have the changes that a row lists, retention, and the copies from the control plane and for collectors.

mod changes;
pub mod control_plane;
pub mod pending;
mod quick_search;
pub mod retention;

use std::fmt;
use std::str::FromStr;

use hellojohn_control::Timestamp;
use hellojohn_domain::events::NewEvent;
use serde_json::Value;
use sqlx::Postgres;
use sqlx::postgres::PgArguments;
use sqlx::query::Query;
use time::OffsetDateTime;
use uuid::Uuid;

use self::quick_search::quick_statement;
use super::deferred_writes::BoundQuery;
use super::events::pending::write_events;
use super::rows::{from_columns, from_db, to_db};
use super::scan::{ScanResult, ScannedRow};
use crate::database::Database;
use crate::error::StoreError;
use crate::unit_of_work::UnitOfWork;

/// The audit events of the unit of work's tenant.
#[derive(Debug)]
pub struct AuditEvents<'a>(pub(crate) &'a mut UnitOfWork);

/// A row of `audit_events`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AuditRow {
    /// Slug of the tenant, or `_system`.
    pub tenant: String,
    /// When it happened.
    pub at: OffsetDateTime,
    pub id: Uuid,
    /// The action, by its stable name.
    pub action: String,
    /// `ok`, `refused`.
    pub outcome: String,
    /// The reason of a refusal.
    pub reason: Option<String>,
    /// The actor: `tenant/subject`.
    pub actor: Option<String>,
    /// What was acted upon.
    pub target: Option<String>,
    /// The client that was used.
    pub client_id: Option<String>,
    pub request_id: String,
    /// The caller's `X-Correlation-ID`. `None` stands for the request id.
    pub correlation_id: Option<String>,
    /// The client's address.
    pub ip: Option<String>,
    /// The client's user agent.
    pub user_agent: Option<String>,
    /// For a write to the control plane: its number.
    pub chain_seq: Option<i64>,
    /// For a write to the control plane: the hash that chains it to the previous one.
    pub chain_hash: Option<Vec<u8>>,
    /// What the action changed, as the JSON of `AuditChanges`. The chain's hash does not cover this column.
    pub changes: Option<Value>,
}

from_columns!(
    AuditRow: tenant, at, id, action, outcome, reason, actor, target, client_id, request_id, ip, user_agent, chain_seq,
    chain_hash; if selected: correlation_id, changes
);

impl AuditRow {
    /// An event with the members that all have.
    pub fn new(tenant: &str, at: Timestamp, id: Uuid, action: &str, request_id: String) -> Self {
        Self {
            tenant: tenant.to_owned(),
            at: to_db(at),
            id,
            action: action.to_owned(),
            outcome: "ok".to_owned(),
            reason: None,
            actor: None,
            target: None,
            client_id: None,
            request_id,
            correlation_id: None,
            ip: None,
            user_agent: None,
            chain_seq: None,
            chain_hash: None,
            changes: None,
        }
    }

    /// When it happened, in milliseconds.
    pub fn timestamp(&self) -> Timestamp {
        from_db(self.at)
    }

    /// Its place in the order of events.
    pub fn cursor(&self) -> AuditCursor {
        let micros = i64::try_from(self.at.unix_timestamp_nanos() / 1000).unwrap_or(i64::MAX);
        AuditCursor { micros, id: self.id }
    }
}

/// Filters for audit events. `from` is inclusive, `to` is exclusive.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AuditQuery {
    /// The actor: `tenant/subject`.
    pub actor: Option<String>,
    /// The action, by its stable name.
    pub action: Option<String>,
    /// What was acted upon.
    pub target: Option<String>,
    /// The outcome: `ok` or `refused`.
    pub outcome: Option<&'static str>,
    /// The start.
    pub from: Option<Timestamp>,
    /// The end.
    pub to: Option<Timestamp>,
    /// The client that was used.
    pub client_id: Option<String>,
    /// The reason of a refusal.
    pub reason: Option<String>,
    /// A role, group, permission or field that the action changed.
    pub changed: Option<String>,
    /// Leaves out successful refreshes and code exchanges.
    pub hides_routine: bool,
    /// Reads a limited number of rows, even if the page is not full then.
    pub is_quick: bool,
}

impl AuditQuery {
    /// The statement for this query, for one tenant or all. Public so that a test can check its plan. Parameters:
    /// start, end, the id at the end, actor, action, target, outcome, limit, tenant, client, reason, `hides_routine` and
    /// `changed`.
    pub fn statement(&self, tenant: Option<&str>) -> &'static str {
        if self.is_quick {
            return quick_statement(self, tenant);
        }
        match (tenant, &self.actor, &self.action) {
            (None, _, _) => OF_ALL,
            (Some(_), Some(_), _) => OF_ACTOR,
            (Some(_), None, Some(_)) => OF_ACTION,
            (Some(_), None, None) => OF_TENANT,
        }
    }
}

/// A place in the order of the events. The newest is the greatest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct AuditCursor {
    /// Microseconds since 1970, the precision of the database.
    micros: i64,
    id: Uuid,
}

/// A text that is no valid cursor.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("not a place in the order of the events")]
pub struct InvalidAuditCursor;

/// The last microsecond of the year 9999, the end of RFC 3339.
const MAX_MICROS: i64 = 253_402_300_799_999_999;

impl AuditCursor {
    /// Before all events of this time.
    fn start_of(moment: Timestamp) -> Self {
        Self { micros: moment.millis().saturating_mul(1000), id: Uuid::nil() }
    }

    /// After all events.
    const END: Self = Self { micros: MAX_MICROS, id: Uuid::max() };

    fn moment(self) -> OffsetDateTime {
        OffsetDateTime::UNIX_EPOCH + time::Duration::microseconds(self.micros)
    }
}

impl fmt::Display for AuditCursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.micros, self.id)
    }
}

impl FromStr for AuditCursor {
    type Err = InvalidAuditCursor;

    fn from_str(text: &str) -> Result<Self, InvalidAuditCursor> {
        let (micros, id) = text.split_once('/').ok_or(InvalidAuditCursor)?;
        let micros = micros.parse().ok().filter(|micros| (0..=MAX_MICROS).contains(micros));
        let id = Uuid::parse_str(id).map_err(|_| InvalidAuditCursor)?;
        Ok(Self { micros: micros.ok_or(InvalidAuditCursor)?, id })
    }
}

/// The columns of `audit_events`, in the order of [`bind_events`].
macro_rules! event_columns {
    () => {
        "tenant, at, id, action, outcome, reason, actor, target, client_id, request_id, ip, user_agent, chain_seq, \
         chain_hash, correlation_id"
    };
}

/// The parameters that [`bind_events`] binds: an array for each column.
macro_rules! event_arrays {
    () => {
        "$1::text[], $2::timestamptz[], $3::uuid[], $4::text[], $5::text[], $6::text[], $7::text[], $8::text[], $9::text[], \
        $10::text[], $11::text[], $12::text[], $13::bigint[], $14::bytea[], $15::text[]"
    };
}

/// Writes any number of events. `$rows` has all their columns.
macro_rules! insert_events {
    ($rows:expr) => {
        concat!(
            "INSERT INTO audit_events (",
            event_columns!(),
            ") SELECT ",
            event_columns!(),
            " FROM ",
            $rows
        )
    };
}

/// The events of [`bind_events`] as rows.
macro_rules! bound_events {
    () => {
        concat!("unnest(", event_arrays!(), ") AS event (", event_columns!(), ")")
    };
}

/// The filters of [`AuditQuery`], without its times.
macro_rules! event_filters {
    () => {
        "($4::text IS NULL OR actor = $4) AND ($5::text IS NULL OR action = $5) AND ($6::text IS NULL OR target = $6) \
         AND ($7::text IS NULL OR outcome = $7) AND ($10::text IS NULL OR client_id = $10) \
         AND ($11::text IS NULL OR reason = $11 AND outcome = 'refused') \
         AND NOT ($12 AND outcome = 'ok' AND action IN ('token.refresh', 'code.redeem')) \
         AND ($13::text IS NULL OR changes IS NOT NULL \
            AND ((changes -> 'added') ? $13 OR (changes -> 'removed') ? $13 OR (changes -> 'fields') ? $13))"
    };
}

pub(super) use {event_arrays, event_columns, event_filters, insert_events};

const INSERT: &str = insert_events!(bound_events!());

// Logins and refreshes change nothing, so their statements do without this column.
const INSERT_WITH_CHANGES: &str = concat!(
    "INSERT INTO audit_events (",
    event_columns!(),
    ", changes) SELECT * FROM unnest(",
    event_arrays!(),
    ", $16::jsonb[])"
);

// Most logins have one event, and unnesting its arrays would take a tenth of their writing statement.
const INSERT_ONE: &str = concat!(
    "INSERT INTO audit_events (",
    event_columns!(),
    ") VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15)"
);

// A single statement whose commit does not wait for the disk.
const INSERT_ALONE: &str =
    insert_events!(concat!(bound_events!(), ", set_config('synchronous_commit', 'off', true)"));

macro_rules! page {
    ($of:literal) => {
        concat!(
            "SELECT ",
            event_columns!(),
            ", changes FROM audit_events WHERE ",
            $of,
            " AND at >= $1 AND at <= $2 AND (at, id) < ($2, $3) AND ",
            event_filters!(),
            " ORDER BY at DESC, id DESC LIMIT $8"
        )
    };
}

// Each repeats the columns of its index, so that PostgreSQL uses it.
const OF_ALL: &str = page!("$9::text IS NULL");
const OF_TENANT: &str = page!("tenant = $9");
const OF_ACTOR: &str = page!("tenant = $9 AND actor = $4");
const OF_ACTION: &str = page!("tenant = $9 AND action = $5");

/// Binds the columns of `events` as the first parameters of a statement.
pub(super) fn bind_events<'q>(
    statement: &'static str,
    events: impl Iterator<Item = &'q AuditRow> + Clone,
) -> Query<'q, Postgres, PgArguments> {
    add_events(sqlx::query(statement), events)
}

fn add_events<'q, 'e>(
    query: BoundQuery<'q>,
    events: impl Iterator<Item = &'e AuditRow> + Clone,
) -> BoundQuery<'q> {
    fn all<'q, T>(events: impl Iterator<Item = &'q AuditRow>, column: fn(&'q AuditRow) -> T) -> Vec<T> {
        events.map(column).collect()
    }
    let rows = || events.clone();
    query
        .bind(all(rows(), |event| event.tenant.as_str()))
        .bind(all(rows(), |event| event.at))
        .bind(all(rows(), |event| event.id))
        .bind(all(rows(), |event| event.action.as_str()))
        .bind(all(rows(), |event| event.outcome.as_str()))
        .bind(all(rows(), |event| event.reason.as_deref()))
        .bind(all(rows(), |event| event.actor.as_deref()))
        .bind(all(rows(), |event| event.target.as_deref()))
        .bind(all(rows(), |event| event.client_id.as_deref()))
        .bind(all(rows(), |event| event.request_id.as_str()))
        .bind(all(rows(), |event| event.ip.as_deref()))
        .bind(all(rows(), |event| event.user_agent.as_deref()))
        .bind(all(rows(), |event| event.chain_seq))
        .bind(all(rows(), |event| event.chain_hash.as_deref()))
        .bind(all(events, |event| event.correlation_id.as_deref()))
}

/// The array for the column `changes`.
pub(super) fn changes_of(events: &[AuditRow]) -> Vec<Option<Value>> {
    events.iter().map(|event| event.changes.clone()).collect()
}

fn has_changes(events: &[AuditRow]) -> bool {
    events.iter().any(|event| event.changes.is_some())
}

fn bind_insert(events: &[AuditRow]) -> BoundQuery<'_> {
    if has_changes(events) {
        bind_events(INSERT_WITH_CHANGES, events.iter()).bind(changes_of(events))
    } else {
        bind_events(INSERT, events.iter())
    }
}

fn add_event<'q>(query: BoundQuery<'q>, event: &AuditRow) -> BoundQuery<'q> {
    query
        .bind(event.tenant.as_str())
        .bind(event.at)
        .bind(event.id)
        .bind(event.action.as_str())
        .bind(event.outcome.as_str())
        .bind(event.reason.as_deref())
        .bind(event.actor.as_deref())
        .bind(event.target.as_deref())
        .bind(event.client_id.as_deref())
        .bind(event.request_id.as_str())
        .bind(event.ip.as_deref())
        .bind(event.user_agent.as_deref())
        .bind(event.chain_seq)
        .bind(event.chain_hash.as_deref())
        .bind(event.correlation_id.as_deref())
}

impl AuditEvents<'_> {
    /// Stores events with the unit of work. The same statement makes its deferred writes.
    pub async fn insert(&mut self, events: &[AuditRow]) -> Result<(), StoreError> {
        const NAME: &str = "audit.insert";
        if !events.is_empty() && self.0.transaction(NAME)?.deferred.is_some() {
            match events {
                _ if has_changes(events) => self.0.defer(NAME, INSERT_WITH_CHANGES, |query, _| {
                    add_events(query, events.iter()).bind(changes_of(events))
                })?,
                [event] => self.0.defer(NAME, INSERT_ONE, |query, _| add_event(query, event))?,
                _ => self.0.defer(NAME, INSERT, |query, _| add_events(query, events.iter()))?,
            }
            return Box::pin(self.0.write_deferred(NAME)).await;
        }
        let (connection, _, call) = self.0.call(NAME)?;
        call.run(bind_insert(events).execute(connection)).await?;
        Ok(())
    }
}

impl Database {
    /// Stores a row and its `events` without waiting for the disk: visible at once, durable within a second.
    pub async fn insert_event(&self, event: &AuditRow, events: &[NewEvent]) -> Result<(), StoreError> {
        let query = bind_events(INSERT_ALONE, std::iter::once(event));
        if events.is_empty() {
            return self
                .run("audit.insert_event", async |connection| query.execute(connection).await)
                .await
                .map(drop);
        }
        Box::pin(self.run_in_transaction("audit.insert_event", async |connection| {
            query.execute(&mut *connection).await?;
            write_events(events).execute(connection).await.map(drop)
        }))
        .await
    }

    /// At most `limit` events, newest first, after `after`: of one tenant, or of all.
    pub async fn audit_page(
        &self,
        tenant: Option<&str>,
        query: &AuditQuery,
        after: Option<AuditCursor>,
        limit: usize,
    ) -> Result<ScanResult<AuditRow, AuditCursor>, StoreError> {
        let to = query.to.map(AuditCursor::start_of);
        let before = [after, to].into_iter().flatten().min().unwrap_or(AuditCursor::END);
        let query = sqlx::query_as::<_, ScannedRow<AuditRow>>(query.statement(tenant))
            .bind(to_db(query.from.unwrap_or_default()))
            .bind(before.moment())
            .bind(before.id)
            .bind(query.actor.as_deref())
            .bind(query.action.as_deref())
            .bind(query.target.as_deref())
            .bind(query.outcome)
            .bind(i64::try_from(limit).unwrap_or(i64::MAX))
            .bind(tenant)
            .bind(query.client_id.as_deref())
            .bind(query.reason.as_deref())
            .bind(query.hides_routine)
            .bind(query.changed.as_deref())
            // Planned for these values each time. A generic plan would sort rows that it should not read to the end.
            .persistent(false);
        let rows = self.run("audit.page", async |connection| query.fetch_all(connection).await).await?;
        Ok(ScanResult::of_rows(rows, AuditRow::cursor))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_place_comes_back_from_its_text_and_nothing_else_is_one() {
        let place = AuditCursor { micros: 1_800_000_000_000_001, id: Uuid::from_u128(7) };
        assert_eq!(place.to_string().parse(), Ok(place));
        assert_eq!(AuditCursor::END.to_string().parse(), Ok(AuditCursor::END));
        let id = Uuid::nil();
        for bad in [
            "",
            "1",
            "1/",
            &format!("/{id}"),
            &format!("-1/{id}"),
            &format!("{}/{id}", MAX_MICROS + 1),
            "1/x",
        ] {
            assert_eq!(bad.parse::<AuditCursor>(), Err(InvalidAuditCursor), "{bad}");
        }
    }

    #[test]
    fn newer_is_greater_and_the_end_of_a_range_is_before_its_moment() {
        let at = |millis| Timestamp::from_millis(millis);
        assert!(AuditCursor::start_of(at(2)) > AuditCursor { micros: 1999, id: Uuid::max() });
        assert!(AuditCursor::start_of(at(2)) < AuditCursor { micros: 2000, id: Uuid::from_u128(1) });
        assert!(AuditCursor::END > AuditCursor::start_of(at(i64::MAX)));
    }
}
