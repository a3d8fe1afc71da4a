//! Counts a tenant's users and logins, and keeps the results for large tenants.
//!
//! The counting statements are planned each time, because a small tenant needs another plan than a large one.

use std::ops::Range;
use std::time::Duration;

use hellojohn_control::Timestamp;
use hellojohn_domain::audit::AccountAction;
use hellojohn_domain::users::stats::{DayTallies, LoginCounts, TenantStats, UserCounts, start_of_day};
use serde_json::Value;
use sqlx::types::Json;
use sqlx::{query, query_as, query_scalar};

use crate::error::StoreError;
use crate::pg::factors::tables::all_factors;
use crate::pg::rows::{from_columns, to_db};
use crate::pg::statement::statement;
use crate::unit_of_work::UnitOfWork;

/// The statistics of the unit of work's tenant.
#[derive(Debug)]
pub struct StatsRows<'a>(pub(crate) &'a mut UnitOfWork);

// Only `audit_events_action` has this order. With `action = name`, PostgreSQL may search all events for a rare action.
const EXCEEDS: &str = "SELECT EXISTS (SELECT FROM users WHERE tenant = $1 ORDER BY id OFFSET $4) \
    OR EXISTS (SELECT FROM unnest($2::text[]) AS name, LATERAL (SELECT FROM audit_events \
        WHERE tenant = $1 AND (action, at) >= (name, $3) AND action <= name ORDER BY action, at LIMIT $4 + 1) found OFFSET $4)";

const COUNT_USERS: &str = concat!(
    "SELECT count(*), (SELECT count(*) FROM (SELECT DISTINCT user_id FROM (",
    all_factors!("user_id", "WHERE tenant = $1"),
    ") factors) holders), \
    count(*) FILTER (WHERE last_login_at >= $2), count(*) FILTER (WHERE last_login_at >= $3), \
    count(*) FILTER (WHERE last_login_at >= $4) FROM users WHERE tenant = $1"
);

const COUNT_LOGINS: &str = "SELECT ((at AT TIME ZONE 'UTC')::date - date '1970-01-01')::bigint AS day, client_id, reason, \
    count(*) FILTER (WHERE outcome = 'ok' AND action = 'user.login') AS logins, \
    count(*) FILTER (WHERE outcome = 'ok' AND action = 'client.authorize') AS authorizations, \
    count(*) FILTER (WHERE outcome = 'refused') AS refusals \
    FROM audit_events WHERE tenant = $1 AND action = ANY($2) AND at >= $3 AND at < $4 GROUP BY 1, 2, 3";

const SUMMARY: &str = "SELECT summary FROM tenant_stats WHERE tenant = $1 AND summary IS NOT NULL";

// A claim far in the future is that of a wrong clock.
const CLAIM: &str = "INSERT INTO tenant_stats AS s (tenant, claimed_at) VALUES ($1, $2) \
    ON CONFLICT (tenant) DO UPDATE SET claimed_at = $2 WHERE abs(date_part('epoch', s.claimed_at - $2)) >= $3 \
    RETURNING closed_days";

const SAVE_DAYS: &str = "UPDATE tenant_stats SET closed_days = $3 WHERE tenant = $1 AND claimed_at = $2";

const SAVE_SUMMARY: &str = "UPDATE tenant_stats SET summary = $3 WHERE tenant = $1 AND claimed_at = $2";

struct LoginCountRow {
    day: i64,
    client_id: Option<String>,
    reason: Option<String>,
    logins: i64,
    authorizations: i64,
    refusals: i64,
}

from_columns!(LoginCountRow: day, client_id, reason, logins, authorizations, refusals);

fn counted_actions() -> Vec<&'static str> {
    vec![
        AccountAction::Login.as_str(),
        AccountAction::MfaChallenge.as_str(),
        AccountAction::Authorize.as_str(),
    ]
}

impl StatsRows<'_> {
    /// Whether there are more than `most` users, or more than `most` events to count since `from`.
    pub async fn exceeds(&mut self, most: i64, from: Timestamp) -> Result<bool, StoreError> {
        let query = query_scalar(EXCEEDS).persistent(false);
        statement!(self.0, "stats.exceeds", query, [counted_actions(), to_db(from), most], fetch_one)
    }

    pub async fn count_users(&mut self, today: i64) -> Result<UserCounts, StoreError> {
        let [day, week, month] = [0, 6, 29].map(|back| to_db(start_of_day(today - back)));
        let query = query_as(COUNT_USERS).persistent(false);
        let (total, with_mfa, active_today, active_7_days, active_30_days): (i64, i64, i64, i64, i64) =
            statement!(self.0, "stats.count_users", query, [day, week, month], fetch_one)?;
        Ok(UserCounts { total, with_mfa, active_today, active_7_days, active_30_days })
    }

    /// Adds the logins of a period to `tallies`.
    pub async fn count_logins(
        &mut self,
        period: Range<Timestamp>,
        tallies: &mut DayTallies,
    ) -> Result<(), StoreError> {
        let (from, to) = (to_db(period.start), to_db(period.end));
        let query = query_as(COUNT_LOGINS).persistent(false);
        let rows: Vec<LoginCountRow> =
            statement!(self.0, "stats.count_logins", query, [counted_actions(), from, to], fetch_all)?;
        for LoginCountRow { day, client_id, reason, logins, authorizations, refusals } in rows {
            tallies.entry(day).or_default().record(
                client_id,
                reason,
                LoginCounts { logins, authorizations, refusals },
            );
        }
        Ok(())
    }

    /// The latest complete count. One that this release cannot read counts as missing.
    pub async fn find_summary(&mut self) -> Result<Option<TenantStats>, StoreError> {
        let found: Option<Value> =
            statement!(self.0, "stats.find_summary", query_scalar(SUMMARY), [], fetch_optional)?;
        Ok(found.and_then(|summary| serde_json::from_value(summary).ok()))
    }

    /// Claims the next count and returns the closed days. `None` if a count began within `pause`.
    pub async fn claim(&mut self, now: Timestamp, pause: Duration) -> Result<Option<DayTallies>, StoreError> {
        self.0.lock_generation().await?;
        let found: Option<Value> = statement!(
            self.0,
            "stats.claim",
            query_scalar(CLAIM),
            [to_db(now), pause.as_secs_f64()],
            fetch_optional
        )?;
        Ok(found.map(|days| serde_json::from_value(days).unwrap_or_default()))
    }

    /// Has no effect after a later claim.
    pub async fn save_closed_days(
        &mut self,
        claimed_at: Timestamp,
        days: &DayTallies,
    ) -> Result<(), StoreError> {
        statement!(self.0, "stats.save_days", query(SAVE_DAYS), [to_db(claimed_at), Json(days)], execute)?;
        Ok(())
    }

    /// Has no effect after a later claim.
    pub async fn save_summary(
        &mut self,
        claimed_at: Timestamp,
        stats: &TenantStats,
    ) -> Result<(), StoreError> {
        statement!(
            self.0,
            "stats.save_summary",
            query(SAVE_SUMMARY),
            [to_db(claimed_at), Json(stats)],
            execute
        )?;
        Ok(())
    }
}
