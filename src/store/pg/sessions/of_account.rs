//! The live sessions of an account, for its owner and for administrators. A session is either a refresh token family
//! or a browser session.

use hellojohn_control::Timestamp;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::login::first_factor::is_impersonation;
use hellojohn_domain::sessions::refresh_token::{
    Authentication, FamilyId, RevocationReason, Session, SessionKind,
};
use sqlx::Row as _;
use sqlx::postgres::PgRow;

use super::refresh_tokens::END_ONE;
use crate::error::StoreError;
use crate::pg::rows::{DomainRow, moment, optional_parsed, parsed, read_row, to_db};
use crate::unit_of_work::UnitOfWork;

/// The sessions of the unit of work's tenant.
#[derive(Debug)]
pub struct UserSessions<'a>(pub(crate) &'a mut UnitOfWork);

// The newest token of a family shows the last refresh, and the family ends with it. For a client that redeemed a
// code, the device is known from the browser in which the code was granted.
const OF_USER: &str = "SELECT false AS browser, f.id, f.grant_type, f.client_id, COALESCE(f.user_agent, \
        (SELECT s.user_agent FROM browser_sessions s WHERE s.tenant = f.tenant AND s.user_id = f.user_id \
            AND COALESCE(s.sid, s.id) = f.browser_session ORDER BY s.created_at DESC LIMIT 1)) AS user_agent, \
        f.amr, f.created_at, f.expires_at, COALESCE(f.refreshed_at, t.created_at, f.created_at) AS last_used_at, f.ip \
    FROM token_families f \
    LEFT JOIN LATERAL (SELECT created_at, expires_at FROM refresh_tokens t WHERE t.tenant = f.tenant AND t.family_id = f.id \
        AND f.generation IS NULL ORDER BY created_at DESC, used_at DESC NULLS FIRST LIMIT 1) AS t ON true \
    WHERE f.tenant = $1 AND f.user_id = $2 AND f.revoked_at IS NULL \
        AND COALESCE(f.token_expires_at, t.expires_at, f.expires_at) > $3 \
        AND f.api_key_hash IS NULL AND ($4::uuid IS NULL OR f.id > $4) \
    UNION ALL SELECT true, b.id, 'login', b.client_id, b.user_agent, b.amr, b.created_at, b.expires_at, \
        b.last_used_at, b.ip \
    FROM browser_sessions b \
    WHERE b.tenant = $1 AND b.user_id = $2 AND b.revoked_at IS NULL AND b.expires_at > $3 \
        AND ($4::uuid IS NULL OR b.id > $4) \
    ORDER BY id LIMIT $5";

const AUTHENTICATION: &str = "SELECT amr, auth_time, provenance FROM token_families \
    WHERE tenant = $1 AND user_id = $2 AND id = $3 AND revoked_at IS NULL AND expires_at > $4 \
    UNION ALL SELECT amr, auth_time, provenance FROM browser_sessions \
    WHERE tenant = $1 AND user_id = $2 AND id = $3 AND revoked_at IS NULL AND expires_at > $4";

impl DomainRow for Session {
    fn read(row: &PgRow) -> sqlx::Result<Self> {
        let amr: Vec<String> = row.try_get("amr")?;
        Ok(Self {
            id: FamilyId(row.try_get("id")?),
            kind: if row.try_get("browser")? { SessionKind::Browser } else { SessionKind::Tokens },
            grant: parsed(row, "grant_type")?,
            client_id: optional_parsed(row, "client_id")?,
            user_agent: row.try_get("user_agent")?,
            // That of an impersonator is not the user's data.
            ip: if is_impersonation(&amr) { None } else { row.try_get("ip")? },
            amr,
            created_at: moment(row, "created_at")?,
            last_used_at: moment(row, "last_used_at")?,
            expires_at: moment(row, "expires_at")?,
        })
    }
}

impl UserSessions<'_> {
    /// At most `limit` sessions of the account that are live at `now`, by identifier, after `after`.
    pub async fn of_user(
        &mut self,
        user: UserId,
        now: Timestamp,
        after: Option<FamilyId>,
        limit: usize,
    ) -> Result<Vec<Session>, StoreError> {
        let (connection, tenant, call) = self.0.call("sessions.of_user")?;
        let query = sqlx::query(OF_USER)
            .bind(tenant.as_str())
            .bind(user.0)
            .bind(to_db(now))
            .bind(after.map(|after| after.0))
            .bind(i64::try_from(limit).unwrap_or(i64::MAX));
        call.run(query.try_map(read_row).fetch_all(connection)).await
    }

    /// How and when the user of a live session logged in, for either kind.
    pub async fn authentication(
        &mut self,
        user: UserId,
        session: FamilyId,
        now: Timestamp,
    ) -> Result<Option<Authentication>, StoreError> {
        let (connection, tenant, call) = self.0.call("sessions.authentication")?;
        let query =
            sqlx::query(AUTHENTICATION).bind(tenant.as_str()).bind(user.0).bind(session.0).bind(to_db(now));
        call.run(query.try_map(read_row).fetch_optional(connection)).await
    }

    /// Ends a session of the account, and with a browser session what was granted in it. False if it is not live at
    /// `now`. Lock the account's row first.
    pub async fn end(
        &mut self,
        user: UserId,
        session: FamilyId,
        now: Timestamp,
        reason: RevocationReason,
    ) -> Result<bool, StoreError> {
        let (connection, tenant, call) = self.0.call("sessions.end")?;
        let query = sqlx::query_scalar(END_ONE)
            .bind(tenant.as_str())
            .bind(user.0)
            .bind(session.0)
            .bind(to_db(now))
            .bind(reason.as_str());
        let ended: Vec<bool> = call.run(query.fetch_all(connection)).await?;
        if self.0.count_ended_sessions(&ended) == 1 {
            return Ok(true);
        }
        let Some(sid) = self.0.browser_sessions().sid_of(user, session, now).await? else { return Ok(false) };
        self.0.refresh_tokens().revoke_of_browser_session(sid, now, reason).await?;
        self.0.browser_sessions().end(user, session, now, reason).await
    }
}
