//! The requests of devices (RFC 8628), by the hashes of their codes.
//!
//! Order of locks: account, then request.

use hellojohn_control::Timestamp;
use hellojohn_domain::sessions::refresh_token::TokenHash;
use sqlx::postgres::PgRow;
use sqlx::{FromRow, Row as _};
use uuid::Uuid;

use crate::error::StoreError;
use crate::pg::rows::{hash, moment, to_db};
use crate::unit_of_work::UnitOfWork;

/// The requests of the unit of work's tenant.
#[derive(Debug)]
pub struct DeviceRequests<'a>(pub(crate) &'a mut UnitOfWork);

/// What a device has asked for.
#[derive(Debug)]
pub struct DeviceRequest {
    pub device_hash: TokenHash,
    pub client_uuid: Uuid,
    /// The query of the authorization request.
    pub parameters: String,
    /// `None` until the user answers.
    pub is_allowed: Option<bool>,
    pub expires_at: Timestamp,
}

/// Anybody can start requests for a public client, and each one is a target for guesses.
const MAX_OPEN_PER_CLIENT: i64 = 10_000;

const INSERT: &str = "INSERT INTO device_requests (tenant, device_hash, user_hash, client_uuid, parameters, expires_at) \
    SELECT $1, $2, $3, $4, $5, $6 \
    WHERE (SELECT count(*) FROM device_requests WHERE tenant = $1 AND client_uuid = $4 AND expires_at > $7) < $8 \
    ON CONFLICT DO NOTHING";

const FIND: &str = "SELECT device_hash, client_uuid, parameters, is_allowed, expires_at FROM device_requests \
    WHERE tenant = $1 AND device_hash = $2";

const FIND_LIVE: &str = "SELECT device_hash, client_uuid, parameters, is_allowed, expires_at FROM device_requests \
    WHERE tenant = $1 AND user_hash = $2 AND expires_at > $3";

const ANSWER: &str =
    "UPDATE device_requests SET is_allowed = $3 WHERE tenant = $1 AND user_hash = $2 AND is_allowed IS NULL";

const COUNT_POLL: &str = "UPDATE device_requests SET polled_at = $3 \
    WHERE tenant = $1 AND device_hash = $2 AND (polled_at IS NULL OR polled_at + $4 * interval '1 second' <= $3)";

impl FromRow<'_, PgRow> for DeviceRequest {
    fn from_row(row: &PgRow) -> sqlx::Result<Self> {
        Ok(Self {
            device_hash: TokenHash(hash(row, "device_hash")?),
            client_uuid: row.try_get("client_uuid")?,
            parameters: row.try_get("parameters")?,
            is_allowed: row.try_get("is_allowed")?,
            expires_at: moment(row, "expires_at")?,
        })
    }
}

impl DeviceRequests<'_> {
    /// False if the client has too many requests, or the user code is taken.
    pub async fn insert(
        &mut self,
        user_hash: &[u8; 32],
        request: &DeviceRequest,
        now: Timestamp,
    ) -> Result<bool, StoreError> {
        let (connection, tenant, call) = self.0.call("device_requests.insert")?;
        let query = sqlx::query(INSERT)
            .bind(tenant.as_str())
            .bind(request.device_hash.0.as_slice())
            .bind(user_hash.as_slice())
            .bind(request.client_uuid)
            .bind(&request.parameters)
            .bind(to_db(request.expires_at))
            .bind(to_db(now))
            .bind(MAX_OPEN_PER_CLIENT);
        Ok(call.run(query.execute(connection)).await?.rows_affected() == 1)
    }

    /// The request of a device code, even if it has expired.
    pub async fn find(&mut self, device_hash: &TokenHash) -> Result<Option<DeviceRequest>, StoreError> {
        let (connection, tenant, call) = self.0.call("device_requests.find")?;
        let query = sqlx::query_as(FIND).bind(tenant.as_str()).bind(device_hash.0.as_slice());
        call.run(query.fetch_optional(connection)).await
    }

    /// The request of a user code, unless it has expired.
    pub async fn find_live(
        &mut self,
        user_hash: &[u8; 32],
        now: Timestamp,
    ) -> Result<Option<DeviceRequest>, StoreError> {
        let (connection, tenant, call) = self.0.call("device_requests.find_live")?;
        let query =
            sqlx::query_as(FIND_LIVE).bind(tenant.as_str()).bind(user_hash.as_slice()).bind(to_db(now));
        call.run(query.fetch_optional(connection)).await
    }

    /// False if the request has an answer already.
    pub async fn answer(&mut self, user_hash: &[u8; 32], is_allowed: bool) -> Result<bool, StoreError> {
        let (connection, tenant, call) = self.0.call("device_requests.answer")?;
        let query = sqlx::query(ANSWER).bind(tenant.as_str()).bind(user_hash.as_slice()).bind(is_allowed);
        Ok(call.run(query.execute(connection)).await?.rows_affected() == 1)
    }

    /// False if the last poll that counted was less than `pause_seconds` ago. Such a poll does not count, because a fast
    /// device would otherwise be told to slow down for ever.
    pub async fn count_poll(
        &mut self,
        device_hash: &TokenHash,
        now: Timestamp,
        pause_seconds: u16,
    ) -> Result<bool, StoreError> {
        let (connection, tenant, call) = self.0.call("device_requests.count_poll")?;
        let query = sqlx::query(COUNT_POLL)
            .bind(tenant.as_str())
            .bind(device_hash.0.as_slice())
            .bind(to_db(now))
            .bind(f64::from(pause_seconds));
        Ok(call.run(query.execute(connection)).await?.rows_affected() == 1)
    }
}
