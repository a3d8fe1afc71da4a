//! Counters that limit mails and text messages. Their table is named after its first use.

use std::time::Duration;

use hellojohn_control::Timestamp;
use sqlx::query_as;

use crate::error::StoreError;
use crate::pg::rows::{from_db, to_db};
use crate::pg::statement::statement;
use crate::unit_of_work::UnitOfWork;

const COUNT: &str = "INSERT INTO sms_counters AS c (tenant, counter, messages, expires_at) VALUES ($1, $2, 1, $4) \
    ON CONFLICT (tenant, counter) DO UPDATE SET messages = CASE WHEN c.expires_at <= $3 THEN 1 ELSE c.messages + 1 END, \
        expires_at = CASE WHEN c.expires_at <= $3 THEN $4 ELSE c.expires_at END \
    RETURNING messages, expires_at";

impl UnitOfWork {
    /// Counts a message. A counter starts anew one `window` after its first message. Returns the count, and when its window ends.
    pub async fn count_message(
        &mut self,
        counter: &[u8],
        window: Duration,
        now: Timestamp,
    ) -> Result<(i64, Timestamp), StoreError> {
        let end = to_db(now.plus(window));
        let (count, end) =
            statement!(self, "messages.count", query_as(COUNT), [counter, to_db(now), end], fetch_one)?;
        Ok((count, from_db(end)))
    }
}
