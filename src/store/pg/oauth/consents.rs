//! Consents in PostgreSQL.

use hellojohn_control::{ClientId, ScopeName, Timestamp};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::oauth::consent::{ConnectedClient, Consent};
use hellojohn_domain::organizations::OrganizationId;
use sqlx::Row as _;
use sqlx::postgres::PgRow;
use uuid::Uuid;

use crate::error::StoreError;
use crate::pg::rows::{DomainRow, all_parsed, moment, optional_moment, parsed, read_row, to_db};
use crate::pg::statement::statement;
use crate::unit_of_work::UnitOfWork;

/// The consents of the unit of work's tenant.
#[derive(Debug)]
pub struct Consents<'a>(pub(crate) &'a mut UnitOfWork);

/// Whose consents are listed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ConsentsOf {
    /// Everybody's.
    Tenant,
    /// A user's, for all clients or for one client's document.
    User(UserId, Option<Uuid>),
    /// Those for a client's document.
    Client(Uuid),
}

/// Where the scopes of a consent count.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ConsentReach {
    /// In the logins to this organization, or in those to none.
    Logins(Option<OrganizationId>),
    /// In all logins.
    Everywhere,
}

impl ConsentReach {
    /// Its key in the column `organization_scopes`.
    fn key(self) -> String {
        match self {
            Self::Logins(Some(organization)) => organization.0.to_string(),
            Self::Logins(None) => "none".to_owned(),
            Self::Everywhere => "*".to_owned(),
        }
    }
}

macro_rules! columns {
    () => {
        "user_id, client_uuid, client_id, scopes, granted_at, updated_at, revoked_at"
    };
}

/// The column `organization_scopes` of the consent `c` at this time. See its migration.
macro_rules! organization_scopes {
    ($now:literal) => {
        concat!(
            "COALESCE(c.organization_scopes, (SELECT jsonb_object_agg(f.organization::text, to_jsonb(c.scopes)) \
                FROM token_families f WHERE f.tenant = c.tenant AND f.user_id = c.user_id AND f.client_uuid = c.client_uuid \
                AND f.amr[1] IS DISTINCT FROM 'urn:hellojohn:impersonation' \
                AND f.organization IS NOT NULL AND f.revoked_at IS NULL AND f.expires_at > ",
            $now,
            "), '{}')"
        )
    };
}

// The same statement checks the account and keeps it from being deleted. Scopes of a revoked consent do not come back.
const UPSERT: &str = concat!(
    "INSERT INTO consents AS c (tenant, user_id, client_uuid, client_id, scopes, granted_at, updated_at, organization_scopes) \
     SELECT $1, id, $3, $4, $5, $6, $6, '{}' FROM users WHERE tenant = $1 AND id = $2 FOR KEY SHARE \
     ON CONFLICT (tenant, user_id, client_uuid) DO UPDATE SET \
        scopes = CASE WHEN c.revoked_at IS NULL THEN \
            ARRAY(SELECT DISTINCT s COLLATE \"C\" FROM unnest(c.scopes || EXCLUDED.scopes) AS s ORDER BY 1) \
            ELSE EXCLUDED.scopes END, \
        granted_at = CASE WHEN c.revoked_at IS NULL THEN c.granted_at ELSE EXCLUDED.granted_at END, \
        organization_scopes = CASE WHEN c.revoked_at IS NULL THEN ",
    organization_scopes!("$6"),
    " ELSE '{}' END, updated_at = EXCLUDED.updated_at, revoked_at = NULL RETURNING ",
    columns!()
);

const EXTEND: &str = concat!(
    "UPDATE consents c SET organization_scopes = (SELECT held || jsonb_build_object($4::text, ARRAY( \
        SELECT jsonb_array_elements_text(held -> $4::text) UNION SELECT unnest($5::text[]))) FROM (SELECT ",
    organization_scopes!("$6"),
    " AS held) AS present) WHERE tenant = $1 AND user_id = $2 AND client_uuid = $3"
);

// A consent that names no organization counts without one, also if version 0.3 has stored its scopes.
const FIND_WITHOUT_ORGANIZATION: &str = "SELECT user_id, client_uuid, client_id, granted_at, updated_at, revoked_at, \
        ARRAY(SELECT s FROM unnest(scopes) AS s WHERE COALESCE(organization_scopes - '*' - 'none', '{}') = '{}' \
            OR organization_scopes -> 'none' ? s OR organization_scopes -> '*' ? s) AS scopes \
     FROM consents WHERE tenant = $1 AND user_id = $2 AND client_uuid = $3";

const FIND_IN_ORGANIZATION: &str = concat!(
    "SELECT user_id, client_uuid, client_id, granted_at, updated_at, revoked_at, \
        ARRAY(SELECT s FROM unnest(scopes) AS s WHERE held -> $4::text ? s OR held -> '*' ? s) AS scopes \
     FROM consents c CROSS JOIN LATERAL (SELECT ",
    organization_scopes!("$5"),
    " AS held) AS present WHERE tenant = $1 AND user_id = $2 AND client_uuid = $3"
);

const OF_TENANT: &str = concat!(
    "SELECT ",
    columns!(),
    " FROM consents WHERE tenant = $1 AND (user_id, client_uuid) > ($2, $3) AND (revoked_at IS NULL OR NOT $5) \
      ORDER BY user_id, client_uuid LIMIT $4"
);

const OF_USER: &str = concat!(
    "SELECT ",
    columns!(),
    " FROM consents WHERE tenant = $1 AND user_id = $6 AND (user_id, client_uuid) > ($2, $3) \
      AND client_uuid = COALESCE($7, client_uuid) AND (revoked_at IS NULL OR NOT $5) ORDER BY user_id, client_uuid LIMIT $4"
);

const OF_CLIENT: &str = concat!(
    "SELECT ",
    columns!(),
    " FROM consents WHERE tenant = $1 AND client_uuid = $6 AND (user_id, client_uuid) > ($2, $3) \
      AND (revoked_at IS NULL OR NOT $5) ORDER BY user_id, client_uuid LIMIT $4"
);

// By the client's name, so that a consent to a deleted client can be revoked.
const REVOKE: &str = "UPDATE consents SET revoked_at = $4, updated_at = $4 \
    WHERE tenant = $1 AND user_id = $2 AND client_id = $3 AND revoked_at IS NULL";

const DELETE: &str = "DELETE FROM consents WHERE tenant = $1 AND user_id = $2 AND client_id = $3";

const DELETE_ALL: &str = "DELETE FROM consents WHERE tenant = $1 AND user_id = $2";

const IN_USE: &str = "SELECT s FROM consents CROSS JOIN LATERAL unnest(scopes) AS s \
    WHERE tenant = $1 AND revoked_at IS NULL AND scopes && $2 AND s = ANY($2) LIMIT 1";

// Consents, and scopes of live tokens without a consent: those of logins by the client's own form.
const CONNECTIONS: &str = "SELECT client_uuid, min(since) AS since, \
        COALESCE(array_agg(DISTINCT scope COLLATE \"C\") FILTER (WHERE scope IS NOT NULL), '{}') AS scopes \
    FROM (SELECT client_uuid, granted_at AS since, scopes FROM consents \
            WHERE tenant = $1 AND user_id = $2 AND revoked_at IS NULL AND client_uuid > $4 \
        UNION ALL SELECT f.client_uuid, f.created_at, COALESCE(f.scope, t.scope) FROM token_families f LEFT JOIN refresh_tokens t \
            ON t.tenant = f.tenant AND t.family_id = f.id AND t.used_at IS NULL \
            WHERE f.tenant = $1 AND f.user_id = $2 AND f.revoked_at IS NULL \
                AND f.amr[1] IS DISTINCT FROM 'urn:hellojohn:impersonation' \
                AND COALESCE(f.token_expires_at, t.expires_at, f.expires_at) > $3 AND f.client_uuid > $4) AS granted \
    LEFT JOIN LATERAL unnest(scopes) AS scope ON true GROUP BY client_uuid ORDER BY client_uuid LIMIT $5";

impl DomainRow for Consent {
    fn read(row: &PgRow) -> sqlx::Result<Self> {
        Ok(Self {
            user_id: UserId(row.try_get("user_id")?),
            client_uuid: row.try_get("client_uuid")?,
            client_id: parsed(row, "client_id")?,
            scopes: all_parsed(row, "scopes")?,
            granted_at: moment(row, "granted_at")?,
            updated_at: moment(row, "updated_at")?,
            revoked_at: optional_moment(row, "revoked_at")?,
        })
    }
}

impl DomainRow for ConnectedClient {
    fn read(row: &PgRow) -> sqlx::Result<Self> {
        let (client_uuid, since) = (row.try_get("client_uuid")?, moment(row, "since")?);
        Ok(Self { client_uuid, scopes: all_parsed(row, "scopes")?, since })
    }
}

fn names(scopes: &[ScopeName]) -> Vec<&str> {
    scopes.iter().map(ScopeName::as_str).collect()
}

impl Consents<'_> {
    /// Adds scopes to a consent and returns all of its scopes. `None` if the account does not exist.
    pub async fn upsert(
        &mut self,
        user: UserId,
        client: (Uuid, &ClientId),
        scopes: &[ScopeName],
        now: Timestamp,
    ) -> Result<Option<Consent>, StoreError> {
        let (connection, tenant, call) = self.0.call("consents.upsert")?;
        let query = sqlx::query(UPSERT)
            .bind(tenant.as_str())
            .bind(user.0)
            .bind(client.0)
            .bind(client.1.as_str())
            .bind(names(scopes))
            .bind(to_db(now));
        call.run(query.try_map(read_row).fetch_optional(connection)).await
    }

    /// The consent of the user to this client document, even if revoked. It has only the scopes that count in this organization,
    /// or without one.
    pub async fn find_in(
        &mut self,
        user: UserId,
        client: Uuid,
        organization: Option<OrganizationId>,
        now: Timestamp,
    ) -> Result<Option<Consent>, StoreError> {
        let Some(organization) = organization else {
            let (connection, tenant, call) = self.0.call("consents.find")?;
            let query =
                sqlx::query(FIND_WITHOUT_ORGANIZATION).bind(tenant.as_str()).bind(user.0).bind(client);
            return call.run(query.try_map(read_row).fetch_optional(connection)).await;
        };
        let (connection, tenant, call) = self.0.call("consents.find_in_organization")?;
        let query = sqlx::query(FIND_IN_ORGANIZATION).bind(tenant.as_str()).bind(user.0).bind(client);
        let query = query.bind(organization.0.to_string()).bind(to_db(now));
        call.run(query.try_map(read_row).fetch_optional(connection)).await
    }

    /// Lets scopes of a consent count in more logins.
    pub async fn extend_to(
        &mut self,
        user: UserId,
        client: Uuid,
        reach: ConsentReach,
        scopes: &[ScopeName],
        now: Timestamp,
    ) -> Result<(), StoreError> {
        statement!(
            self.0,
            "consents.extend",
            sqlx::query(EXTEND),
            [user.0, client, reach.key(), names(scopes), to_db(now)],
            execute
        )
        .map(drop)
    }

    /// At most `limit` consents, revoked ones too, by account and client document, after `after`.
    pub async fn list(
        &mut self,
        of: ConsentsOf,
        active_only: bool,
        after: Option<(UserId, Uuid)>,
        limit: usize,
    ) -> Result<Vec<Consent>, StoreError> {
        let statement = match of {
            ConsentsOf::Tenant => OF_TENANT,
            ConsentsOf::User(..) => OF_USER,
            ConsentsOf::Client(_) => OF_CLIENT,
        };
        let (user, client) = after.unwrap_or((UserId(Uuid::nil()), Uuid::nil()));
        let (connection, tenant, call) = self.0.call("consents.list")?;
        let query = sqlx::query(statement)
            .bind(tenant.as_str())
            .bind(user.0)
            .bind(client)
            .bind(i64::try_from(limit).unwrap_or(i64::MAX))
            .bind(active_only);
        let query = match of {
            ConsentsOf::Tenant => query,
            ConsentsOf::User(user, client) => query.bind(user.0).bind(client),
            ConsentsOf::Client(client) => query.bind(client),
        };
        call.run(query.try_map(read_row).fetch_all(connection)).await
    }

    /// At most `limit` clients that can act for the user at `now`, by document id, after `after`.
    pub async fn connections(
        &mut self,
        user: UserId,
        now: Timestamp,
        after: Option<Uuid>,
        limit: usize,
    ) -> Result<Vec<ConnectedClient>, StoreError> {
        let (connection, tenant, call) = self.0.call("consents.connections")?;
        let query = sqlx::query(CONNECTIONS)
            .bind(tenant.as_str())
            .bind(user.0)
            .bind(to_db(now))
            .bind(after.unwrap_or_default())
            .bind(i64::try_from(limit).unwrap_or(i64::MAX));
        call.run(query.try_map(read_row).fetch_all(connection)).await
    }

    /// Revokes the consent. False if there was none.
    pub async fn revoke(
        &mut self,
        user: UserId,
        client: &ClientId,
        now: Timestamp,
    ) -> Result<bool, StoreError> {
        let (connection, tenant, call) = self.0.call("consents.revoke")?;
        let query =
            sqlx::query(REVOKE).bind(tenant.as_str()).bind(user.0).bind(client.as_str()).bind(to_db(now));
        Ok(call.run(query.execute(connection)).await?.rows_affected() > 0)
    }

    /// Deletes the consent. False if there was none.
    pub async fn delete(&mut self, user: UserId, client: &ClientId) -> Result<bool, StoreError> {
        let (connection, tenant, call) = self.0.call("consents.delete")?;
        let query = sqlx::query(DELETE).bind(tenant.as_str()).bind(user.0).bind(client.as_str());
        Ok(call.run(query.execute(connection)).await?.rows_affected() > 0)
    }

    /// Deletes all consents of the account.
    pub async fn delete_all_of_user(&mut self, user: UserId) -> Result<(), StoreError> {
        let (connection, tenant, call) = self.0.call("consents.delete_all_of_user")?;
        call.run(sqlx::query(DELETE_ALL).bind(tenant.as_str()).bind(user.0).execute(connection)).await?;
        Ok(())
    }

    /// One of `scopes` that is part of a live consent, if there is one.
    pub async fn in_use(&mut self, scopes: &[ScopeName]) -> Result<Option<String>, StoreError> {
        let (connection, tenant, call) = self.0.call("consents.in_use")?;
        let query = sqlx::query_scalar(IN_USE).bind(tenant.as_str()).bind(names(scopes));
        call.run(query.fetch_optional(connection)).await
    }
}
