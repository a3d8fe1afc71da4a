//! Stores the codes of users who return to an application. One statement serves many callers.
//!
//! It skips locked accounts and consents, because one wait would delay all callers.

use std::sync::Arc;

use hellojohn_control::Timestamp;
use hellojohn_domain::accounts::user::User;
use hellojohn_domain::oauth::authorization_code::AuthorizationCode;
use hellojohn_domain::sessions::refresh_token::TokenHash;
use sqlx::types::Json;

use super::{authorizer_ids, insert_code};
use crate::database::Database;
use crate::error::StoreError;
use crate::pg::audit::{AuditRow, bind_events, event_arrays, event_columns, insert_events};
use crate::pg::batched_query::{BatchedAnswer, BatchedQuery, QueryBatch, array_of, has_rows, is_made};
use crate::pg::deferred_writes::BoundQuery;
use crate::pg::rows::{joined_scope, to_db};

/// A new code, and what the decision has read of its account.
#[derive(Debug)]
pub(crate) struct ConsentedCode {
    hash: TokenHash,
    code: AuthorizationCode,
    event: AuditRow,
    updated_at: Timestamp,
    email_verified: bool,
    directory: Option<String>,
}

// Only a locked row is checked as it is now, so the consent is locked too. `refresh_rotation` explains `LIMIT` and `BETWEEN`.
const INSERT: &str = concat!(
    "WITH asked AS (SELECT * FROM unnest(",
    event_arrays!(),
    ", $16::bytea[], $17::uuid[], $18::uuid[], $19::uuid[], $20::uuid[], $21::text[], $22::text[], $23::boolean[], $24::text[], \
        $25::jsonb[], $26::text[], $27::bytea[], $28::timestamptz[], $29::timestamptz[], $30::text[], $31::uuid[], $32::text[], \
        $33::timestamptz[], $34::boolean[], $35::text[]) WITH ORDINALITY AS q (",
    event_columns!(),
    ", hash, user_id, browser_session, family, client_uuid, client, redirect_uri, redirect_uri_sent, scope, resources, nonce, \
        challenge, created_at, expires_at, code_ip, organization, dpop_jkt, updated_at, email_verified, directory, n) \
        LIMIT cardinality($1)), \
    allowed AS (SELECT asked.* FROM asked \
        CROSS JOIN LATERAL (SELECT u.id FROM users u WHERE u.tenant = asked.tenant AND u.id BETWEEN asked.user_id AND asked.user_id \
            AND (u.status = 'active' AND u.updated_at = asked.updated_at AND u.email_verified = asked.email_verified \
                AND u.directory IS NOT DISTINCT FROM asked.directory) IS TRUE \
            ORDER BY u.id LIMIT 1 FOR NO KEY UPDATE SKIP LOCKED) AS u \
        CROSS JOIN LATERAL (SELECT FROM consents c WHERE c.tenant = asked.tenant AND c.user_id = u.id AND c.client_uuid = asked.client_uuid \
            AND (c.revoked_at IS NULL AND c.scopes @> string_to_array(asked.scope, ' ') \
                AND (asked.organization IS NULL AND COALESCE(c.organization_scopes - '*' - 'none', '{}') = '{}' \
                    OR c.organization_scopes -> COALESCE(asked.organization::text, 'none') \
                        ?& string_to_array(asked.scope, ' '))) IS TRUE \
            FOR SHARE SKIP LOCKED) AS consent), \
    made AS (",
    insert_code!(),
    "SELECT tenant, hash, user_id, browser_session, family, client_uuid, client, redirect_uri, redirect_uri_sent, \
        string_to_array(scope, ' '), ARRAY(SELECT jsonb_array_elements_text(resources)), nonce, challenge, created_at, expires_at, \
        code_ip, organization, dpop_jkt FROM allowed), \
    told AS (",
    insert_events!("allowed"),
    ") SELECT n FROM allowed"
);

fn bind_codes(asked: &[ConsentedCode]) -> BoundQuery<'_> {
    bind_events(INSERT, asked.iter().map(|new| &new.event))
        .bind(array_of(asked, |new| new.hash.0.as_slice()))
        .bind(array_of(asked, |new| new.code.user_id.0))
        .bind(array_of(asked, |new| authorizer_ids(&new.code).0))
        .bind(array_of(asked, |new| authorizer_ids(&new.code).1))
        .bind(array_of(asked, |new| new.code.client.uuid))
        .bind(array_of(asked, |new| new.code.client.client_id.as_str()))
        .bind(array_of(asked, |new| new.code.redirect_uri.as_str()))
        .bind(array_of(asked, |new| new.code.redirect_uri_sent))
        .bind(array_of(asked, |new| joined_scope(&new.code.scope)))
        .bind(array_of(asked, |new| Json(&new.code.resources)))
        .bind(array_of(asked, |new| new.code.nonce.as_deref()))
        .bind(array_of(asked, |new| new.code.challenge.as_ref().map(<[u8; 32]>::as_slice)))
        .bind(array_of(asked, |new| to_db(new.code.created_at)))
        .bind(array_of(asked, |new| to_db(new.code.expires_at)))
        .bind(array_of(asked, |new| new.code.ip.map(|ip| ip.to_string())))
        .bind(array_of(asked, |new| new.code.organization.map(|id| id.0)))
        .bind(array_of(asked, |new| new.code.dpop_jkt.as_deref()))
        .bind(array_of(asked, |new| to_db(new.updated_at)))
        .bind(array_of(asked, |new| new.email_verified))
        .bind(array_of(asked, |new| new.directory.as_deref()))
}

impl BatchedQuery for ConsentedCode {
    /// Whether the code was stored.
    type Answer = bool;

    const OPERATION: &str = "authorization_codes.insert_if_consented";

    fn batch(database: &Database) -> &QueryBatch<Self> {
        &database.batches().consented_codes
    }

    async fn ask(database: &Database, asked: &[Self]) -> Result<Vec<BatchedAnswer<bool>>, StoreError> {
        let query = bind_codes(asked);
        let rows = database.fetch_batch(Self::OPERATION, query).await?;
        Ok(has_rows(Self::OPERATION, asked.len(), &rows))
    }
}

impl Database {
    /// Stores a new code with its audit row, which also gives the tenant. False, and nothing is written, if the account is locked
    /// or has changed since `user` was read, or no live consent covers the code's scope.
    pub async fn insert_code_if_consented(
        &self,
        hash: &TokenHash,
        code: &AuthorizationCode,
        user: &User,
        event: AuditRow,
    ) -> Result<bool, Arc<StoreError>> {
        let new = ConsentedCode {
            hash: *hash,
            code: code.clone(),
            event,
            updated_at: user.updated_at,
            email_verified: user.email_verified,
            directory: user.directory.clone(),
        };
        is_made(self.ask_batched(new).await)
    }
}
