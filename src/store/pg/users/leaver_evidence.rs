//! What the database knows of the applications that a user has opened, and of the logouts there.

use hellojohn_control::Timestamp;
use hellojohn_domain::accounts::user::UserId;
use sqlx::postgres::PgRow;
use sqlx::{FromRow, Row as _, query_as};
use uuid::Uuid;

use crate::error::StoreError;
use crate::pg::rows::{moment, optional_moment, to_db};
use crate::pg::sessions::of_account::UserSessions;
use crate::pg::statement::statement;

/// A client that a user has opened.
#[derive(Debug, Default)]
pub struct OpenedClient {
    pub client_id: String,
    /// `None` if only a consent is left.
    pub last_used_at: Option<Timestamp>,
    pub last_token_at: Option<Timestamp>,
    pub has_session: bool,
    /// A session began while the client had no URL for logout notices.
    pub has_untold_session: bool,
}

/// The logout notices of one user at one client.
#[derive(Debug)]
pub struct ClientLogouts {
    pub client_uuid: Uuid,
    /// When the session of the newest one ended.
    pub ended_at: Timestamp,
    /// One was given up.
    pub has_failed: bool,
    /// One is still being sent.
    pub is_pending: bool,
}

// Audit rows and families expire. A consent stays, so it stands for older uses.
const OPENED: &str = "SELECT client_id, max(used_at) AS last_used_at, max(used_at) FILTER (WHERE is_token) AS last_token_at, \
        bool_or(is_live) AS has_session, bool_or(is_untold) AS has_untold_session FROM ( \
    SELECT client_id, at AS used_at, action <> 'client.authorize' AS is_token, false AS is_live, false AS is_untold \
        FROM audit_events WHERE tenant = $1 AND actor = $3 AND outcome = 'ok' \
        AND action IN ('client.authorize', 'code.redeem', 'token.refresh') \
    UNION ALL SELECT f.client_id, GREATEST(f.created_at, COALESCE(f.refreshed_at, \
            (SELECT max(t.created_at) FROM refresh_tokens t WHERE t.tenant = f.tenant AND t.family_id = f.id))), \
        true, f.revoked_at IS NULL AND f.expires_at > $4, NOT f.hears_logout \
        FROM token_families f WHERE f.tenant = $1 AND f.user_id = $2 AND f.api_key_hash IS NULL \
            AND f.amr[1] IS DISTINCT FROM 'urn:hellojohn:impersonation' \
    UNION ALL SELECT client_id, NULL::timestamptz, false, false, false FROM consents WHERE tenant = $1 AND user_id = $2) uses \
    WHERE client_id <> '_console' GROUP BY client_id";

const LOGOUTS: &str = "SELECT client_uuid, max(ended_at) AS ended_at, bool_or(has_failed) AS has_failed, \
        bool_or(is_pending) AS is_pending FROM ( \
    SELECT client_uuid, ended_at, has_failed, false AS is_pending FROM logout_results WHERE tenant = $1 AND user_id = $2 \
    UNION ALL SELECT client_uuid, created_at, false, true FROM logout_outbox WHERE tenant = $1 AND user_id = $2) notices \
    GROUP BY client_uuid";

impl UserSessions<'_> {
    /// The clients that the user has opened, also those that are deleted by now.
    pub async fn opened_clients(
        &mut self,
        user: UserId,
        now: Timestamp,
    ) -> Result<Vec<OpenedClient>, StoreError> {
        let actor = format!("{}/{user}", self.0.transaction("sessions.opened_clients")?.tenant);
        statement!(
            self.0,
            "sessions.opened_clients",
            query_as(OPENED),
            [user.0, actor, to_db(now)],
            fetch_all
        )
    }

    /// The user's logout notices at each client that had one.
    pub async fn logouts(&mut self, user: UserId) -> Result<Vec<ClientLogouts>, StoreError> {
        statement!(self.0, "sessions.logouts", query_as(LOGOUTS), [user.0], fetch_all)
    }
}

impl FromRow<'_, PgRow> for OpenedClient {
    fn from_row(row: &PgRow) -> sqlx::Result<Self> {
        Ok(Self {
            client_id: row.try_get("client_id")?,
            last_used_at: optional_moment(row, "last_used_at")?,
            last_token_at: optional_moment(row, "last_token_at")?,
            has_session: row.try_get("has_session")?,
            has_untold_session: row.try_get("has_untold_session")?,
        })
    }
}

impl FromRow<'_, PgRow> for ClientLogouts {
    fn from_row(row: &PgRow) -> sqlx::Result<Self> {
        Ok(Self {
            client_uuid: row.try_get("client_uuid")?,
            ended_at: moment(row, "ended_at")?,
            has_failed: row.try_get("has_failed")?,
            is_pending: row.try_get("is_pending")?,
        })
    }
}
