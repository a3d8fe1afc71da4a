//! The statement of a refresh that uses up no token: it keeps the current one, or replaces one that never arrived.
//! Like a rotation, it changes no indexed column.

use std::net::IpAddr;

use hellojohn_domain::sessions::refresh_token::{CurrentToken, FamilyId, TokenHash};

use super::refresh_tokens::RefreshTokens;
use crate::error::StoreError;
use crate::pg::rows::{joined_scope, to_db};

/// The new state of a family whose current token is unused.
#[derive(Debug, Clone)]
pub struct TokenRenewal {
    pub family: FamilyId,
    /// That of the current token, as it was read.
    pub expected: TokenHash,
    /// It has the family's salt.
    pub next: CurrentToken,
}

const RENEW: &str = "UPDATE token_families SET token_nonce = $4, scope = string_to_array($5, ' '), refreshed_at = $6, \
    token_expires_at = $7, generation = $8, token_hash = $9, audited_ip = COALESCE($10, audited_ip) \
    WHERE tenant = $1 AND id = $2 AND token_hash = $3 AND revoked_at IS NULL";

impl RefreshTokens<'_> {
    /// False, and nothing changes, if the token was replaced or its family revoked meanwhile.
    pub async fn renew(
        &mut self,
        renewal: &TokenRenewal,
        audited_ip: Option<IpAddr>,
    ) -> Result<bool, StoreError> {
        let (connection, tenant, call) = self.0.call("refresh_tokens.renew")?;
        let next = &renewal.next;
        let query = sqlx::query(RENEW)
            .bind(tenant.as_str())
            .bind(renewal.family.0)
            .bind(renewal.expected.0.as_slice())
            .bind(next.nonce.0.as_slice())
            .bind(joined_scope(&next.scope))
            .bind(to_db(next.issued_at))
            .bind(to_db(next.expires_at))
            .bind(i64::from(next.generation))
            .bind(next.hash.0.as_slice())
            .bind(audited_ip.map(|ip| ip.to_string()));
        Ok(call.run(query.execute(connection)).await?.rows_affected() == 1)
    }
}
