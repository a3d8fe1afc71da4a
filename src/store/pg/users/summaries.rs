//! What a list of accounts shows from other tables, read in one statement.

use hellojohn_control::Timestamp;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::organizations::OrganizationId;
use sqlx::postgres::PgRow;
use sqlx::{AssertSqlSafe, FromRow, Row as _, query_as};
use uuid::Uuid;

use super::criteria::UserCriterion;
use super::search::UserSearch;
use crate::error::StoreError;
use crate::pg::accounts::users::listed_users;
use crate::pg::rows::{optional_moment, to_db};
use crate::pg::statement::statement;

#[derive(Debug)]
pub struct UserSummaryRow {
    pub id: Uuid,
    /// The stored roles, with those of deleted groups.
    pub roles: Vec<String>,
    /// The kind and the id of each source.
    pub sources: Vec<String>,
    pub mfa: bool,
    pub invited: bool,
    /// The sources that map the user into the group.
    pub group_sources: Vec<String>,
    pub group_expiry: Option<Timestamp>,
    /// The stored roles in the organization.
    pub organization_roles: Option<Vec<String>>,
    pub organization_source: Option<String>,
}

impl FromRow<'_, PgRow> for UserSummaryRow {
    fn from_row(row: &PgRow) -> sqlx::Result<Self> {
        Ok(Self {
            id: row.try_get("id")?,
            roles: row.try_get("roles")?,
            sources: row.try_get("sources")?,
            mfa: row.try_get("mfa")?,
            invited: row.try_get("invited")?,
            group_sources: row.try_get("group_sources")?,
            group_expiry: optional_moment(row, "group_expiry")?,
            organization_roles: row.try_get("organization_roles")?,
            organization_source: row.try_get("organization_source")?,
        })
    }
}

// Under two names of a group, the later expiry counts. Null comes first.
const MEMBERSHIPS: &str = "ARRAY(SELECT DISTINCT source FROM mapped_roles \
        WHERE $4::text[] IS NOT NULL AND tenant = $1 AND user_id = u.id AND role = ANY($4) ORDER BY 1) AS group_sources, \
    (SELECT expires_at FROM live_roles($3) WHERE $4::text[] IS NOT NULL AND tenant = $1 AND user_id = u.id AND role = ANY($4) \
        ORDER BY 1 DESC LIMIT 1) AS group_expiry, \
    (SELECT roles FROM organization_members WHERE tenant = $1 AND organization_id = $5 AND user_id = u.id) AS organization_roles, \
    (SELECT source FROM organization_members WHERE tenant = $1 AND organization_id = $5 AND user_id = u.id) AS organization_source";

impl UserSearch<'_> {
    /// A row for each of these accounts that exists. `group` has the stored names of one group.
    pub async fn summarize(
        &mut self,
        users: &[UserId],
        group: Option<&[String]>,
        organization: Option<OrganizationId>,
    ) -> Result<Vec<UserSummaryRow>, StoreError> {
        let ids: Vec<_> = users.iter().map(|id| id.0).collect();
        let now = to_db(self.0.roles().now()?);
        let [mfa, invited] = [UserCriterion::Mfa(true), UserCriterion::Invited(true)]
            .map(|criterion| criterion.condition().replace('~', " OFFSET 0"));
        let select = format!(
            "SELECT id, {mfa} AS mfa, {invited} AS invited, {MEMBERSHIPS}, \
             ARRAY(SELECT role FROM live_roles($3) WHERE tenant = $1 AND user_id = u.id ORDER BY 1) AS roles, \
             array_remove(ARRAY(SELECT 'ldap:' || u.directory \
                UNION SELECT 'provider:' || provider FROM identities WHERE tenant = $1 AND user_id = u.id \
                UNION SELECT 'scim:' || source FROM scim_users WHERE tenant = $1 AND user_id = u.id ORDER BY 1), NULL) AS sources \
             FROM {}",
            listed_users!()
        );
        statement!(
            self.0,
            "user_search.summarize",
            query_as(AssertSqlSafe(select)).persistent(false),
            [ids, now, group, organization.map(|id| id.0)],
            fetch_all
        )
    }
}
