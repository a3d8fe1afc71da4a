//! Pushed authorization requests (RFC 9126). A row holds a request that can be opened, or marks one as spent.
//!
//! Order of locks: account, then request.

use hellojohn_control::Timestamp;
use hellojohn_domain::sessions::refresh_token::FamilyId;
use uuid::Uuid;

use crate::error::StoreError;
use crate::pg::rows::to_db;
use crate::pg::statement::statement;
use crate::unit_of_work::UnitOfWork;

/// The pushed requests of the unit of work's tenant.
#[derive(Debug)]
pub struct PushedRequests<'a>(pub(crate) &'a mut UnitOfWork);

/// Anybody can push requests for a public client.
const MAX_OPEN_PER_CLIENT: i64 = 10_000;

const INSERT: &str = "INSERT INTO pushed_requests (tenant, id, client_uuid, parameters, expires_at) \
    SELECT $1, $2, $3, $4, $5 WHERE (SELECT count(*) FROM pushed_requests \
        WHERE tenant = $1 AND client_uuid = $3 AND parameters IS NOT NULL AND expires_at > $6) < $7";

const FIND_OPEN: &str = "SELECT parameters FROM pushed_requests \
    WHERE tenant = $1 AND id = $2 AND client_uuid = $3 AND parameters IS NOT NULL AND expires_at > $4";

// A login can take longer than the row of its request lasts.
const SPEND: &str = "INSERT INTO pushed_requests AS p (tenant, id, client_uuid, expires_at, spent_in, open_until) \
    VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT (tenant, id) \
    DO UPDATE SET parameters = NULL, expires_at = $4, spent_in = $5, open_until = COALESCE(p.open_until, $6) \
    WHERE p.parameters IS NOT NULL OR (p.spent_in = $5 AND p.open_until > $7)";

impl PushedRequests<'_> {
    /// False if the client has too many open requests.
    pub async fn insert(
        &mut self,
        id: Uuid,
        client: Uuid,
        parameters: &str,
        now: Timestamp,
        expires_at: Timestamp,
    ) -> Result<bool, StoreError> {
        let done = statement!(
            self.0,
            "pushed_requests.insert",
            sqlx::query(INSERT),
            [id, client, parameters, to_db(expires_at), to_db(now), MAX_OPEN_PER_CLIENT],
            execute
        )?;
        Ok(done.rows_affected() == 1)
    }

    /// The query of the client's request, unless it has expired or is spent.
    pub async fn find_open(
        &mut self,
        id: Uuid,
        client: Uuid,
        now: Timestamp,
    ) -> Result<Option<String>, StoreError> {
        statement!(
            self.0,
            "pushed_requests.find_open",
            sqlx::query_scalar(FIND_OPEN),
            [id, client, to_db(now)],
            fetch_optional
        )
    }

    /// Marks the request as spent, and keeps the mark until `end`. False if it was spent before, unless that
    /// was in the same session, and `open_until` of the first time has not passed.
    pub async fn spend(
        &mut self,
        (id, client): (Uuid, Uuid),
        session: FamilyId,
        now: Timestamp,
        open_until: Timestamp,
        end: Timestamp,
    ) -> Result<bool, StoreError> {
        let done = statement!(
            self.0,
            "pushed_requests.spend",
            sqlx::query(SPEND),
            [id, client, to_db(end), session.0, to_db(open_until), to_db(now)],
            execute
        )?;
        Ok(done.rows_affected() == 1)
    }
}
