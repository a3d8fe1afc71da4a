//! Finds out which `SECRETBOX_MASTER_KEY` sealed the secrets in a user database. The statement names no tenant. It
//! reads only the key ids at the beginning of sealed values (`crypto::sealed`), nothing about a user.

use sqlx::postgres::PgExecutor;

use crate::database::Database;
use crate::error::StoreError;

/// Whether another key sealed most of some rows. Checks second factors, or mails if there are none. Mails are a weak
/// sign: they last for minutes, and a node with a wrong key writes them too.
const IS_OTHER: &str = "WITH factors AS (SELECT split_part(secret, ':', 2) = ANY($1) AS own FROM totp_factors LIMIT 100), \
    mails AS (SELECT split_part(sealed, ':', 2) = ANY($1) AS own FROM mail_outbox WHERE sealed <> '' LIMIT 100), \
    seen AS (SELECT own FROM factors UNION ALL SELECT own FROM mails WHERE NOT EXISTS (SELECT FROM factors)) \
    SELECT count(*) FILTER (WHERE own) * 2 < count(*) FROM seen";

impl Database {
    /// Whether the second factors, or else the mails, were sealed with another master key than those with these ids.
    pub async fn is_sealed_with_another_key(&self, key_ids: &[String]) -> Result<bool, StoreError> {
        self.run("master_keys.is_sealed_with_another_key", async |connection| {
            is_sealed_with_another_key(connection, key_ids).await
        })
        .await
    }
}

pub(crate) async fn is_sealed_with_another_key(
    connection: impl PgExecutor<'_>,
    key_ids: &[String],
) -> sqlx::Result<bool> {
    sqlx::query_scalar(IS_OTHER).bind(key_ids).fetch_one(connection).await
}
