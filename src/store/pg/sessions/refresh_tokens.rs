//! Refresh tokens and their families in PostgreSQL. A family is the session of one user at one client: all refresh
//! tokens since one login. Its row has the current token. A family from before format 8 has a row of `refresh_tokens` for
//! each token, until its next refresh.
//!
//! Order of locks: family, then token; several families by id. A revocation changes only the family. A rotation is
//! one statement that locks the family and checks again that it is live and the token unused. So of two rotations
//! of a token one changes nothing, and a revocation reaches a successor that is being created.
//!
//! Statements that revoke several families also end the related browser sessions, after the families, so that no
//! caller can forget them. The same statements queue the notices for clients that want to know (`outbox`).

use hellojohn_control::{ClientId, ScopeName, Timestamp};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::events::{EventType, NewEvent};
use hellojohn_domain::organizations::OrganizationId;
use hellojohn_domain::sessions::api_key::ApiKeyFate;
use hellojohn_domain::sessions::refresh_token::{
    CurrentToken, FamilyId, KeptToken, RefreshToken, RefreshTokenId, RevocationReason, TokenFamily, TokenHash,
};
use serde_json::json;
use sqlx::postgres::PgRow;
use sqlx::{FromRow, Row as _};
use uuid::Uuid;

use super::browser_sessions;
use crate::error::StoreError;
use crate::pg::delivery::outbox::{and_notify, and_notify_client_of_family};
use crate::pg::health::older_sessions::is_not_void;
use crate::pg::rows::{DomainRow, family_provenance, read_row, to_db};
use crate::unit_of_work::UnitOfWork;

/// The refresh tokens of the unit of work's tenant.
#[derive(Debug)]
pub struct RefreshTokens<'a>(pub(crate) &'a mut UnitOfWork);

/// How a presented token leads to its family.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TokenLocator {
    /// A stored token has this hash.
    Hash(TokenHash),
    /// The token names its family.
    Family(FamilyId),
}

impl TokenLocator {
    pub(super) fn hash(&self) -> Option<&[u8]> {
        if let Self::Hash(hash) = self { Some(hash.0.as_slice()) } else { None }
    }

    pub(super) fn family(&self) -> Option<Uuid> {
        if let Self::Family(family) = self { Some(family.0) } else { None }
    }
}

/// The rows that a presented token leads to. The caller must check that the token belongs to the family.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PresentedToken {
    /// The row of a stored token.
    pub row: Option<RefreshToken>,
    /// The family's current token, unless that is a stored one.
    pub current: Option<CurrentToken>,
    pub family: TokenFamily,
    /// That of the family's newest audited refresh.
    pub audited_ip: Option<String>,
}

impl FromRow<'_, PgRow> for PresentedToken {
    fn from_row(row: &PgRow) -> sqlx::Result<Self> {
        let id: Option<Uuid> = row.try_get("t_id")?;
        Ok(Self {
            row: id.map(|_| RefreshToken::read(row)).transpose()?,
            current: DomainRow::read(row)?,
            family: TokenFamily::read(row)?,
            audited_ip: row.try_get("f_audited_ip")?,
        })
    }
}

/// The event `session.started`.
pub fn event_of_new_family(family: &TokenFamily) -> NewEvent {
    let data = json!({"kind": "tokens", "amr": family.amr});
    NewEvent {
        client_id: Some(family.client_id.to_string()),
        session_id: Some(family.id.0),
        ..NewEvent::new(&family.tenant, EventType::SessionStarted, Some(family.user_id.0), data)
    }
}

/// Sessions that end together, in portions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RevokedSessions {
    /// The families of a client document that are limited neither to their scope nor to a resource.
    WithUserRights(Uuid),
    /// The families of a client document that are limited to their scope, began with a password, and have no browser
    /// session.
    OfPasswordGrant(Uuid),
}

macro_rules! family_columns {
    () => {
        "f.tenant AS f_tenant, f.id AS f_id, f.user_id AS f_user_id, f.client_uuid AS f_client_uuid, \
         f.client_id AS f_client_id, f.amr AS f_amr, f.auth_time AS f_auth_time, f.created_at AS f_created_at, \
         f.expires_at AS f_expires_at, f.revoked_at AS f_revoked_at, f.revoke_reason AS f_revoke_reason, \
         COALESCE(f.origin, f.grant_type) AS f_grant_type, f.browser_session AS f_browser_session, f.resources AS f_resources, \
         f.ip AS f_ip, f.organization AS f_organization, f.dpop_jkt AS f_dpop_jkt, f.provenance AS f_provenance"
    };
}
pub(super) use family_columns;

macro_rules! token_columns {
    () => {
        "t.id AS t_id, t.family_id, t.token_hash, t.scope, t.created_at AS t_created_at, t.expires_at, t.used_at, \
         t.replaced_by, t.successor_sealed, t.overlap_until"
    };
}

// Joins the stored token `t` and the family `f` to each row `q`, which has a tenant and a `TokenLocator`.
// `refresh_rotation` explains `OFFSET` and `BETWEEN`.
macro_rules! join_presented {
    () => {
        concat!(
            " LEFT JOIN LATERAL (SELECT ",
            token_columns!(),
            " FROM refresh_tokens t WHERE q.hash IS NOT NULL AND t.tenant = q.tenant AND t.token_hash = q.hash OFFSET 0) AS t ON true \
             CROSS JOIN LATERAL (SELECT ",
            family_columns!(),
            ", f.generation AS f_generation, f.token_hash AS f_token_hash, f.token_salt AS f_token_salt, \
                f.token_nonce AS f_token_nonce, f.scope AS f_scope, f.refreshed_at AS f_refreshed_at, \
                f.token_expires_at AS f_token_expires_at, f.audited_ip AS f_audited_ip \
                FROM token_families f WHERE f.tenant = q.tenant \
                AND f.id BETWEEN COALESCE(q.family, t.family_id) AND COALESCE(q.family, t.family_id) AND ",
            is_not_void!(session),
            " ORDER BY f.id LIMIT 1) AS f"
        )
    };
}
pub(super) use {join_presented, token_columns};

const INSERT_FAMILY: &str = "INSERT INTO token_families (tenant, id, user_id, client_uuid, client_id, \
    amr, auth_time, created_at, expires_at, grant_type, browser_session, resources, hears_logout, user_agent, ip, \
    organization, dpop_jkt, origin, generation, token_hash, token_salt, token_nonce, scope, refreshed_at, token_expires_at, \
    provenance) \
    VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16, $17, $18, $19, $20, $21, $22, $23, $24, $25, $26)";

const INSERT_TOKEN: &str = "INSERT INTO refresh_tokens (tenant, id, family_id, token_hash, scope, created_at, expires_at) \
    VALUES ($1, $2, $3, $4, $5, $6, $7)";

const FIND_PRESENTED: &str = concat!(
    "SELECT t.*, f.* FROM (SELECT $1::text AS tenant, $2::bytea AS hash, $3::uuid AS family) AS q",
    join_presented!()
);

const FIND: &str =
    concat!("SELECT ", token_columns!(), " FROM refresh_tokens t WHERE t.tenant = $1 AND t.id = $2");

const FIND_FAMILY: &str = concat!(
    "SELECT ",
    family_columns!(),
    " FROM token_families f WHERE f.tenant = $1 AND f.id = $2 AND ",
    is_not_void!(family)
);

const SWITCH: &str = "UPDATE token_families SET organization = $3 WHERE tenant = $1 AND id = $2";

// A client that revokes its own token or uses one twice is not told of a logout.
const REVOKE_FAMILY: &str = concat!(
    "WITH ended AS (UPDATE token_families SET revoked_at = $3, revoke_reason = $4 \
        WHERE tenant = $1 AND id = $2 AND revoked_at IS NULL RETURNING *)",
    and_notify!(
        "tenant, COALESCE(browser_session, id), client_uuid, client_id, user_id, revoked_at, revoked_at \
        FROM ended WHERE hears_logout AND revoke_reason = 'logout'"
    )
);

pub(super) const END_ONE: &str = concat!(
    "WITH ended AS (UPDATE token_families SET revoked_at = $4, revoke_reason = $5 \
        WHERE tenant = $1 AND user_id = $2 AND id = $3 AND revoked_at IS NULL AND expires_at > $4 RETURNING *)",
    and_notify_client_of_family!()
);

// All statements that end several sessions lock them by id first, so that they cannot deadlock.
macro_rules! revoke_several {
    ($now:literal, $reason:literal, $condition:expr) => {
        concat!(
            "WITH locked AS (SELECT id FROM token_families WHERE tenant = $1 AND revoked_at IS NULL",
            $condition,
            " FOR UPDATE), ended AS (UPDATE token_families f SET revoked_at = ",
            $now,
            ", revoke_reason = ",
            $reason,
            " WHERE f.tenant = $1 AND f.id = ANY(ARRAY(TABLE locked)) RETURNING f.*)",
            and_notify_client_of_family!()
        )
    };
}

const REVOKE_ALL_OF_USER: &str = revoke_several!("$3", "$4", " AND user_id = $2 ORDER BY id");
const LOG_OUT_USER: &str =
    revoke_several!("$3", "$4", " AND user_id = $2 AND api_key_hash IS NULL ORDER BY id");

const REVOKE_OTHERS_OF_USER: &str = revoke_several!("$3", "$4", " AND user_id = $2 AND id <> $5 ORDER BY id");
const LOG_OUT_OTHERS_OF_USER: &str =
    revoke_several!("$3", "$4", " AND user_id = $2 AND id <> $5 AND api_key_hash IS NULL ORDER BY id");

// The client of the kept session is not told of a logout, even if the browser has to log in again.
const SPARE: &str = "DELETE FROM logout_outbox o USING token_families f WHERE f.tenant = $1 AND f.id = $2 \
    AND o.tenant = f.tenant AND o.session = f.browser_session AND o.client_uuid = f.client_uuid AND o.attempts = 0";

const REVOKE_OF_PAIR: &str = revoke_several!("$4", "$5", " AND user_id = $2 AND client_id = $3 ORDER BY id");

const REVOKE_WITH_USER_RIGHTS: &str = revoke_several!(
    "$3",
    "$4",
    " AND client_uuid = $2 AND grant_type = 'login' AND cardinality(resources) = 0 ORDER BY id LIMIT $5"
);
const REVOKE_OF_PASSWORD_GRANT: &str = revoke_several!(
    "$3",
    "$4",
    " AND client_uuid = $2 AND grant_type = 'authorization_code' AND browser_session IS NULL AND 'pwd' = ANY(amr) \
     AND api_key_hash IS NULL ORDER BY id LIMIT $5"
);

// Offline access survives the end of the browser session (OpenID Connect Core §11).
macro_rules! and_is_not_offline {
    () => {
        " AND NOT COALESCE(scope @> ARRAY['offline_access'], EXISTS (SELECT 1 FROM refresh_tokens t \
            WHERE t.tenant = token_families.tenant AND t.family_id = token_families.id AND t.scope @> ARRAY['offline_access']))"
    };
}

const REVOKE_OF_BROWSER_SESSION: &str =
    revoke_several!("$3", "$4", concat!(" AND browser_session = $2", and_is_not_offline!(), " ORDER BY id"));

const REVOKE_ALL_OF_BROWSER_SESSION: &str =
    revoke_several!("$3", "$4", " AND browser_session = $2 AND api_key_hash IS NULL ORDER BY id");

const REVOKE_OF_CLIENTS_IN_BROWSER: &str = revoke_several!(
    "$3",
    "$4",
    concat!(" AND browser_session = $2 AND client_uuid = ANY($5)", and_is_not_offline!(), " ORDER BY id")
);

const REVOKE_OF_MEMBER: &str =
    revoke_several!("$3", "$4", " AND organization = $2 AND user_id = $5 ORDER BY id");

impl RefreshTokens<'_> {
    /// Starts a family. It must belong to the unit of work's tenant and not be revoked. `hears_logout`: whether its
    /// client is told when the session ends. The account's owner sees `user_agent`. `first` is its first token, if the
    /// client may refresh.
    ///
    /// The write is deferred: statements before the audit rows or the commit do not see the family.
    pub fn insert_family(
        &mut self,
        family: &TokenFamily,
        first: Option<&KeptToken>,
        hears_logout: bool,
        user_agent: Option<&str>,
    ) -> Result<(), StoreError> {
        const NAME: &str = "refresh_tokens.insert_family";
        if family.tenant != self.0.transaction(NAME)?.tenant || family.revoked.is_some() {
            return Err(StoreError::internal(
                NAME,
                "a family of another tenant, or one that is revoked already",
            ));
        }
        let scope: Vec<&str> = first.into_iter().flat_map(KeptToken::scope).map(ScopeName::as_str).collect();
        let current = first.and_then(KeptToken::in_family);
        self.0.defer(NAME, INSERT_FAMILY, |query, tenant| {
            query
                .bind(tenant.as_str())
                .bind(family.id.0)
                .bind(family.user_id.0)
                .bind(family.client_uuid)
                .bind(family.client_id.as_str())
                .bind(&family.amr)
                .bind(to_db(family.auth_time))
                .bind(to_db(family.created_at))
                .bind(to_db(family.expires_at))
                .bind(family.grant.as_str())
                .bind(family.browser_session.map(|session| session.0))
                .bind(&family.resources)
                .bind(hears_logout)
                .bind(user_agent)
                .bind(family.ip.map(|ip| ip.to_string()))
                .bind(family.organization.map(|id| id.0))
                .bind(&family.dpop_jkt)
                .bind(family.grant.origin())
                .bind(current.map(|token| i64::from(token.generation)))
                .bind(current.map(|token| token.hash.0.as_slice()))
                .bind(current.map(|token| token.salt.0.as_slice()))
                .bind(current.map(|token| token.nonce.0.as_slice()))
                .bind(current.map(|_| scope.as_slice()))
                .bind(current.map(|token| to_db(token.issued_at)))
                .bind(current.map(|token| to_db(token.expires_at)))
                .bind(family_provenance(family))
        })?;
        if let Some(token) = first.and_then(KeptToken::in_row) {
            self.0.defer(NAME, INSERT_TOKEN, |query, tenant| {
                query
                    .bind(tenant.as_str())
                    .bind(token.id.0)
                    .bind(family.id.0)
                    .bind(token.token_hash.0.as_slice())
                    .bind(scope)
                    .bind(to_db(token.created_at))
                    .bind(to_db(token.expires_at))
            })?;
        }
        self.0.report(|_| event_of_new_family(family));
        Ok(())
    }

    /// The rows that a token leads to, even if it is used, expired or revoked.
    pub async fn find_presented(
        &mut self,
        locator: TokenLocator,
    ) -> Result<Option<PresentedToken>, StoreError> {
        let (connection, tenant, call) = self.0.call("refresh_tokens.find_by_hash")?;
        let query =
            sqlx::query_as(FIND_PRESENTED).bind(tenant.as_str()).bind(locator.hash()).bind(locator.family());
        call.run(query.fetch_optional(connection)).await
    }

    /// A token by its row id: used to see whether a successor was used.
    pub async fn find(&mut self, id: RefreshTokenId) -> Result<Option<RefreshToken>, StoreError> {
        let (connection, tenant, call) = self.0.call("refresh_tokens.find")?;
        let query = sqlx::query(FIND).bind(tenant.as_str()).bind(id.0);
        call.run(query.try_map(read_row).fetch_optional(connection)).await
    }

    /// A family by its identifier, the `sid` of an access token.
    pub async fn find_family(&mut self, id: FamilyId) -> Result<Option<TokenFamily>, StoreError> {
        let (connection, tenant, call) = self.0.call("refresh_tokens.find_family")?;
        let query = sqlx::query(FIND_FAMILY).bind(tenant.as_str()).bind(id.0);
        call.run(query.try_map(read_row).fetch_optional(connection)).await
    }

    /// Sets the organization of the family's next tokens.
    pub async fn switch_organization(
        &mut self,
        id: FamilyId,
        organization: OrganizationId,
    ) -> Result<(), StoreError> {
        let (connection, tenant, call) = self.0.call("refresh_tokens.switch_organization")?;
        let query = sqlx::query(SWITCH).bind(tenant.as_str()).bind(id.0).bind(organization.0);
        call.run(query.execute(connection)).await.map(drop)
    }

    /// Revokes one family; false if it is unknown or was revoked before.
    pub async fn revoke_family(
        &mut self,
        id: FamilyId,
        now: Timestamp,
        reason: RevocationReason,
    ) -> Result<bool, StoreError> {
        Ok(self.revoke("refresh_tokens.revoke_family", REVOKE_FAMILY, id.0, now, reason).await? == 1)
    }

    /// Revokes all families and browser sessions of an account and returns their number. Only a logout keeps the API keys.
    ///
    /// Change the account's row first in the same unit of work. Then a concurrent login is either revoked here or
    /// sees the change (see `Users::record_login`).
    pub async fn revoke_all_of_user(
        &mut self,
        user: UserId,
        now: Timestamp,
        reason: RevocationReason,
    ) -> Result<u64, StoreError> {
        let statement = if reason == RevocationReason::LogoutAll { LOG_OUT_USER } else { REVOKE_ALL_OF_USER };
        let families =
            self.revoke("refresh_tokens.revoke_all_of_user", statement, user.0, now, reason).await?;
        let (name, browsers) = ("browser_sessions.end_of_user", browser_sessions::END_OF_USER);
        Ok(families + self.revoke(name, browsers, user.0, now, reason).await?)
    }

    /// Revokes all sessions of an account except one, which is a family or a browser session, and returns their
    /// number. Lock the account's row first, as for [`RefreshTokens::revoke_all_of_user`].
    pub async fn revoke_others_of_user(
        &mut self,
        user: UserId,
        kept: FamilyId,
        now: Timestamp,
        reason: RevocationReason,
        keys: ApiKeyFate,
    ) -> Result<u64, StoreError> {
        let families = match keys {
            ApiKeyFate::Kept => LOG_OUT_OTHERS_OF_USER,
            ApiKeyFate::Revoked => REVOKE_OTHERS_OF_USER,
        };
        let mut total = 0;
        for statement in [families, browser_sessions::END_OTHERS_OF_USER] {
            let (connection, tenant, call) = self.0.call("refresh_tokens.revoke_others_of_user")?;
            let query = sqlx::query_scalar(statement)
                .bind(tenant.as_str())
                .bind(user.0)
                .bind(to_db(now))
                .bind(reason.as_str())
                .bind(kept.0);
            let ended: Vec<bool> = call.run(query.fetch_all(connection)).await?;
            total += self.0.count_ended_sessions(&ended);
        }
        let (connection, tenant, call) = self.0.call("refresh_tokens.spare")?;
        call.run(sqlx::query(SPARE).bind(tenant.as_str()).bind(kept.0).execute(connection)).await?;
        Ok(total)
    }

    /// Revokes all families and browser sessions of an account at clients with this name and returns their number.
    pub async fn revoke_of_pair(
        &mut self,
        user: UserId,
        client: &ClientId,
        now: Timestamp,
        reason: RevocationReason,
    ) -> Result<u64, StoreError> {
        let families = self.revoke_families_of_pair(user, client, now, reason).await?;
        Ok(families + self.end_pair(browser_sessions::END_OF_PAIR, user, client, now, reason).await?)
    }

    /// Revokes all families of an account at clients with this name, but no browser sessions, and returns their number.
    pub async fn revoke_families_of_pair(
        &mut self,
        user: UserId,
        client: &ClientId,
        now: Timestamp,
        reason: RevocationReason,
    ) -> Result<u64, StoreError> {
        self.end_pair(REVOKE_OF_PAIR, user, client, now, reason).await
    }

    async fn end_pair(
        &mut self,
        statement: &'static str,
        user: UserId,
        client: &ClientId,
        now: Timestamp,
        reason: RevocationReason,
    ) -> Result<u64, StoreError> {
        let (connection, tenant, call) = self.0.call("refresh_tokens.revoke_of_pair")?;
        let query = sqlx::query_scalar(statement)
            .bind(tenant.as_str())
            .bind(user.0)
            .bind(client.as_str())
            .bind(to_db(now))
            .bind(reason.as_str());
        let ended: Vec<bool> = call.run(query.fetch_all(connection)).await?;
        Ok(self.0.count_ended_sessions(&ended))
    }

    /// Revokes the families that were granted in a browser session, given by its `sid`, and returns their number.
    /// Lock the account's row first.
    pub async fn revoke_of_browser_session(
        &mut self,
        session: FamilyId,
        now: Timestamp,
        reason: RevocationReason,
    ) -> Result<u64, StoreError> {
        const NAME: &str = "refresh_tokens.revoke_of_browser_session";
        self.revoke(NAME, REVOKE_OF_BROWSER_SESSION, session.0, now, reason).await
    }

    /// As [`Self::revoke_of_browser_session`] for a logout, and also the families with `offline_access`.
    pub async fn revoke_all_of_browser_session(
        &mut self,
        session: FamilyId,
        now: Timestamp,
    ) -> Result<u64, StoreError> {
        const NAME: &str = "refresh_tokens.revoke_all_of_browser_session";
        self.revoke(NAME, REVOKE_ALL_OF_BROWSER_SESSION, session.0, now, RevocationReason::Logout).await
    }

    /// As [`Self::revoke_of_browser_session`] for a logout, at these clients only.
    pub async fn revoke_of_clients_in_browser(
        &mut self,
        session: FamilyId,
        clients: &[Uuid],
        now: Timestamp,
    ) -> Result<u64, StoreError> {
        let (connection, tenant, call) = self.0.call("refresh_tokens.revoke_of_clients_in_browser")?;
        let query = sqlx::query_scalar(REVOKE_OF_CLIENTS_IN_BROWSER)
            .bind(tenant.as_str())
            .bind(session.0)
            .bind(to_db(now))
            .bind(RevocationReason::Logout.as_str())
            .bind(clients);
        let ended: Vec<bool> = call.run(query.fetch_all(connection)).await?;
        Ok(self.0.count_ended_sessions(&ended))
    }

    /// Revokes the families of a member that name an organization. Browser sessions name none.
    pub async fn revoke_of_member(
        &mut self,
        organization: OrganizationId,
        member: UserId,
        now: Timestamp,
    ) -> Result<u64, StoreError> {
        let (connection, tenant, call) = self.0.call("refresh_tokens.revoke_of_organization")?;
        let query = sqlx::query_scalar(REVOKE_OF_MEMBER)
            .bind(tenant.as_str())
            .bind(organization.0)
            .bind(to_db(now))
            .bind(RevocationReason::Revoked.as_str())
            .bind(member.0);
        let ended: Vec<bool> = call.run(query.fetch_all(connection)).await?;
        Ok(self.0.count_ended_sessions(&ended))
    }

    /// Revokes at most `limit` of the families, and returns their number: 0 when none are left. Commit before
    /// the next call, otherwise concurrent logouts and this transaction wait for each other.
    pub async fn revoke_some(
        &mut self,
        of: RevokedSessions,
        limit: i64,
        now: Timestamp,
    ) -> Result<u64, StoreError> {
        let (client, statement) = match of {
            RevokedSessions::WithUserRights(client) => (client, REVOKE_WITH_USER_RIGHTS),
            RevokedSessions::OfPasswordGrant(client) => (client, REVOKE_OF_PASSWORD_GRANT),
        };
        let (connection, tenant, call) = self.0.call("refresh_tokens.revoke_some")?;
        let query = sqlx::query_scalar(statement)
            .bind(tenant.as_str())
            .bind(client)
            .bind(to_db(now))
            .bind(RevocationReason::ClientRevoked.as_str())
            .bind(limit);
        let ended: Vec<bool> = call.run(query.fetch_all(connection)).await?;
        Ok(self.0.count_ended_sessions(&ended))
    }

    async fn revoke(
        &mut self,
        name: &'static str,
        statement: &'static str,
        whose: Uuid,
        now: Timestamp,
        reason: RevocationReason,
    ) -> Result<u64, StoreError> {
        let (connection, tenant, call) = self.0.call(name)?;
        let query = sqlx::query_scalar(statement)
            .bind(tenant.as_str())
            .bind(whose)
            .bind(to_db(now))
            .bind(reason.as_str());
        let ended: Vec<bool> = call.run(query.fetch_all(connection)).await?;
        Ok(self.0.count_ended_sessions(&ended))
    }
}
