//! Groups a tenant's users by what the access decision reads of them, so that it runs once for each group.

use hellojohn_domain::accounts::user::User;
use hellojohn_domain::roles::held_roles::HeldRoles;
use sqlx::postgres::PgRow;
use sqlx::{FromRow, Row as _, query_as};
use uuid::Uuid;

use super::accounts::users::{Users, user_columns};
use super::rows::{DomainRow as _, to_db};
use super::sessions::live_logins::AccountWithLinks;
use super::statement::statement;
use crate::error::StoreError;

/// Users with the same facts.
#[derive(Debug)]
pub struct CohortRow {
    /// The same text for the same facts, in every page.
    pub key: String,
    /// One of the users.
    pub sample: AccountWithLinks,
    pub has_passkey: bool,
    is_member: bool,
    pub user_ids: Vec<Uuid>,
}

impl FromRow<'_, PgRow> for CohortRow {
    fn from_row(row: &PgRow) -> sqlx::Result<Self> {
        Ok(Self {
            key: row.try_get("key")?,
            sample: AccountWithLinks {
                user: User::read(row)?,
                roles: HeldRoles::read(row)?,
                providers: row.try_get("providers")?,
                memberships: Vec::new(),
            },
            has_passkey: row.try_get("has_passkey")?,
            is_member: row.try_get("is_member")?,
            user_ids: row.try_get("user_ids")?,
        })
    }
}

/// The email domains and the users that a decision knows by name. All others are alike to it.
#[derive(Debug)]
pub struct CohortSplit {
    /// In lower case.
    pub domains: Vec<String>,
    pub users: Vec<Uuid>,
}

// `page` must have every column of `users` that the decision reads, and `others` every row of another table.
// Unlike `held_roles`, it leaves out when a role or an account expires. Each such time would make a cohort of its own.
// Each table is read as one range of ids. A join could become a nested loop, and a subquery costs a look-up for each user.
const PAGE: &str = concat!(
    "WITH page AS (SELECT id, \
        ROW(status, directory, email_verified, must_confirm_email, sys_admin, password_hash IS NULL, \
            COALESCE(valid_until <= $6, false), account_origin = 'organization', \
            array_position($4::text[], split_part(email_key, '@', 2)), array_position($5::uuid[], id))::text AS fact \
        FROM users WHERE tenant = $1 AND id > $2 ORDER BY id LIMIT $3), \
    others AS (SELECT tenant, user_id, ROW('role', role)::text AS fact FROM live_roles($6) \
        UNION ALL SELECT tenant, user_id, ROW('source', role, source)::text FROM mapped_roles \
        UNION ALL SELECT tenant, user_id, ROW('provider', provider)::text FROM identities WHERE provider IS NOT NULL \
        UNION ALL SELECT DISTINCT tenant, user_id, '(passkey)' FROM passkeys \
        UNION ALL SELECT tenant, user_id, ROW('member', organization_id, roles, role_sources)::text FROM organization_members), \
    facts AS (TABLE page UNION ALL SELECT user_id, fact FROM others \
        WHERE tenant = $1 AND user_id > $2 AND user_id <= (SELECT id FROM page ORDER BY id DESC LIMIT 1)), \
    keys AS (SELECT id, string_agg(fact, '' ORDER BY fact COLLATE \"C\") COLLATE \"C\" AS key FROM facts GROUP BY id) \
    SELECT u.*, c.*, \
        (SELECT COALESCE(jsonb_object_agg(r.role, ARRAY( \
            SELECT m.source FROM mapped_roles m WHERE m.tenant = $1 AND m.user_id = c.user_ids[1] AND m.role = r.role ORDER BY 1)), '{}') \
            FROM live_roles($6) r WHERE r.tenant = $1 AND r.user_id = c.user_ids[1]) AS roles, \
        ARRAY(SELECT provider FROM identities \
            WHERE tenant = $1 AND user_id = c.user_ids[1] AND provider IS NOT NULL ORDER BY 1) AS providers, \
        EXISTS (SELECT 1 FROM passkeys WHERE tenant = $1 AND user_id = c.user_ids[1]) AS has_passkey, \
        EXISTS (SELECT 1 FROM organization_members WHERE tenant = $1 AND user_id = c.user_ids[1]) AS is_member \
    FROM (SELECT key, array_agg(id) AS user_ids FROM keys GROUP BY key) c \
    CROSS JOIN LATERAL (SELECT ",
    user_columns!(),
    " FROM users WHERE tenant = $1 AND id = c.user_ids[1] OFFSET 0) u"
);

impl Users<'_> {
    /// The cohorts among the next `limit` users by id.
    pub async fn cohorts(
        &mut self,
        split: &CohortSplit,
        after: Uuid,
        limit: usize,
    ) -> Result<Vec<CohortRow>, StoreError> {
        let limit = i64::try_from(limit).unwrap_or(i64::MAX);
        let now = to_db(self.0.roles().now()?);
        let mut rows: Vec<CohortRow> = statement!(
            self.0,
            "users.cohorts",
            query_as(PAGE),
            [after, limit, &split.domains, &split.users, now],
            fetch_all
        )?;
        let members = rows.iter_mut().filter(|row| row.is_member).map(|row| &mut row.sample).collect();
        self.0.organizations().fill_memberships(members).await?;
        Ok(rows)
    }
}
