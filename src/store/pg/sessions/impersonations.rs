//! The records of impersonations. Each has a browser session of its user with the same id, which `browser_sessions` ends.

use hellojohn_control::Timestamp;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::sessions::browser_session::{BrowserSession, ClientRef};
use hellojohn_domain::sessions::impersonation::Impersonation;
use hellojohn_domain::sessions::refresh_token::{FamilyId, TokenHash};
use sqlx::postgres::PgRow;
use sqlx::{Row as _, query};

use super::browser_sessions::session_columns;
use crate::database::Database;
use crate::error::StoreError;
use crate::pg::health::older_sessions::is_not_void;
use crate::pg::rows::{DomainRow, moment, optional_moment, parsed, read_row, to_db};
use crate::pg::statement::statement;
use crate::unit_of_work::UnitOfWork;

/// The impersonations of the unit of work's tenant.
#[derive(Debug)]
pub struct Impersonations<'a>(&'a mut UnitOfWork);

/// An impersonation, with the email address of its impersonator unless that account is deleted.
#[derive(Debug)]
pub struct ListedImpersonation {
    pub impersonation: Impersonation,
    pub impersonator_email: Option<String>,
}

const INSERT: &str = "INSERT INTO impersonations (tenant, id, user_id, impersonator_id, impersonator_sid, ip, client_uuid, \
    client_id, reason, created_at, expires_at) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11)";

macro_rules! columns {
    () => {
        "i.id, i.user_id, i.impersonator_id, i.impersonator_sid, i.ip, i.client_uuid, i.client_id, i.reason, i.created_at, \
         i.expires_at, i.ended_at"
    };
}

const FIND: &str = concat!(
    "SELECT ",
    columns!(),
    " FROM impersonations i WHERE i.tenant = $1 \
        AND i.id = COALESCE((SELECT browser_session FROM token_families WHERE tenant = $1 AND id = $2), $2)"
);

const OPEN_IN_BROWSER: &str = concat!(
    "SELECT ",
    columns!(),
    " FROM impersonations i WHERE i.ended_at IS NULL AND (i.tenant = $1 AND i.impersonator_sid = $2) IS TRUE"
);

// The oldest first, so that those which have expired are within the limit.
const ALL_OPEN: &str = concat!(
    "SELECT i.tenant, ",
    columns!(),
    " FROM impersonations i WHERE i.ended_at IS NULL ORDER BY i.expires_at LIMIT 1000"
);

const OF_USER: &str = concat!(
    "SELECT ",
    columns!(),
    ", (SELECT email FROM users u WHERE u.tenant = $1 AND u.id = i.impersonator_id) AS impersonator_email \
        FROM impersonations i WHERE i.tenant = $1 AND i.user_id = $2 ORDER BY i.created_at DESC LIMIT 50"
);

const END: &str = "UPDATE impersonations SET ended_at = LEAST($3, expires_at) WHERE tenant = $1 AND id = $2 AND ended_at IS NULL";

const FIND_SESSION: &str = concat!(
    "SELECT ",
    session_columns!(),
    " FROM browser_sessions b WHERE b.tenant = $1 AND b.user_id = $2 \
        AND (COALESCE(b.sid, b.id) = $3 AND b.revoked_at IS NULL) IS TRUE AND ",
    is_not_void!(session)
);

const SET_COOKIE: &str =
    "UPDATE browser_sessions SET token_hash = $3 WHERE tenant = $1 AND id = $2 AND revoked_at IS NULL";

const IS_REFUSED: &str = "SELECT EXISTS (SELECT FROM organization_members m WHERE m.tenant = $1 AND m.user_id = $2 \
    AND (SELECT NOT o.allow_impersonation AND NOT o.is_deleted FROM organizations o WHERE o.tenant = $1 AND o.id = m.organization_id))";

impl DomainRow for Impersonation {
    fn read(row: &PgRow) -> sqlx::Result<Self> {
        Ok(Self {
            id: FamilyId(row.try_get("id")?),
            user_id: UserId(row.try_get("user_id")?),
            impersonator_id: UserId(row.try_get("impersonator_id")?),
            impersonator_sid: FamilyId(row.try_get("impersonator_sid")?),
            ip: parsed(row, "ip")?,
            client: ClientRef { uuid: row.try_get("client_uuid")?, client_id: parsed(row, "client_id")? },
            reason: row.try_get("reason")?,
            created_at: moment(row, "created_at")?,
            expires_at: moment(row, "expires_at")?,
            ended_at: optional_moment(row, "ended_at")?,
        })
    }
}

impl DomainRow for ListedImpersonation {
    fn read(row: &PgRow) -> sqlx::Result<Self> {
        Ok(Self {
            impersonation: Impersonation::read(row)?,
            impersonator_email: row.try_get("impersonator_email")?,
        })
    }
}

impl UnitOfWork {
    pub fn impersonations(&mut self) -> Impersonations<'_> {
        Impersonations(self)
    }
}

impl Impersonations<'_> {
    pub async fn insert(&mut self, new: &Impersonation) -> Result<(), StoreError> {
        statement!(
            self.0,
            "impersonations.insert",
            query(INSERT),
            [
                new.id.0,
                new.user_id.0,
                new.impersonator_id.0,
                new.impersonator_sid.0,
                new.ip.to_string(),
                new.client.uuid,
                new.client.client_id.as_str(),
                &new.reason,
                to_db(new.created_at),
                to_db(new.expires_at)
            ],
            execute
        )
        .map(drop)
    }

    /// The one with this id, or the one in which this token family was granted.
    pub async fn find(&mut self, session: FamilyId) -> Result<Option<Impersonation>, StoreError> {
        let (connection, tenant, call) = self.0.call("impersonations.find")?;
        let query = query(FIND).bind(tenant.as_str()).bind(session.0);
        call.run(query.try_map(read_row).fetch_optional(connection)).await
    }

    /// As [`Self::find`], unless its end was recorded.
    pub async fn find_open(&mut self, session: FamilyId) -> Result<Option<Impersonation>, StoreError> {
        Ok(self.find(session).await?.filter(|found| found.ended_at.is_none()))
    }

    /// Those that were started in the browser session with this `sid`, and whose end was not recorded.
    pub async fn open_in_browser(&mut self, sid: FamilyId) -> Result<Vec<Impersonation>, StoreError> {
        let (connection, tenant, call) = self.0.call("impersonations.open_in_browser")?;
        let query = query(OPEN_IN_BROWSER).bind(tenant.as_str()).bind(sid.0);
        call.run(query.try_map(read_row).fetch_all(connection)).await
    }

    /// The newest 50 of a user.
    pub async fn of_user(&mut self, user: UserId) -> Result<Vec<ListedImpersonation>, StoreError> {
        let (connection, tenant, call) = self.0.call("impersonations.of_user")?;
        let query = query(OF_USER).bind(tenant.as_str()).bind(user.0);
        call.run(query.try_map(read_row).fetch_all(connection)).await
    }

    /// Records the end. The user's row must be locked.
    pub async fn end(&mut self, id: FamilyId, now: Timestamp) -> Result<(), StoreError> {
        statement!(self.0, "impersonations.end", query(END), [id.0, to_db(now)], execute).map(drop)
    }

    /// The browser session of a user with this `sid`, unless it was ended. It may have expired, and is not locked.
    pub async fn find_session(
        &mut self,
        user: UserId,
        sid: FamilyId,
    ) -> Result<Option<BrowserSession>, StoreError> {
        let (connection, tenant, call) = self.0.call("impersonations.find_session")?;
        let query = query(FIND_SESSION).bind(tenant.as_str()).bind(user.0).bind(sid.0);
        call.run(query.try_map(read_row).fetch_optional(connection)).await
    }

    /// Replaces the cookie of an impersonation. False if its session was ended.
    pub async fn set_cookie(&mut self, id: FamilyId, hash: &TokenHash) -> Result<bool, StoreError> {
        let done = statement!(
            self.0,
            "impersonations.set_cookie",
            query(SET_COOKIE),
            [id.0, hash.0.as_slice()],
            execute
        )?;
        Ok(done.rows_affected() == 1)
    }

    /// Whether an organization of the user has opted out.
    pub async fn is_refused_by_organization(&mut self, user: UserId) -> Result<bool, StoreError> {
        statement!(self.0, "impersonations.is_refused", sqlx::query_scalar(IS_REFUSED), [user.0], fetch_one)
    }
}

impl Database {
    /// The impersonations of all tenants whose end was not recorded, each with its tenant.
    pub async fn open_impersonations(&self) -> Result<Vec<(String, Impersonation)>, StoreError> {
        let query =
            query(ALL_OPEN).try_map(|row: PgRow| Ok((row.try_get("tenant")?, Impersonation::read(&row)?)));
        self.run("impersonations.all_open", async |connection| query.fetch_all(connection).await).await
    }
}
