//! The holders of a role, which are the members of a group of that name.

use hellojohn_control::Timestamp;
use hellojohn_domain::accounts::user::{User, UserId};
use hellojohn_domain::search_text::SearchWords;
use sqlx::postgres::PgRow;
use sqlx::{FromRow, Row as _, query, query_as, query_scalar};
use uuid::Uuid;

use super::Roles;
use crate::error::StoreError;
use crate::pg::accounts::users::user_columns;
use crate::pg::rows::{DomainRow as _, optional_moment, to_db};
use crate::pg::search_words::plain_query;
use crate::pg::statement::statement;

/// A user for whom a role is stored.
#[derive(Debug)]
pub struct RoleHolder {
    pub user: User,
    /// The sources that map the role. None if an administrator has given it.
    pub sources: Vec<String>,
    pub expires_at: Option<Timestamp>,
}

impl FromRow<'_, PgRow> for RoleHolder {
    fn from_row(row: &PgRow) -> sqlx::Result<Self> {
        Ok(Self {
            user: User::read(row)?,
            sources: row.try_get("sources")?,
            expires_at: optional_moment(row, "expires_at")?,
        })
    }
}

// The comparison of rows fits only the index of holders. With `role = $2`, a plan could walk the primary key through all users.
const PAGE: &str = concat!(
    "SELECT u.*, r.expires_at, \
     ARRAY(SELECT source FROM mapped_roles m WHERE m.tenant = $1 AND m.user_id = u.id AND m.role = $2 ORDER BY 1) AS sources \
     FROM (SELECT role, user_id, expires_at FROM live_roles($5) WHERE tenant = $1 AND (role, user_id) > ($2, $3) \
        ORDER BY role, user_id LIMIT $4) r \
     CROSS JOIN LATERAL (SELECT ",
    user_columns!(),
    " FROM users WHERE tenant = $1 AND id = r.user_id OFFSET 0) u WHERE r.role = $2 ORDER BY u.id"
);

// Jumps from one role to the next in the index.
const COUNTS: &str = "WITH RECURSIVE held AS ( \
        SELECT min(role) AS role FROM user_roles WHERE tenant = $1 AND role > $2 \
        UNION ALL SELECT (SELECT min(role) FROM user_roles WHERE tenant = $1 AND role > held.role) FROM held WHERE role IS NOT NULL), \
    names AS ((SELECT role FROM held WHERE role <> ALL($4) \
        AND ($8::text IS NULL OR prefix_words('', searchable_words(role)) @@ $8::tsquery) LIMIT $5) UNION SELECT unnest($3::text[]) \
        UNION SELECT role FROM role_permissions WHERE tenant = $1) \
    SELECT role, (SELECT count(*) FROM (SELECT 1 FROM live_roles($7) r \
        WHERE r.tenant = $1 AND r.role BETWEEN page.role AND page.role ORDER BY r.role LIMIT $6) holders) \
    FROM (SELECT role FROM names WHERE role > $2 AND role <> ALL($4) \
        AND ($8::text IS NULL OR prefix_words('', searchable_words(role)) @@ $8::tsquery) ORDER BY role LIMIT $5) page ORDER BY role";

const GRANT: &str = "INSERT INTO user_roles (tenant, user_id, role, granted_at) \
    SELECT $1, id, role, $4 FROM users, unnest($3::text[]) AS role WHERE tenant = $1 AND id = ANY($2) ON CONFLICT DO NOTHING";

const WITH_HOLDERS: &str = "SELECT name FROM unnest($2::text[]) AS name \
    CROSS JOIN LATERAL (SELECT 1 FROM user_roles WHERE tenant = $1 AND role = name LIMIT 1) AS held";
const COUNT: &str = "SELECT count(DISTINCT user_id) FROM live_roles($3) WHERE tenant = $1 AND role = ANY($2)";
const NEXT: &str = "SELECT user_id FROM user_roles WHERE tenant = $1 AND (role, user_id) > ($2, $3) AND role <= $2 \
    ORDER BY role, user_id LIMIT (SELECT $4::bigint)";
const LOCK: &str = "SELECT FROM unnest($2::uuid[]) AS listed (id) \
    CROSS JOIN LATERAL (SELECT FROM users WHERE tenant = (SELECT $1::text) AND id = listed.id FOR NO KEY UPDATE) locked";
const ERASE: &str = "WITH unmapped AS (DELETE FROM mapped_roles WHERE tenant = $1 AND role = $2 AND user_id = ANY($3)), \
    disallowed AS (DELETE FROM role_permissions WHERE tenant = $1 AND role = $2) \
    DELETE FROM user_roles WHERE tenant = $1 AND role = $2 AND user_id = ANY($3)";

impl Roles<'_> {
    /// The next holders of a role, by id.
    pub async fn page_of_holders(
        &mut self,
        role: &str,
        after: Option<UserId>,
        limit: usize,
    ) -> Result<Vec<RoleHolder>, StoreError> {
        let (after, most) = (after.map_or(Uuid::nil(), |id| id.0), i64::try_from(limit).unwrap_or(i64::MAX));
        let (mut holders, now) = (Vec::new(), to_db(self.now()?));
        for name in self.stored_names(&[role])? {
            let page: Vec<RoleHolder> = statement!(
                self.0,
                "roles.page_of_holders",
                query_as(PAGE),
                [name, after, most, now],
                fetch_all
            )?;
            holders.extend(page);
        }
        holders.sort_by_key(|holder| holder.user.id.0);
        holders.dedup_by_key(|holder| holder.user.id.0);
        holders.truncate(limit);
        Ok(holders)
    }

    /// The number of a group's direct members, also those under a former name.
    pub async fn count_members(&mut self, group: &str) -> Result<i64, StoreError> {
        let (names, now) = (self.stored_names(&[group])?, to_db(self.now()?));
        statement!(self.0, "roles.count_members", query_scalar(COUNT), [names, now], fetch_one)
    }

    /// The next roles with their number of holders: those that are `declared` or have a holder or a permission, unless `deleted`.
    pub async fn count_holders(
        &mut self,
        [declared, deleted]: [&[&str]; 2],
        words: &SearchWords,
        after: &str,
        limit: usize,
        count_up_to: Option<u32>,
    ) -> Result<Vec<(String, i64)>, StoreError> {
        let (limit, now) = (i64::try_from(limit).unwrap_or(i64::MAX), to_db(self.now()?));
        statement!(
            self.0,
            "roles.count_holders",
            query_as(COUNTS),
            [after, declared, deleted, limit, count_up_to.map(i64::from), now, plain_query(words)],
            fetch_all
        )
    }

    /// Puts accounts that this unit of work has made into these groups. Ignores an account that does not exist.
    pub async fn join_groups(
        &mut self,
        users: &[UserId],
        groups: &[&str],
        now: Timestamp,
    ) -> Result<(), StoreError> {
        if groups.is_empty() {
            return Ok(());
        }
        let ids: Vec<_> = users.iter().map(|id| id.0).collect();
        statement!(self.0, "roles.join_groups", query(GRANT), [ids, groups, to_db(now)], execute)?;
        self.note_change([])
    }

    /// Those of `roles` that are stored for a user, even if they have expired.
    pub async fn with_holders(&mut self, roles: &[String]) -> Result<Vec<String>, StoreError> {
        statement!(self.0, "roles.with_holders", query_scalar(WITH_HOLDERS), [roles], fetch_all)
    }

    /// Removes the permissions and the next holders of a role. Returns those holders by id.
    pub async fn erase_some(&mut self, role: &str, after: Uuid, limit: i64) -> Result<Vec<Uuid>, StoreError> {
        let users = self.lock_holders(role, after, limit).await?;
        statement!(self.0, "roles.erase", query(ERASE), [role, &users], execute)?;
        self.note_change(users.clone())?;
        Ok(users)
    }

    /// Locks the accounts of the next holders, and returns them by id.
    pub(super) async fn lock_holders(
        &mut self,
        role: &str,
        after: Uuid,
        limit: i64,
    ) -> Result<Vec<Uuid>, StoreError> {
        let users: Vec<Uuid> =
            statement!(self.0, "roles.next_holders", query_scalar(NEXT), [role, after, limit], fetch_all)?;
        statement!(self.0, "roles.lock_holders", query(LOCK), [&users], execute)?;
        Ok(users)
    }
}
