//! Events that are committed and have no number yet.
//!
//! Triggers write those of accounts, roles, factors, invitations and ended sessions. Events of logins are written from here,
//! because a trigger would slow the logins of tenants without events.

use std::sync::Arc;

use hellojohn_control::Slug;
use hellojohn_domain::events::{NewEvent, TenantEvent};
use sqlx::postgres::{PgArguments, PgRow};
use sqlx::query::Query;
use sqlx::types::Json;
use sqlx::{Postgres, Row as _, query, query_scalar};

use crate::database::Database;
use crate::error::StoreError;
use crate::pg::rows::DomainRow as _;
use crate::unit_of_work::UnitOfWork;

/// What a unit of work remembers about events.
#[derive(Debug, Default)]
pub(crate) struct EventNotes {
    pub(crate) are_on: bool,
    pub(crate) unwritten: Vec<NewEvent>,
}

/// Makes a transaction write its tenant's events.
#[derive(Debug)]
pub struct EventSwitch {
    pub correlation_id: Option<Arc<str>>,
}

impl EventSwitch {
    /// It shares a message with `BEGIN`, so it can have no parameters. With each character escaped, no value can leave its quotes.
    /// Unlike a `SELECT` of `set_config`, `SET` needs no plan.
    pub(crate) fn statement(&self, tenant: &Slug) -> String {
        let set = |name: &str, value: &str| {
            let escapes = String::from_iter(value.chars().map(|one| format!("\\U{:08x}", u32::from(one))));
            format!("SET LOCAL hellojohn.{name} = E'{escapes}'")
        };
        let correlation_id = self.correlation_id.as_deref().unwrap_or_default();
        format!("{}; {}", set("events", tenant.as_str()), set("correlation_id", correlation_id))
    }
}

/// Two parts of a `WITH` that store the events in its part `given`. Those are written only if `written` is read to its end.
/// Copies of audit rows come along, and have a table of their own.
macro_rules! write_given {
    () => {
        "copies AS (INSERT INTO pending_audit (owner, webhook, item, expires_at) \
            SELECT tenant, data ->> 'webhook', data -> 'item', (data ->> 'expires_at')::timestamptz FROM given WHERE type = 'audit'), \
        written AS (SELECT write_event(tenant, type, user_id, data, client_id, session_id, correlation_id) \
            FROM given WHERE type <> 'audit')"
    };
}
pub(crate) use write_given;

const WRITE: &str = concat!(
    "WITH given AS (SELECT * FROM jsonb_populate_recordset(NULL::pending_events, $1)), ",
    write_given!(),
    " TABLE written"
);

// It jumps from tenant to tenant in the index, so that a long backlog is not read.
const TENANTS: &str = "WITH RECURSIVE found AS (SELECT min(tenant) AS tenant FROM pending_events UNION ALL \
    SELECT (SELECT min(p.tenant) FROM pending_events p WHERE p.tenant > found.tenant) FROM found WHERE tenant IS NOT NULL) \
    SELECT tenant FROM found WHERE tenant IS NOT NULL";

const OLDEST: &str = "SELECT position, tenant, id, 0::bigint AS seq, at, type, user_id, client_id, session_id, correlation_id, data \
    FROM pending_events WHERE tenant = $1 ORDER BY position LIMIT $2";

// The statistics of a queue usually say that it is empty. A join then repeats its subquery for each row, and `ANY` becomes a
// filter on the whole backlog. An array is computed once, and the upper bound ends the scan.
const DELETE: &str = "DELETE FROM pending_events WHERE ctid = ANY(ARRAY(SELECT ctid FROM pending_events \
    WHERE tenant = $1 AND position = ANY($2) AND position <= (SELECT max(p) FROM unnest($2) p) FOR UPDATE SKIP LOCKED))";

pub(crate) fn write_events(events: &[NewEvent]) -> Query<'_, Postgres, PgArguments> {
    query(WRITE).bind(Json(events))
}

impl UnitOfWork {
    /// Adds an event to the commit, if the tenant's events are on.
    pub fn report(&mut self, event: impl FnOnce(&Slug) -> NewEvent) {
        if let Ok(transaction) = self.transaction("events.report")
            && transaction.events.are_on
        {
            transaction.events.unwritten.push(event(&transaction.tenant));
        }
    }

    /// Adds events to the commit. The caller knows that they are wanted.
    pub fn report_all(&mut self, events: Vec<NewEvent>) {
        if let Ok(transaction) = self.transaction("events.report") {
            transaction.events.unwritten.extend(events);
        }
    }
}

impl Database {
    /// The tenants that have pending events here.
    pub async fn tenants_with_pending_events(&self) -> Result<Vec<Slug>, StoreError> {
        let tenants: Vec<String> = self
            .run_without_ping("pending_events.tenants", async |connection| {
                query_scalar(TENANTS).fetch_all(connection).await
            })
            .await?;
        Ok(tenants.iter().filter_map(|tenant| Slug::parse(tenant).ok()).collect())
    }

    /// The oldest pending events of a tenant, with their positions.
    pub async fn pending_events(
        &self,
        tenant: &Slug,
        limit: u16,
    ) -> Result<Vec<(i64, TenantEvent)>, StoreError> {
        let read = |row: PgRow| Ok((row.try_get("position")?, TenantEvent::read(&row)?));
        let query = query(OLDEST).bind(tenant.as_str()).bind(i64::from(limit)).try_map(read);
        self.run_without_ping("pending_events.oldest", async |connection| query.fetch_all(connection).await)
            .await
    }

    /// Deletes events that have been numbered.
    pub async fn delete_pending_events(&self, tenant: &Slug, positions: &[i64]) -> Result<(), StoreError> {
        let query = query(DELETE).bind(tenant.as_str()).bind(positions);
        self.run("pending_events.delete", async |connection| query.execute(connection).await).await.map(drop)
    }
}
