//! Browser sessions in PostgreSQL, found by the hash of their cookie's value.
//!
//! An expired session logs nobody in. Its row stays while anything that was granted in it lives, and a logout can end it.
//!
//! Order of locks: account, tokens of mailed links, token families, then browser sessions. `RefreshTokens` runs the
//! statements that end many sessions, together with the revocation of families. Each of them also queues the notices
//! for clients (`outbox`).

use std::collections::BTreeMap;
use std::net::IpAddr;

use hellojohn_control::Timestamp;
use hellojohn_domain::accounts::user::{User, UserId};
use hellojohn_domain::events::{EventType, NewEvent};
use hellojohn_domain::organizations::OrganizationId;
use hellojohn_domain::roles::held_roles::HeldRoles;
use hellojohn_domain::sessions::browser_session::{BrowserSession, ClientRef};
use hellojohn_domain::sessions::refresh_token::{FamilyId, RevocationReason, TokenHash};
use serde_json::{Value, json};
use sqlx::postgres::PgRow;
use sqlx::types::Json;
use sqlx::{FromRow, Row as _};
use uuid::Uuid;

use crate::error::StoreError;
use crate::failover::RequestScope;
use crate::pg::delivery::outbox::{and_notify, and_notify_clients_of_browser};
use crate::pg::health::older_sessions::is_not_void;
use crate::pg::rows::{
    DomainRow, moment, optional_parsed, parsed, provenance, read_row, stored_provenance, to_db,
};
use crate::unit_of_work::UnitOfWork;

/// The browser sessions of the unit of work's tenant.
#[derive(Debug)]
pub struct BrowserSessions<'a>(pub(crate) &'a mut UnitOfWork);

/// A session and its account, read without a lock.
#[derive(Debug)]
pub struct SessionWithUser {
    pub session: BrowserSession,
    pub user: User,
    /// If they were asked for.
    pub roles: Option<UnlockedRoles>,
}

/// Roles that were read without the lock of their account.
#[derive(Debug)]
pub struct UnlockedRoles {
    pub held: HeldRoles,
    /// What a later statement compares under the lock.
    pub(crate) as_read: Value,
}

const INSERT: &str = "INSERT INTO browser_sessions (tenant, id, token_hash, user_id, client_uuid, client_id, amr, \
    auth_time, created_at, expires_at, last_used_at, user_agent, ip, provenance) \
    VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $9, $11, $12, $13)";

const EXTEND: &str = "UPDATE browser_sessions SET expires_at = GREATEST(expires_at, $3) \
    WHERE tenant = $1 AND token_hash = $2 AND revoked_at IS NULL";

const SET_AMR: &str = "UPDATE browser_sessions SET amr = $3 WHERE tenant = $1 AND id = $2";

const CHOOSE_ORGANIZATION: &str = "UPDATE browser_sessions \
    SET chosen_organizations = COALESCE(chosen_organizations, '{}') || jsonb_build_object($3::text, $4::text) \
    WHERE tenant = $1 AND id = $2";

macro_rules! session_columns {
    () => {
        "b.tenant, b.id AS b_id, COALESCE(b.sid, b.id) AS sid, b.user_id, b.client_uuid, b.client_id, b.amr, b.auth_time, \
         b.created_at AS b_created_at, b.last_used_at, b.expires_at, b.chosen_organizations, b.provenance"
    };
}
pub(super) use session_columns;

const FIND: &str = concat!(
    "SELECT ",
    session_columns!(),
    " FROM browser_sessions b WHERE b.tenant = $1 AND b.token_hash = $2 AND b.revoked_at IS NULL AND ",
    is_not_void!(session)
);

macro_rules! find_live {
    () => {
        concat!(
            "SELECT ",
            session_columns!(),
            " FROM browser_sessions b \
             WHERE b.tenant = $1 AND b.id = $2 AND b.revoked_at IS NULL AND b.expires_at > $3 AND ",
            is_not_void!(session)
        )
    };
}

// Locked until the end of the unit of work, so that a concurrent logout waits and sees what was granted meanwhile.
const FIND_LIVE: &str = concat!(find_live!(), " FOR SHARE OF b");

const TOUCH: &str = "UPDATE browser_sessions SET last_used_at = $3 \
    WHERE tenant = $1 AND id = $2 AND last_used_at <= $4 RETURNING set_config('synchronous_commit', 'off', true)";

// Another session takes the place of this one, so no client is told of a logout. The setting tells its event why.
const REPLACE: &str = "UPDATE browser_sessions SET revoked_at = $3, revoke_reason = 'logout' \
    WHERE tenant = $1 AND id = $2 AND revoked_at IS NULL RETURNING set_config('hellojohn.replaced', id::text, true)";

// A SAML provider at which the user has logged in again knows only its new session.
const CONTINUE: &str = "WITH successor AS ( \
        UPDATE browser_sessions SET sid = $4, chosen_organizations = ( \
            SELECT f.chosen_organizations FROM browser_sessions f WHERE f.tenant = $1 AND f.id = $5) \
        WHERE tenant = $1 AND token_hash = $2 AND user_id = $3 RETURNING id) \
    DELETE FROM saml_sessions WHERE tenant = $1 AND user_id = $3 AND is_provider AND sid IN ($4, $5) AND party IN ( \
        SELECT p.party FROM saml_sessions p JOIN successor ON p.sid = successor.id \
        WHERE p.tenant = $1 AND p.user_id = $3 AND p.is_provider)";

const SID: &str = "SELECT COALESCE(sid, id) FROM browser_sessions \
    WHERE tenant = $1 AND user_id = $2 AND id = $3 AND revoked_at IS NULL AND expires_at > $4";

const ID: &str = "SELECT id FROM browser_sessions \
    WHERE tenant = $1 AND user_id = $2 AND COALESCE(sid, id) = $3 AND revoked_at IS NULL";

const END_ONE: &str = concat!(
    "WITH ended AS (UPDATE browser_sessions SET revoked_at = $4, revoke_reason = $5 \
        WHERE tenant = $1 AND user_id = $2 AND id = $3 AND revoked_at IS NULL RETURNING *)",
    and_notify_clients_of_browser!()
);

const DELAY_NOTICE: &str =
    "UPDATE logout_outbox SET next_attempt_at = $4 WHERE tenant = $1 AND session = $2 AND client_uuid = $3";

// All statements that end several sessions lock them by id, as for families, so that they cannot deadlock.
macro_rules! end_several {
    ($now:literal, $reason:literal, $condition:literal) => {
        concat!(
            "WITH ended AS (UPDATE browser_sessions SET revoked_at = ",
            $now,
            ", revoke_reason = ",
            $reason,
            " WHERE tenant = $1 AND id = ANY(ARRAY(SELECT id FROM browser_sessions WHERE tenant = $1 AND revoked_at IS NULL",
            $condition,
            " FOR UPDATE)) RETURNING *)",
            and_notify_clients_of_browser!()
        )
    };
}

pub(super) const END_OF_USER: &str = end_several!("$3", "$4", " AND user_id = $2 ORDER BY id");

pub(super) const END_OTHERS_OF_USER: &str =
    end_several!("$3", "$4", " AND user_id = $2 AND id <> $5 ORDER BY id");

pub(super) const END_OF_PAIR: &str =
    end_several!("$4", "$5", " AND user_id = $2 AND client_id = $3 ORDER BY id");

impl DomainRow for BrowserSession {
    fn read(row: &PgRow) -> sqlx::Result<Self> {
        let (uuid, client_id) = (row.try_get("client_uuid")?, optional_parsed(row, "client_id")?);
        let chosen: Option<Json<BTreeMap<Uuid, OrganizationId>>> = row.try_get("chosen_organizations")?;
        Ok(Self {
            id: FamilyId(row.try_get("b_id")?),
            sid: FamilyId(row.try_get("sid")?),
            tenant: parsed(row, "tenant")?,
            user_id: UserId(row.try_get("user_id")?),
            client: client_id.map(|client_id| ClientRef { uuid, client_id }),
            amr: row.try_get("amr")?,
            auth_time: moment(row, "auth_time")?,
            provenance: provenance(row, "provenance")?,
            created_at: moment(row, "b_created_at")?,
            last_used_at: moment(row, "last_used_at")?,
            expires_at: moment(row, "expires_at")?,
            chosen_organizations: chosen.map_or_default(|chosen| chosen.0),
        })
    }
}

impl DomainRow for Option<UnlockedRoles> {
    fn read(row: &PgRow) -> sqlx::Result<Self> {
        let Some(as_read) = row.try_get::<Option<Value>, _>("roles")? else { return Ok(None) };
        Ok(Some(UnlockedRoles { held: HeldRoles::read(row)?, as_read }))
    }
}

impl FromRow<'_, PgRow> for SessionWithUser {
    fn from_row(row: &PgRow) -> sqlx::Result<Self> {
        Ok(Self { session: BrowserSession::read(row)?, user: User::read(row)?, roles: DomainRow::read(row)? })
    }
}

impl BrowserSessions<'_> {
    /// Starts the session whose cookie has this hash. It must belong to the unit of work's tenant. The account's
    /// owner sees `user_agent` and `ip`. It is a deferred write.
    pub fn insert(
        &mut self,
        hash: &TokenHash,
        session: &BrowserSession,
        user_agent: Option<&str>,
        ip: Option<IpAddr>,
    ) -> Result<(), StoreError> {
        const NAME: &str = "browser_sessions.insert";
        if self.0.tenant() != Some(&session.tenant) {
            return Err(StoreError::internal(NAME, "a session of another tenant"));
        }
        let client = session.client.as_ref();
        self.0.defer(NAME, INSERT, |query, tenant| {
            query
                .bind(tenant.as_str())
                .bind(session.id.0)
                .bind(hash.0.as_slice())
                .bind(session.user_id.0)
                .bind(client.map_or(Uuid::nil(), |client| client.uuid))
                .bind(client.map(|client| client.client_id.as_str()))
                .bind(&session.amr)
                .bind(to_db(session.auth_time))
                .bind(to_db(session.created_at))
                .bind(to_db(session.expires_at))
                .bind(user_agent)
                .bind(ip.map(|ip| ip.to_canonical().to_string()))
                .bind(stored_provenance(session.provenance))
        })?;
        self.0.report(|tenant| NewEvent {
            client_id: client.map(|client| client.client_id.to_string()),
            session_id: Some(session.id.0),
            ..NewEvent::new(
                tenant,
                EventType::SessionStarted,
                Some(session.user_id.0),
                json!({"kind": "browser", "amr": session.amr}),
            )
        });
        Ok(())
    }

    /// Lets a session that was not ended last until `end`, at least.
    pub async fn extend(&mut self, hash: &TokenHash, end: Timestamp) -> Result<(), StoreError> {
        let (connection, tenant, call) = self.0.call("browser_sessions.extend")?;
        let query = sqlx::query(EXTEND).bind(tenant.as_str()).bind(hash.0.as_slice()).bind(to_db(end));
        call.run(query.execute(connection)).await?;
        Ok(())
    }

    /// Replaces the factors that a session has shown.
    pub async fn set_amr(&mut self, id: FamilyId, amr: &[String]) -> Result<(), StoreError> {
        let (connection, tenant, call) = self.0.call("browser_sessions.set_amr")?;
        call.run(sqlx::query(SET_AMR).bind(tenant.as_str()).bind(id.0).bind(amr).execute(connection)).await?;
        Ok(())
    }

    /// Keeps the user's choice of an organization at the client whose document has this id.
    pub async fn choose_organization(
        &mut self,
        id: FamilyId,
        client: Uuid,
        organization: OrganizationId,
    ) -> Result<(), StoreError> {
        self.0.write_deferred("browser_sessions.insert").await?;
        let (connection, tenant, call) = self.0.call("browser_sessions.choose_organization")?;
        let query = sqlx::query(CHOOSE_ORGANIZATION)
            .bind(tenant.as_str())
            .bind(id.0)
            .bind(client.to_string())
            .bind(organization.to_string());
        call.run(query.execute(connection)).await?;
        Ok(())
    }

    /// Lets the logout notice that this unit of work has queued for the client wait until `due`.
    pub async fn delay_notice(
        &mut self,
        sid: FamilyId,
        client: Uuid,
        due: Timestamp,
    ) -> Result<(), StoreError> {
        let (connection, tenant, call) = self.0.call("browser_sessions.delay_notice")?;
        let query = sqlx::query(DELAY_NOTICE).bind(tenant.as_str()).bind(sid.0).bind(client).bind(to_db(due));
        call.run(query.execute(connection)).await?;
        Ok(())
    }

    /// The session for a cookie, if it was not ended. It may have expired.
    pub async fn find_unrevoked(&mut self, hash: &TokenHash) -> Result<Option<BrowserSession>, StoreError> {
        let (connection, tenant, call) = self.0.call("browser_sessions.find")?;
        let query = sqlx::query(FIND).bind(tenant.as_str()).bind(hash.0.as_slice());
        call.run(query.try_map(read_row).fetch_optional(connection)).await
    }

    /// The session, if it was not ended and has not expired at `now`. It is locked until the unit of work ends.
    pub async fn find_live(
        &mut self,
        id: FamilyId,
        now: Timestamp,
    ) -> Result<Option<BrowserSession>, StoreError> {
        let (connection, tenant, call) = self.0.call("browser_sessions.find_live")?;
        // A standby locks no rows, and a token check grants nothing.
        let statement = if RequestScope::checking_server().is_some() { find_live!() } else { FIND_LIVE };
        let query = sqlx::query(statement).bind(tenant.as_str()).bind(id.0).bind(to_db(now));
        call.run(query.try_map(read_row).fetch_optional(connection)).await
    }

    /// Stores a use at `now`, if the last stored one was at `before` or earlier.
    ///
    /// Losing it in a power failure does no harm, so the commit does not wait for the disk. The unit of work must
    /// therefore write nothing else.
    pub async fn touch(&mut self, id: FamilyId, now: Timestamp, before: Timestamp) -> Result<(), StoreError> {
        let (connection, tenant, call) = self.0.call("browser_sessions.touch")?;
        let query = sqlx::query(TOUCH).bind(tenant.as_str()).bind(id.0).bind(to_db(now)).bind(to_db(before));
        call.run(query.execute(connection)).await?;
        Ok(())
    }

    /// Ends the session because `successor` takes its place. If both belong to the same user, the successor keeps
    /// the `sid` that clients know and the chosen organizations, and its end revokes what was granted in either. Nothing
    /// may have been granted in the successor yet.
    pub async fn replace(
        &mut self,
        session: &BrowserSession,
        successor: &TokenHash,
        now: Timestamp,
    ) -> Result<bool, StoreError> {
        let (connection, tenant, call) = self.0.call("browser_sessions.replace")?;
        let query = sqlx::query(REPLACE).bind(tenant.as_str()).bind(session.id.0).bind(to_db(now));
        if call.run(query.execute(connection)).await?.rows_affected() == 0 {
            return Ok(false);
        }
        let (connection, tenant, call) = self.0.call("browser_sessions.continue")?;
        let query = sqlx::query(CONTINUE)
            .bind(tenant.as_str())
            .bind(successor.0.as_slice())
            .bind(session.user_id.0)
            .bind(session.sid.0)
            .bind(session.id.0);
        call.run(query.execute(connection)).await?;
        Ok(true)
    }

    /// The `sid` of a session of the account, if it is live at `now`.
    pub async fn sid_of(
        &mut self,
        user: UserId,
        id: FamilyId,
        now: Timestamp,
    ) -> Result<Option<FamilyId>, StoreError> {
        let (connection, tenant, call) = self.0.call("browser_sessions.sid_of")?;
        let query = sqlx::query_scalar(SID).bind(tenant.as_str()).bind(user.0).bind(id.0).bind(to_db(now));
        let sid: Option<Uuid> = call.run(query.fetch_optional(connection)).await?;
        Ok(sid.map(FamilyId))
    }

    /// The session of the account that clients know by this `sid`, if it was not ended. It may have expired.
    pub async fn id_of(&mut self, user: UserId, sid: FamilyId) -> Result<Option<FamilyId>, StoreError> {
        let (connection, tenant, call) = self.0.call("browser_sessions.id_of")?;
        let query = sqlx::query_scalar(ID).bind(tenant.as_str()).bind(user.0).bind(sid.0);
        let id: Option<Uuid> = call.run(query.fetch_optional(connection)).await?;
        Ok(id.map(FamilyId))
    }

    /// Ends a session of the account, also an expired one. False if it was ended before. First call
    /// `RefreshTokens::revoke_of_browser_session` to revoke what was granted in it.
    pub async fn end(
        &mut self,
        user: UserId,
        id: FamilyId,
        now: Timestamp,
        reason: RevocationReason,
    ) -> Result<bool, StoreError> {
        let (connection, tenant, call) = self.0.call("browser_sessions.end")?;
        let query = sqlx::query_scalar(END_ONE)
            .bind(tenant.as_str())
            .bind(user.0)
            .bind(id.0)
            .bind(to_db(now))
            .bind(reason.as_str());
        let ended: Vec<bool> = call.run(query.fetch_all(connection)).await?;
        Ok(self.0.count_ended_sessions(&ended) == 1)
    }
}
