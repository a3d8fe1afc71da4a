//! The statements of a refresh token rotation: read the token, then rotate it. Each handles the requests of many
//! callers at once.
//!
//! A rotation locks the family and changes nothing unless family and token are unchanged since they were read. So
//! only one of two rotations of a token takes effect, and a revocation reaches a successor that is being created. The
//! common statement skips locked families, because one wait would delay all callers. A caller whose family was locked
//! tries again alone, and waits.

use std::sync::Arc;

use hellojohn_control::Slug;
use hellojohn_domain::accounts::user::User;
use hellojohn_domain::roles::held_roles::HeldRoles;
use hellojohn_domain::sessions::refresh_token::{RefreshToken, RefreshTokenId, SealedSuccessor, TokenHash};
use sqlx::postgres::{PgArguments, PgRow};
use sqlx::query::Query;
use sqlx::{FromRow, Postgres};

use super::refresh_tokens::{PresentedToken, family_columns, token_columns};
use crate::database::Database;
use crate::error::{Outage, StoreError};
use crate::failover::RequestScope;
use crate::pg::accounts::users::user_columns;
use crate::pg::audit::{AuditRow, bind_events, event_arrays, event_columns, insert_events};
use crate::pg::batched_query::{BatchedAnswer, BatchedQuery, QueryBatch, has_rows, in_places};
use crate::pg::roles::roles_of;
use crate::pg::rows::{DomainRow, joined_scope, to_db};
use crate::unit_of_work::UnitOfWork;

/// The use of a token and its successor.
#[derive(Debug, Clone)]
pub struct TokenRotation {
    pub used: RefreshTokenId,
    /// Its successor, of the same family.
    pub successor: RefreshToken,
    /// Returns the same successor if the token is presented again soon.
    pub overlap: SealedSuccessor,
    /// The audit event, stored in the same statement. Also gives the tenant and the time.
    pub event: AuditRow,
    /// If false, the event gets no row.
    pub is_audited: bool,
}

/// A token that was presented.
#[derive(Debug)]
pub(crate) struct TokenLookup {
    tenant: Slug,
    hash: TokenHash,
    with_roles: bool,
}

/// A presented token with its account.
#[derive(Debug)]
pub struct TokenWithUser {
    pub presented: PresentedToken,
    pub user: User,
    /// If they were asked for. With those that have expired.
    pub roles: Option<HeldRoles>,
}

impl FromRow<'_, PgRow> for TokenWithUser {
    fn from_row(row: &PgRow) -> sqlx::Result<Self> {
        Ok(Self {
            presented: PresentedToken::from_row(row)?,
            user: User::read(row)?,
            roles: DomainRow::read(row)?,
        })
    }
}

// `OFFSET 0` forces a look-up for each row. A plan made while the tables were small would read them completely.
// Only the primary key has an ordered range of ids. For `=`, a table without statistics is read by any index of the tenant.
// The first `LIMIT` cuts nothing off. Without it the generic plan expects ten rows and looks dearer than one for a smaller
// batch, so PostgreSQL plans each execution anew. That takes as long as the statement itself.
const FIND_TOKENS: &str = concat!(
    "SELECT q.n, t.*, f.*, u.*, CASE WHEN q.with_roles THEN ",
    roles_of!("q.tenant", "u.id"),
    " END AS roles FROM (SELECT * FROM unnest($1::text[], $2::bytea[], $3::boolean[]) \
        WITH ORDINALITY AS q (tenant, hash, with_roles, n) LIMIT cardinality($1)) AS q \
     CROSS JOIN LATERAL (SELECT ",
    token_columns!(),
    " FROM refresh_tokens t WHERE t.tenant = q.tenant AND t.token_hash = q.hash OFFSET 0) AS t \
     CROSS JOIN LATERAL (SELECT ",
    family_columns!(),
    " FROM token_families f WHERE f.tenant = q.tenant AND f.id BETWEEN t.family_id AND t.family_id ORDER BY f.id LIMIT 1) AS f \
     CROSS JOIN LATERAL (SELECT ",
    user_columns!(),
    " FROM users WHERE tenant = q.tenant AND id BETWEEN f.f_user_id AND f.f_user_id ORDER BY id LIMIT 1) AS u"
);

// After a wait for a lock PostgreSQL checks the conditions again on the present rows.
// `LIMIT` and `BETWEEN` are as in `FIND_TOKENS`.
macro_rules! rotate {
    ($locked:literal) => {
        concat!(
            "WITH asked AS (SELECT * FROM unnest(",
            event_arrays!(),
            ", $16::uuid[], $17::uuid[], $18::uuid[], $19::bytea[], $20::timestamptz[], $21::bytea[], $22::text[], $23::timestamptz[], \
                $24::timestamptz[], $25::boolean[]) WITH ORDINALITY AS q (",
            event_columns!(),
            ", family, used, successor, sealed, until, hash, scope, created_at, expires_at, is_audited, n) LIMIT cardinality($1)), \
            locked AS (SELECT asked.*, token.place FROM asked CROSS JOIN LATERAL (SELECT revoked_at FROM token_families f \
                WHERE f.tenant = asked.tenant AND f.id BETWEEN asked.family AND asked.family ORDER BY f.id LIMIT 1 FOR UPDATE",
            $locked,
            ") AS family CROSS JOIN LATERAL (SELECT ctid AS place FROM refresh_tokens t \
                WHERE t.tenant = asked.tenant AND t.id = asked.used OFFSET 0) AS token WHERE family.revoked_at IS NULL), \
            used AS (UPDATE refresh_tokens t SET used_at = at, replaced_by = successor, successor_sealed = sealed, overlap_until = until \
                FROM locked WHERE t.ctid = locked.place AND t.used_at IS NULL RETURNING locked.*), \
            made AS (INSERT INTO refresh_tokens (tenant, id, family_id, token_hash, scope, created_at, expires_at) \
                SELECT tenant, successor, family, hash, string_to_array(scope, ' '), created_at, expires_at FROM used), \
            told AS (",
            insert_events!("used WHERE is_audited"),
            ") SELECT n FROM used"
        )
    };
}

const ROTATE: &str = rotate!("");
const ROTATE_SKIP_LOCKED: &str = rotate!(" SKIP LOCKED");

fn bind_rotations<'q>(
    statement: &'static str,
    rotations: &'q [Arc<TokenRotation>],
) -> Query<'q, Postgres, PgArguments> {
    fn all<'q, T>(rotations: &'q [Arc<TokenRotation>], column: impl Fn(&'q TokenRotation) -> T) -> Vec<T> {
        rotations.iter().map(|rotation| column(rotation)).collect()
    }
    bind_events(statement, rotations.iter().map(|rotation| &rotation.event))
        .bind(all(rotations, |rotation| rotation.successor.family_id.0))
        .bind(all(rotations, |rotation| rotation.used.0))
        .bind(all(rotations, |rotation| rotation.successor.id.0))
        .bind(all(rotations, |rotation| rotation.overlap.sealed.as_slice()))
        .bind(all(rotations, |rotation| to_db(rotation.overlap.until)))
        .bind(all(rotations, |rotation| rotation.successor.token_hash.0.as_slice()))
        .bind(all(rotations, |rotation| joined_scope(&rotation.successor.scope)))
        .bind(all(rotations, |rotation| to_db(rotation.successor.created_at)))
        .bind(all(rotations, |rotation| to_db(rotation.successor.expires_at)))
        .bind(all(rotations, |rotation| rotation.is_audited))
}

impl BatchedQuery for TokenLookup {
    type Answer = Option<TokenWithUser>;

    const OPERATION: &str = "exchange.look";

    fn batch(database: &Database) -> &QueryBatch<Self> {
        &database.batches().exchanges
    }

    async fn ask(
        database: &Database,
        requests: &[Self],
    ) -> Result<Vec<BatchedAnswer<Self::Answer>>, StoreError> {
        let tenants: Vec<&str> = requests.iter().map(|request| request.tenant.as_str()).collect();
        let hashes: Vec<&[u8]> = requests.iter().map(|request| request.hash.0.as_slice()).collect();
        let with_roles: Vec<bool> = requests.iter().map(|request| request.with_roles).collect();
        let query = sqlx::query(FIND_TOKENS).bind(tenants).bind(hashes).bind(with_roles);
        let rows = database.fetch_batch(Self::OPERATION, query).await?;
        Ok(in_places(Self::OPERATION, requests.len(), &rows))
    }
}

impl BatchedQuery for Arc<TokenRotation> {
    /// Whether the token was rotated.
    type Answer = bool;

    const OPERATION: &str = "exchange.rotate";

    fn batch(database: &Database) -> &QueryBatch<Self> {
        &database.batches().rotations
    }

    async fn ask(database: &Database, requests: &[Self]) -> Result<Vec<BatchedAnswer<bool>>, StoreError> {
        let query = bind_rotations(ROTATE_SKIP_LOCKED, requests);
        let rows = database.fetch_batch(Self::OPERATION, query).await?;
        Ok(has_rows(Self::OPERATION, requests.len(), &rows))
    }
}

impl Database {
    /// The token with this hash, its family and its account, even if used, expired or revoked.
    pub async fn find_presented_token(
        &self,
        tenant: &Slug,
        hash: TokenHash,
        with_roles: bool,
    ) -> Result<Option<TokenWithUser>, Arc<StoreError>> {
        self.ask_batched(TokenLookup { tenant: tenant.clone(), hash, with_roles }).await
    }

    /// Replaces a token by its successor and stores the audit event, all or nothing. False, and nothing changes, if
    /// the token was used or its family revoked meanwhile.
    ///
    /// # Errors
    /// `Unavailable`: the outcome is unknown; `Internal`.
    pub async fn rotate_refresh_token(&self, rotation: TokenRotation) -> Result<bool, Arc<StoreError>> {
        let rotation = Arc::new(rotation);
        match RequestScope::track_commit(self.ask_batched(Arc::clone(&rotation))).await {
            Ok(true) => Ok(true),
            Err(error) if error.reason().is_some_and(|reason| reason != Outage::TenantClosed) => Err(error),
            // The family was locked, or another rotation in the same statement failed.
            Ok(false) | Err(_) => Box::pin(self.rotate_alone(&rotation)).await.map_err(Arc::new),
        }
    }

    async fn rotate_alone(&self, rotation: &Arc<TokenRotation>) -> Result<bool, StoreError> {
        let query = bind_rotations(ROTATE, std::slice::from_ref(rotation));
        let done =
            self.run("exchange.rotate_alone", async |connection| query.fetch_optional(connection).await);
        Ok(RequestScope::track_commit(done).await?.is_some())
    }
}

impl UnitOfWork {
    /// As [`Database::rotate_refresh_token`], for a rotation that is committed with events.
    pub async fn rotate_refresh_token(&mut self, rotation: TokenRotation) -> Result<bool, StoreError> {
        let rotations = [Arc::new(rotation)];
        let (connection, _, call) = self.call("exchange.rotate_with_events")?;
        Ok(call.run(bind_rotations(ROTATE, &rotations).fetch_optional(connection)).await?.is_some())
    }
}
