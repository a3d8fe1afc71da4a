//! The statements of a refresh token rotation: read the token, then rotate it. Each handles the requests of many
//! callers at once.
//!
//! A rotation locks the family and changes nothing unless family and token are unchanged since they were read. So
//! only one of two rotations of a token takes effect, and a revocation reaches a successor that is being created. The
//! common statement skips locked families, because one wait would delay all callers. A caller whose family was locked
//! tries again alone, and waits.
//!
//! A rotation of a family's current token changes no indexed column, so PostgreSQL writes no index entry for it (a HOT update).

use std::sync::Arc;

use hellojohn_control::Slug;
use hellojohn_domain::accounts::user::User;
use hellojohn_domain::roles::held_roles::HeldRoles;
use hellojohn_domain::sessions::refresh_token::{FamilyId, KeptToken, RefreshTokenId, SealedSuccessor};
use sqlx::FromRow;
use sqlx::postgres::PgRow;

use super::refresh_tokens::{PresentedToken, TokenLocator, family_columns, join_presented, token_columns};
use crate::database::Database;
use crate::error::{Outage, StoreError};
use crate::failover::RequestScope;
use crate::pg::accounts::users::user_columns;
use crate::pg::audit::{AuditRow, bind_events, event_arrays, event_columns, insert_events};
use crate::pg::batched_query::{BatchedAnswer, BatchedQuery, QueryBatch, array_of, has_rows, in_places};
use crate::pg::deferred_writes::BoundQuery;
use crate::pg::health::older_sessions::is_not_void;
use crate::pg::roles::roles_of;
use crate::pg::rows::{DomainRow, joined_scope, to_db};
use crate::unit_of_work::UnitOfWork;

/// The use of a token and its successor.
#[derive(Debug, Clone)]
pub struct TokenReplacement {
    pub family: FamilyId,
    /// The row of the used token, if it is a stored one.
    pub used_row: Option<RefreshTokenId>,
    pub successor: KeptToken,
    /// For a stored successor. It is returned again if the used token is presented again soon.
    pub overlap: Option<SealedSuccessor>,
}

/// A replacement with its audit event.
#[derive(Debug, Clone)]
pub struct TokenRotation {
    pub replacement: TokenReplacement,
    /// The audit event, stored in the same statement. Also gives the tenant and the time.
    pub event: AuditRow,
    /// If false, the event gets no row.
    pub is_audited: bool,
}

/// A token that was presented.
#[derive(Debug)]
pub(crate) struct TokenLookup {
    tenant: Slug,
    locator: TokenLocator,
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
    " END AS roles FROM (SELECT * FROM unnest($1::text[], $2::bytea[], $3::uuid[], $4::boolean[]) \
        WITH ORDINALITY AS q (tenant, hash, family, with_roles, n) LIMIT cardinality($1)) AS q",
    join_presented!(),
    " CROSS JOIN LATERAL (SELECT ",
    user_columns!(),
    " FROM users WHERE tenant = q.tenant AND id BETWEEN f.f_user_id AND f.f_user_id ORDER BY id LIMIT 1) AS u"
);

// The rotations as `asked`, and as `locked` those whose family is live and one generation behind. A family of stored tokens
// counts as generation 0. After a wait for a lock PostgreSQL checks the conditions again on the present rows.
// `LIMIT` and `BETWEEN` are as in `FIND_TOKENS`.
macro_rules! lock_families {
    ($arrays:literal, $columns:literal, $skip:literal) => {
        concat!(
            "WITH asked AS (SELECT * FROM unnest(",
            event_arrays!(),
            ", $16::uuid[], $17::bigint[], $18::bytea[], $19::bytea[], $20::text[], $21::timestamptz[], $22::timestamptz[], \
                $23::boolean[]",
            $arrays,
            ") WITH ORDINALITY AS q (",
            event_columns!(),
            ", family, generation, hash, nonce, scope, issued_at, expires_at, is_audited",
            $columns,
            ", n) LIMIT cardinality($1)), \
            locked AS (SELECT asked.*, family.place FROM asked CROSS JOIN LATERAL (SELECT ctid AS place, revoked_at, generation \
                FROM token_families f WHERE f.tenant = asked.tenant AND f.id BETWEEN asked.family AND asked.family \
                ORDER BY f.id LIMIT 1 FOR NO KEY UPDATE",
            $skip,
            ") AS family WHERE family.revoked_at IS NULL AND COALESCE(family.generation, 0) = asked.generation - 1), "
        )
    };
}

macro_rules! set_current_token {
    () => {
        "UPDATE token_families f SET generation = r.generation, token_hash = r.hash, token_nonce = r.nonce, \
            scope = string_to_array(r.scope, ' '), refreshed_at = r.issued_at, token_expires_at = r.expires_at, \
            audited_ip = CASE WHEN r.is_audited THEN r.ip ELSE f.audited_ip END"
    };
}

// For the current tokens of families. Of two rotations of one token in a batch, the update takes one.
macro_rules! rotate {
    ($skip:literal) => {
        concat!(
            lock_families!("", "", $skip),
            "done AS (",
            set_current_token!(),
            " FROM locked r WHERE f.ctid = r.place RETURNING r.*), told AS (",
            insert_events!("done WHERE is_audited"),
            ") SELECT n FROM done"
        )
    };
}

// For a batch with stored tokens. One without a stored successor expires, so that version 0.3 refuses it too.
// It must not expire unless its family is updated, which needs a version of that row that this statement sees.
macro_rules! rotate_stored {
    ($skip:literal) => {
        concat!(
            lock_families!(
                ", $24::uuid[], $25::uuid[], $26::bytea[], $27::timestamptz[], $28::bytea[]",
                ", used_row, successor, sealed, until, salt",
                $skip
            ),
            "seen AS (SELECT locked.*, (SELECT ctid FROM refresh_tokens t WHERE t.tenant = locked.tenant AND t.id = locked.used_row) \
                AS token_place FROM locked WHERE (SELECT true FROM token_families f WHERE f.ctid = locked.place)), \
            used AS (UPDATE refresh_tokens t SET used_at = CASE WHEN successor IS NOT NULL THEN at END, replaced_by = successor, \
                successor_sealed = sealed, overlap_until = until, \
                expires_at = CASE WHEN successor IS NULL THEN t.created_at ELSE t.expires_at END \
                FROM seen WHERE t.ctid = seen.token_place AND t.used_at IS NULL RETURNING seen.*), \
            made AS (INSERT INTO refresh_tokens (tenant, id, family_id, token_hash, scope, created_at, expires_at) \
                SELECT tenant, successor, family, hash, string_to_array(scope, ' '), issued_at, expires_at FROM used \
                WHERE successor IS NOT NULL), \
            advanced AS (",
            set_current_token!(),
            ", token_salt = r.salt FROM (SELECT * FROM used WHERE successor IS NULL \
                UNION ALL SELECT * FROM seen WHERE used_row IS NULL) AS r WHERE f.ctid = r.place RETURNING r.*), \
            done AS (SELECT * FROM used WHERE successor IS NOT NULL UNION ALL SELECT * FROM advanced), told AS (",
            insert_events!("done WHERE is_audited"),
            ") SELECT n FROM done"
        )
    };
}

/// The statement for current tokens, and that for a batch with stored ones.
type RotationStatements = [&'static str; 2];

const ROTATE: RotationStatements = [rotate!(""), rotate_stored!("")];
const ROTATE_SKIP_LOCKED: RotationStatements = [rotate!(" SKIP LOCKED"), rotate_stored!(" SKIP LOCKED")];

fn bind_rotations(
    [common, with_stored]: RotationStatements,
    rotations: &[Arc<TokenRotation>],
) -> BoundQuery<'_> {
    fn all<'q, T>(rotations: &'q [Arc<TokenRotation>], column: impl Fn(&'q TokenReplacement) -> T) -> Vec<T> {
        rotations.iter().map(|rotation| column(&rotation.replacement)).collect()
    }
    let has_stored = rotations.iter().any(|rotation| rotation.replacement.used_row.is_some());
    let statement = if has_stored { with_stored } else { common };
    let query = bind_events(statement, rotations.iter().map(|rotation| &rotation.event))
        .bind(all(rotations, |new| new.family.0))
        .bind(all(rotations, |new| new.successor.in_family().map_or(1, |token| i64::from(token.generation))))
        .bind(all(rotations, |new| new.successor.hash().0.as_slice()))
        .bind(all(rotations, |new| new.successor.in_family().map(|token| token.nonce.0.as_slice())))
        .bind(all(rotations, |new| joined_scope(new.successor.scope())))
        .bind(all(rotations, |new| to_db(new.successor.issued_at())))
        .bind(all(rotations, |new| to_db(new.successor.expires_at())))
        .bind(array_of(rotations, |rotation| rotation.is_audited));
    if !has_stored {
        return query;
    }
    query
        .bind(all(rotations, |new| new.used_row.map(|row| row.0)))
        .bind(all(rotations, |new| new.successor.in_row().map(|row| row.id.0)))
        .bind(all(rotations, |new| new.overlap.as_ref().map(|overlap| overlap.sealed.as_slice())))
        .bind(all(rotations, |new| new.overlap.as_ref().map(|overlap| to_db(overlap.until))))
        .bind(all(rotations, |new| new.successor.in_family().map(|token| token.salt.0.as_slice())))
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
        let query = sqlx::query(FIND_TOKENS)
            .bind(array_of(requests, |request| request.tenant.as_str()))
            .bind(array_of(requests, |request| request.locator.hash()))
            .bind(array_of(requests, |request| request.locator.family()))
            .bind(array_of(requests, |request| request.with_roles));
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
    /// The rows that a token leads to and their account, even if it is used, expired or revoked.
    pub async fn find_presented_token(
        &self,
        tenant: &Slug,
        locator: TokenLocator,
        with_roles: bool,
    ) -> Result<Option<TokenWithUser>, Arc<StoreError>> {
        self.ask_batched(TokenLookup { tenant: tenant.clone(), locator, with_roles }).await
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
        let done = self.run_for(&rotation.event.tenant, "exchange.rotate_alone", async |connection| {
            query.fetch_optional(connection).await
        });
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
