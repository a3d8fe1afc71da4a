//! Devices that accounts were used from, and the pause between notices about new ones.
//!
//! Lock the account's row first, so that concurrent logins see each other's devices.

use std::time::Duration;

use hellojohn_control::Timestamp;
use hellojohn_domain::accounts::user::UserId;
use time::OffsetDateTime;

use crate::error::StoreError;
use crate::pg::rows::{from_db, to_db};
use crate::pg::statement::statement;
use crate::unit_of_work::UnitOfWork;

/// The known devices of the unit of work's tenant.
#[derive(Debug)]
pub struct KnownDevices<'a>(pub(crate) &'a mut UnitOfWork);

/// The hashes of the devices that an account was used from. A login reads them with the second factors.
#[derive(Debug)]
pub struct DeviceHashes(pub(crate) Vec<[u8; 32]>);

impl DeviceHashes {
    pub fn contains(&self, device: &[u8; 32]) -> bool {
        self.0.contains(device)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

const FORGET: &str = "DELETE FROM known_devices WHERE tenant = $1 AND user_id = $2 AND device = $3";

const FORGET_OLDEST: &str = "DELETE FROM known_devices WHERE tenant = $1 AND user_id = $2 AND device = ANY(ARRAY( \
    SELECT device FROM known_devices WHERE tenant = $1 AND user_id = $2 ORDER BY seen_at DESC, device OFFSET $3::integer))";

const REMEMBER: &str = "INSERT INTO known_devices (tenant, user_id, device, seen_at, expires_at) VALUES ($1, $2, $3, $4, $5) \
    ON CONFLICT (tenant, user_id, device) DO UPDATE SET seen_at = $4, expires_at = $5";

// If the last notice is old enough, the next one is due now. If not, one more is due at the end of the pause, unless
// one already waits. A time more than two pauses ahead comes from a wrong clock and must not suppress notices until
// then.
const NEXT_NOTICE: &str = "UPDATE users SET device_notice_at = CASE \
        WHEN device_notice_at <= $3::timestamptz AND device_notice_at + $4::bigint * interval '1 second' > $3::timestamptz \
            THEN device_notice_at + $4::bigint * interval '1 second' \
        ELSE $3::timestamptz END \
    WHERE tenant = $1 AND id = $2 AND (device_notice_at IS NULL OR device_notice_at <= $3::timestamptz \
        OR device_notice_at > $3::timestamptz + 2 * $4::bigint * interval '1 second') \
    RETURNING device_notice_at";

/// Most devices that are remembered for an account.
const MAX_DEVICES: u8 = 50;

impl KnownDevices<'_> {
    /// Deletes one entry.
    pub async fn forget(&mut self, user: UserId, device: &[u8; 32]) -> Result<(), StoreError> {
        let (connection, tenant, call) = self.0.call("known_devices.forget")?;
        let query = sqlx::query(FORGET).bind(tenant.as_str()).bind(user.0).bind(device.as_slice());
        call.run(query.execute(connection)).await.map(drop)
    }

    /// Stores that the account was used from `device`, until `until`, as a deferred write. Keeps the 50 most recent devices.
    pub async fn remember(
        &mut self,
        user: UserId,
        (device, known): (&[u8; 32], &DeviceHashes),
        now: Timestamp,
        until: Timestamp,
    ) -> Result<(), StoreError> {
        if known.0.len() >= usize::from(MAX_DEVICES) && !known.contains(device) {
            let kept = i32::from(MAX_DEVICES) - 1;
            statement!(
                self.0,
                "known_devices.forget_oldest",
                sqlx::query(FORGET_OLDEST),
                [user.0, kept],
                execute
            )?;
        }
        self.0.defer("known_devices.remember", REMEMBER, |query, tenant| {
            query
                .bind(tenant.as_str())
                .bind(user.0)
                .bind(device.as_slice())
                .bind(to_db(now))
                .bind(to_db(until))
        })
    }

    /// When a notice written at `now` may be sent, with a `pause` (whole seconds) between two notices. Reserves that
    /// time. `None` if a notice already waits for the end of a pause; then none may be written.
    pub async fn next_notice(
        &mut self,
        user: UserId,
        now: Timestamp,
        pause: Duration,
    ) -> Result<Option<Timestamp>, StoreError> {
        let (connection, tenant, call) = self.0.call("known_devices.next_notice")?;
        let query = sqlx::query_scalar(NEXT_NOTICE)
            .bind(tenant.as_str())
            .bind(user.0)
            .bind(to_db(now))
            .bind(i64::try_from(pause.as_secs()).unwrap_or(i64::MAX));
        let due: Option<OffsetDateTime> = call.run(query.fetch_optional(connection)).await?;
        Ok(due.map(from_db))
    }
}
