//! The record of the time that a database has lost, and the end of the sessions that the loss may have revived.

use hellojohn_control::Timestamp;
use hellojohn_domain::databases::lost_time::{LostTime, OlderSessions};
use sqlx::postgres::{PgConnection, PgRow};
use sqlx::{AssertSqlSafe, Executor as _};
use time::OffsetDateTime;
use uuid::Uuid;

use crate::maintenance::SESSIONS;
use crate::ownership::RESTORED_MARK;
use crate::pg::rows::{moment, parsed_by, to_db};
use crate::pg::upkeep::with_tokens::delete_families;
use crate::{Database, StoreError};

/// The row of `jobs` that says when a command has last ended all sessions.
pub(crate) const SESSIONS_ENDED_MARK: &str = "sessions.ended";

/// Rows that one transaction deletes. A family takes its tokens with it.
const PORTION: u32 = 200;

const READ: &str = "SELECT back_to, lost_until, state FROM lost_time";

// A loss that was noticed after this node's last heartbeat is the one that it sees now.
// So is one that ends with that heartbeat, which helps if the former primary's clock was ahead.
const EXTEND: &str = "UPDATE lost_time SET lost_until = GREATEST(lost_until, $1) \
    WHERE noticed_at BETWEEN $1 AND clock_timestamp() OR lost_until > noticed_at AND $1 BETWEEN back_to AND lost_until + interval '5 s'";

// A command that has run since the loss has decided on the sessions. An earlier loss that is still open grows.
const RECORD: &str = "WITH marks AS (SELECT name FROM jobs WHERE name IN ($4, $5) AND next_at BETWEEN $1 AND clock_timestamp()), \
    kept AS (SELECT at FROM node_heartbeats UNION ALL SELECT at FROM commit_probes) \
    INSERT INTO lost_time AS earlier (back_to, lost_until, noticed_at, sessions_before, state) \
    VALUES (COALESCE($6, (SELECT max(at) FROM kept WHERE at < $1), $1), $1, clock_timestamp(), $2, \
        CASE WHEN $4 IN (TABLE marks) THEN 'ended' WHEN $5 IN (TABLE marks) THEN 'kept' ELSE $3 END) \
    ON CONFLICT (is_only) DO UPDATE SET lost_until = $1, noticed_at = excluded.noticed_at, sessions_before = $2, \
        back_to = LEAST(excluded.back_to, CASE WHEN earlier.state IN ('undecided', 'ending') THEN earlier.back_to END), \
        state = CASE WHEN earlier.state = 'ending' THEN 'ending' ELSE excluded.state END";

// The mark keeps a repeated promotion from recording its loss again.
const MARK_PROMOTION: &str = "INSERT INTO jobs VALUES ($1, GREATEST(clock_timestamp(), $2)) ON CONFLICT (name) DO NOTHING RETURNING next_at";

const DECIDE: &str =
    "UPDATE lost_time SET state = $1 WHERE state = 'undecided' RETURNING back_to, lost_until, state";

const ENDING: &str = "SELECT sessions_before FROM lost_time WHERE state = 'ending'";

// Tokens of `client_credentials` have no session. The nil id stands for all clients.
const FINISH: &str = "WITH revoked AS (INSERT INTO client_revocations AS r SELECT tenant, repeat('0', 32)::uuid, $1 FROM tenant_lives \
        ON CONFLICT (tenant, client_uuid) DO UPDATE SET revoked_at = GREATEST(r.revoked_at, $1)) \
    UPDATE lost_time SET state = 'ended' WHERE state = 'ending' AND sessions_before = $1";

fn lost_time_of(row: &PgRow) -> sqlx::Result<LostTime> {
    let state =
        |text: &str| OlderSessions::ALL.into_iter().find(|state| state.as_str() == text).ok_or("unknown");
    Ok(LostTime {
        back_to: moment(row, "back_to")?,
        lost_until: moment(row, "lost_until")?,
        older_sessions: parsed_by(row, "state", state)?,
    })
}

pub(super) async fn read_lost_time(connection: &mut PgConnection) -> sqlx::Result<Option<LostTime>> {
    sqlx::query(READ).fetch_optional(connection).await?.as_ref().map(lost_time_of).transpose()
}

/// Records that a write of `lost` is gone. Returns whether that is news. It needs a transaction.
pub(super) async fn record_lost_time(
    connection: &mut PgConnection,
    lost: Timestamp,
    now: Timestamp,
    sessions: OlderSessions,
) -> sqlx::Result<bool> {
    // All nodes notice it at once.
    connection.execute("LOCK TABLE lost_time IN EXCLUSIVE MODE").await?;
    if connection.execute(sqlx::query(EXTEND).bind(to_db(lost))).await?.rows_affected() > 0 {
        return Ok(false);
    }
    write_loss(connection, None, to_db(lost), now, sessions).await.map(|()| true)
}

/// Without `back_to`, the loss begins at the last heartbeat or probe before `until`.
async fn write_loss(
    connection: &mut PgConnection,
    back_to: Option<Timestamp>,
    until: OffsetDateTime,
    now: Timestamp,
    sessions: OlderSessions,
) -> sqlx::Result<()> {
    let record = sqlx::query(RECORD).bind(until).bind(to_db(now)).bind(sessions.as_str());
    let record = record.bind(SESSIONS_ENDED_MARK).bind(RESTORED_MARK).bind(back_to.map(to_db));
    connection.execute(record).await.map(drop)
}

/// The column by which a row of this table is older than the loss. Rows without one last for minutes, and all of them go.
fn start_column(table: &str) -> Option<&'static str> {
    match table {
        // Tokens that a revived session has got since keep the time of its login.
        "token_families" | "browser_sessions" => Some("LEAST(auth_time, created_at)"),
        "saml_sessions"
        | "authorization_codes"
        | "mail_tokens"
        | "organization_invitations"
        | "organization_keys"
        | "sent_codes"
        | "trusted_devices" => Some("created_at"),
        _ => None,
    }
}

impl Database {
    /// The last loss that a node has recorded.
    pub async fn lost_time(&self) -> Result<Option<LostTime>, StoreError> {
        self.run("lost_time.read", async |connection| read_lost_time(connection).await).await
    }

    /// Records that all writes since `back_to` may be lost, once for each promoted `cluster`. Returns the recorded loss.
    pub async fn record_promotion(
        &self,
        cluster: Uuid,
        back_to: Timestamp,
        now: Timestamp,
    ) -> Result<Option<LostTime>, StoreError> {
        self.run_in_transaction("lost_time.record_promotion", async |connection| {
            let mark = sqlx::query_scalar::<_, OffsetDateTime>(MARK_PROMOTION)
                .bind(format!("promoted.{cluster}"))
                .bind(to_db(back_to));
            if let Some(until) = mark.fetch_optional(&mut *connection).await? {
                write_loss(connection, Some(back_to), until, now, OlderSessions::Undecided).await?;
            }
            read_lost_time(connection).await
        })
        .await
    }

    /// Stores the decision on an undecided loss, and returns that loss.
    pub async fn decide_lost_time(&self, sessions: OlderSessions) -> Result<Option<LostTime>, StoreError> {
        self.run_in_transaction("lost_time.decide", async |connection| {
            let row = sqlx::query(DECIDE).bind(sessions.as_str()).fetch_optional(connection).await?;
            row.as_ref().map(lost_time_of).transpose()
        })
        .await
    }

    /// Deletes the older sessions, if that was decided. It can be interrupted, and run at several nodes.
    pub async fn end_older_sessions(&self) -> Result<(), StoreError> {
        const NAME: &str = "lost_time.end_sessions";
        let ending =
            self.run(NAME, async |connection| sqlx::query_scalar(ENDING).fetch_optional(connection).await);
        let Some::<OffsetDateTime>(before) = ending.await? else { return Ok(()) };
        // Tokens go with their family.
        for table in SESSIONS.iter().filter(|table| **table != "refresh_tokens") {
            let column = start_column(table);
            let rows = format!("{table} WHERE {} <= $1", column.unwrap_or("$1::timestamptz"));
            // A row that is updated meanwhile gets another ctid, so the number of deleted rows does not show the end.
            let statement = if *table == "token_families" {
                let clause = delete_families!("SELECT ctid, tenant, id FROM ? LIMIT $2 FOR UPDATE");
                clause.replace('?', &rows) + "SELECT count(*) FROM portion"
            } else {
                format!(
                    "WITH older AS (SELECT ctid FROM {rows} LIMIT $2), \
                     gone AS (DELETE FROM {table} WHERE ctid = ANY (ARRAY(TABLE older))) SELECT count(*) FROM older"
                )
            };
            let last_portion = if column.is_some() { 0 } else { i64::from(PORTION) - 1 };
            loop {
                let query = sqlx::query_scalar::<_, i64>(AssertSqlSafe(statement.clone()))
                    .bind(before)
                    .bind(i64::from(PORTION));
                if self.run(NAME, async |connection| query.fetch_one(connection).await).await? <= last_portion
                {
                    break;
                }
            }
        }
        self.run(NAME, async |connection| {
            sqlx::query(FINISH).bind(before).execute(connection).await.map(drop)
        })
        .await
    }
}
