//! Authorization codes in PostgreSQL, stored as hashes.
//!
//! Order of locks: account, then code. A redemption locks the account's row, so of several at the same time only one
//! finds the code unused.
//!
//! Most requests take `batched_issue` and `batched_redemption`, which share statements and wait for no lock.
//! A request that these skip goes on alone: by this module, and by `locked_redemption`.

pub(crate) mod batched_issue;
pub mod batched_redemption;
pub mod locked_redemption;

use hellojohn_control::{ScopeName, Timestamp};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::oauth::authorization_code::{AuthorizationCode, AuthorizingSession, Redemption};
use hellojohn_domain::organizations::OrganizationId;
use hellojohn_domain::sessions::browser_session::ClientRef;
use hellojohn_domain::sessions::refresh_token::{FamilyId, TokenHash};
use sqlx::postgres::PgRow;
use sqlx::{FromRow, Row as _};
use uuid::Uuid;

use crate::error::StoreError;
use crate::pg::rows::{
    all_parsed, hash, moment, optional_moment, optional_parsed, parsed, to_db, undecodable,
};
use crate::unit_of_work::UnitOfWork;

/// The codes of the unit of work's tenant.
#[derive(Debug)]
pub struct AuthorizationCodes<'a>(pub(crate) &'a mut UnitOfWork);

macro_rules! insert_code {
    () => {
        "INSERT INTO authorization_codes (tenant, code_hash, user_id, browser_session, family, client_uuid, client_id, \
         redirect_uri, redirect_uri_sent, scope, resources, nonce, challenge, created_at, expires_at, ip, organization, \
         dpop_jkt) "
    };
}
pub(super) use insert_code;

macro_rules! code_columns {
    () => {
        "user_id, browser_session, family, client_uuid, client_id, redirect_uri, redirect_uri_sent, scope, resources, \
         nonce, challenge, created_at AS issued_at, expires_at, used_at, yielded, ip, organization, dpop_jkt"
    };
}
pub(super) use code_columns;

const INSERT: &str = concat!(
    insert_code!(),
    "VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16, $17, $18)"
);

const FIND: &str =
    concat!("SELECT ", code_columns!(), " FROM authorization_codes WHERE tenant = $1 AND code_hash = $2");

const USE: &str = "UPDATE authorization_codes SET used_at = $3, yielded = $4 \
    WHERE tenant = $1 AND code_hash = $2 AND used_at IS NULL";

/// A code and its use.
pub(super) struct StoredCode(pub(super) AuthorizationCode, pub(super) Redemption);

impl FromRow<'_, PgRow> for StoredCode {
    fn from_row(row: &PgRow) -> sqlx::Result<Self> {
        let authorizer = match (row.try_get("browser_session")?, row.try_get("family")?) {
            (Some(session), None) => AuthorizingSession::Browser(FamilyId(session)),
            (None, Some(family)) => AuthorizingSession::Family(FamilyId(family)),
            (Some(_), Some(_)) | (None, None) => return Err(undecodable("family", "not one session")),
        };
        let challenge: Option<&[u8]> = row.try_get("challenge")?;
        let challenge = challenge.map(|_| hash(row, "challenge")).transpose()?;
        let used = match optional_moment(row, "used_at")? {
            None => Redemption::Unused,
            Some(_) => Redemption::Used(row.try_get::<Option<_>, _>("yielded")?.map(FamilyId)),
        };
        let code = AuthorizationCode {
            user_id: UserId(row.try_get("user_id")?),
            authorizer,
            client: ClientRef { uuid: row.try_get("client_uuid")?, client_id: parsed(row, "client_id")? },
            redirect_uri: row.try_get("redirect_uri")?,
            redirect_uri_sent: row.try_get("redirect_uri_sent")?,
            scope: all_parsed(row, "scope")?,
            resources: row.try_get("resources")?,
            nonce: row.try_get("nonce")?,
            challenge,
            ip: optional_parsed(row, "ip")?,
            organization: row.try_get::<Option<_>, _>("organization")?.map(OrganizationId),
            dpop_jkt: row.try_get("dpop_jkt")?,
            created_at: moment(row, "issued_at")?,
            expires_at: moment(row, "expires_at")?,
        };
        Ok(Self(code, used))
    }
}

/// The values of the columns `browser_session` and `family`.
pub(super) fn authorizer_ids(code: &AuthorizationCode) -> (Option<Uuid>, Option<Uuid>) {
    match code.authorizer {
        AuthorizingSession::Browser(session) => (Some(session.0), None),
        AuthorizingSession::Family(family) => (None, Some(family.0)),
    }
}

impl AuthorizationCodes<'_> {
    /// Stores a new code.
    pub async fn insert(&mut self, hash: &TokenHash, code: &AuthorizationCode) -> Result<(), StoreError> {
        let (connection, tenant, call) = self.0.call("authorization_codes.insert")?;
        let (browser, family) = authorizer_ids(code);
        let scope: Vec<&str> = code.scope.iter().map(ScopeName::as_str).collect();
        let query = sqlx::query(INSERT)
            .bind(tenant.as_str())
            .bind(hash.0.as_slice())
            .bind(code.user_id.0)
            .bind(browser)
            .bind(family)
            .bind(code.client.uuid)
            .bind(code.client.client_id.as_str())
            .bind(&code.redirect_uri)
            .bind(code.redirect_uri_sent)
            .bind(scope)
            .bind(&code.resources)
            .bind(&code.nonce)
            .bind(code.challenge.as_ref().map(<[u8; 32]>::as_slice))
            .bind(to_db(code.created_at))
            .bind(to_db(code.expires_at))
            .bind(code.ip.map(|ip| ip.to_string()))
            .bind(code.organization.map(|id| id.0))
            .bind(&code.dpop_jkt);
        call.run(query.execute(connection)).await?;
        Ok(())
    }

    /// The code with this hash, even if used or expired.
    pub async fn find(
        &mut self,
        hash: &TokenHash,
    ) -> Result<Option<(AuthorizationCode, Redemption)>, StoreError> {
        let (connection, tenant, call) = self.0.call("authorization_codes.find")?;
        let query = sqlx::query_as(FIND).bind(tenant.as_str()).bind(hash.0.as_slice());
        let found: Option<StoredCode> = call.run(query.fetch_optional(connection)).await?;
        Ok(found.map(|StoredCode(code, used)| (code, used)))
    }

    /// Marks a locked code as used, with what it `yielded`, if anything. The write is deferred. If the code was used
    /// before, the unit of work fails.
    pub fn use_up(
        &mut self,
        hash: &TokenHash,
        yielded: Option<FamilyId>,
        now: Timestamp,
    ) -> Result<(), StoreError> {
        self.0.defer("authorization_codes.use_up", USE, |query, tenant| {
            query
                .bind(tenant.as_str())
                .bind(hash.0.as_slice())
                .bind(to_db(now))
                .bind(yielded.map(|family| family.0))
        })
    }
}
