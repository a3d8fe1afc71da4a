//! The sources that have mapped roles, so that the roles of a removed source can be taken away.

use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::organizations::OrganizationId;
use sqlx::{query_as, query_scalar};
use uuid::Uuid;

use crate::database::Database;
use crate::error::StoreError;
use crate::pg::roles::Roles;
use crate::pg::statement::statement;

// Jumps from one pair to the next in the index, so the cost depends on the number of sources.
const SOURCES: &str = "WITH RECURSIVE pairs AS ( \
       (SELECT tenant, source FROM mapped_roles WHERE (tenant, source) > ($1, $2) ORDER BY tenant, source LIMIT 1) \
       UNION ALL SELECT next.tenant, next.source FROM pairs CROSS JOIN LATERAL ( \
         SELECT tenant, source FROM mapped_roles m WHERE (m.tenant, m.source) > (pairs.tenant, pairs.source) \
         ORDER BY tenant, source LIMIT 1) next) \
     SELECT tenant, source FROM pairs LIMIT 1000";
const HOLDERS: &str = "SELECT DISTINCT user_id FROM (SELECT user_id FROM mapped_roles WHERE tenant = $1 AND source = $2 LIMIT 200) some_rows \
     ORDER BY user_id";
// No index has these sources, so it reads the members in portions.
const OF_MEMBERS: &str = "SELECT tenant, organization_id, user_id, \
       ARRAY(SELECT DISTINCT jsonb_array_elements_text(mapped.value) FROM jsonb_each(m.role_sources) AS mapped) \
     FROM organization_members m WHERE (tenant, organization_id, user_id) > ($1, $2, $3) \
     ORDER BY tenant, organization_id, user_id LIMIT 5000";

/// A member of an organization, with the sources that map the member's roles.
#[derive(Debug)]
pub struct MemberRoleSources {
    pub tenant: String,
    pub organization: OrganizationId,
    user: Uuid,
    pub sources: Vec<String>,
}

impl Database {
    /// The next members of all organizations.
    pub async fn member_role_sources(
        &self,
        after: Option<&MemberRoleSources>,
    ) -> Result<Vec<MemberRoleSources>, StoreError> {
        let (tenant, organization, user) = after.map_or(("", Uuid::nil(), Uuid::nil()), |last| {
            (last.tenant.as_str(), last.organization.0, last.user)
        });
        let query = query_as(OF_MEMBERS).bind(tenant).bind(organization).bind(user);
        let rows: Vec<(String, Uuid, Uuid, Vec<String>)> = self
            .run("organization_members.role_sources", async |connection| query.fetch_all(connection).await)
            .await?;
        let members = rows.into_iter().map(|(tenant, id, user, sources)| MemberRoleSources {
            tenant,
            organization: OrganizationId(id),
            user,
            sources,
        });
        Ok(members.collect())
    }

    /// The next pairs of a tenant and a source that has mapped roles there.
    pub async fn mapped_sources(
        &self,
        (tenant, source): &(String, String),
    ) -> Result<Vec<(String, String)>, StoreError> {
        let query = query_as(SOURCES).bind(tenant).bind(source);
        self.run("roles.mapped_sources", async |connection| query.fetch_all(connection).await).await
    }
}

impl Roles<'_> {
    /// Some of the accounts that have roles from this source, by id.
    pub async fn holders(&mut self, source: &str) -> Result<Vec<UserId>, StoreError> {
        let ids: Vec<Uuid> = statement!(self.0, "roles.holders", query_scalar(HOLDERS), [source], fetch_all)?;
        Ok(ids.into_iter().map(UserId).collect())
    }
}
