//! Who had an email address before, by its keyed hash. The rows expire with the audit's.

use hellojohn_control::Timestamp;
use hellojohn_domain::accounts::user::UserId;
use sqlx::{query, query_scalar};
use uuid::Uuid;

use crate::error::StoreError;
use crate::pg::audit::AuditEvents;
use crate::pg::rows::to_db;
use crate::pg::statement::statement;

const NOTE: &str = "INSERT INTO former_emails (tenant, email_hash, holder, held_until) VALUES ($1, $2, $3, $4) \
    ON CONFLICT (tenant, email_hash, holder) DO UPDATE SET held_until = excluded.held_until";

// A search runs its statements once for each holder.
const HOLDERS: &str = "SELECT holder FROM former_emails WHERE tenant = $1 AND email_hash = ANY($2) \
    GROUP BY holder ORDER BY max(held_until) DESC LIMIT 10";

impl AuditEvents<'_> {
    /// Notes that the user had this email address. The account's row must be locked.
    pub async fn note_former_email(
        &mut self,
        hash: &[u8],
        user: UserId,
        until: Timestamp,
    ) -> Result<(), StoreError> {
        statement!(self.0, "former_emails.note", query(NOTE), [hash, user.0, to_db(until)], execute).map(drop)
    }

    /// The last ten users who had the email address with one of these hashes.
    pub async fn former_holders(&mut self, hashes: Vec<Vec<u8>>) -> Result<Vec<UserId>, StoreError> {
        let holders: Vec<Uuid> =
            statement!(self.0, "former_emails.holders", query_scalar(HOLDERS), [hashes], fetch_all)?;
        Ok(holders.into_iter().map(UserId).collect())
    }
}
