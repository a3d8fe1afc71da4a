//! Limits the number of accounts that a search reads, above all a quick one.

use hellojohn_control::documents::{SourceKind, Tenant};
use hellojohn_domain::roles::held_roles::{roles_that_give, stored_names};
use sqlx::query_scalar;
use uuid::Uuid;

use super::criteria::{ADMINISTRATOR_ROLES, UserCriterion, organization_role_values};
use super::search::{UserQuery, UserSearch};
use crate::error::StoreError;
use crate::pg::factors::tables::all_factors;
use crate::pg::statement::statement;

/// Most accounts that a quick search reads from one index.
const QUICK_ROWS: u16 = 2000;

/// The accounts that a search with filters looks at.
pub(super) enum SearchReach {
    All,
    /// One filter leaves only these.
    Among(Vec<Uuid>),
    /// Those that the index of words finds.
    Words,
    /// So many of the next ones in the order of the search.
    Window(usize),
}

impl SearchReach {
    /// Enough accounts to fill a page if one in `rarity` matches.
    pub(super) fn near(limit: usize, rarity: usize) -> Self {
        Self::Window(limit.clamp(1, usize::from(QUICK_ROWS)) * rarity)
    }
}

// A range with an order fits only the index. With `=`, a plan could read the table until it meets the value.
const HOLDERS: &str = "SELECT user_id FROM unnest($2::text[]) wanted, LATERAL (SELECT user_id FROM user_roles \
    WHERE tenant = $1 AND role BETWEEN wanted AND wanted ORDER BY role LIMIT $3) r LIMIT $3";
const LINKED: &str = "(SELECT user_id FROM identities WHERE tenant = $1 AND provider BETWEEN $2[1] AND $2[1] ORDER BY provider LIMIT $3) \
    UNION ALL (SELECT id FROM users WHERE tenant = $1 AND directory BETWEEN $2[2] AND $2[2] ORDER BY directory LIMIT $3) \
    UNION ALL (SELECT user_id FROM scim_users WHERE tenant = $1 AND source BETWEEN $2[3] AND $2[3] ORDER BY source LIMIT $3) LIMIT $3";
const MEMBERS: &str = "SELECT user_id FROM organization_members WHERE tenant = $1 AND organization_id = $2[1]::uuid ORDER BY user_id LIMIT $3";
const WITH_ORGANIZATION_ROLE: &str = "SELECT user_id FROM organization_members WHERE tenant = $1 \
    AND ($2[1] = '' OR organization_id = nullif($2[1], '')::uuid) AND $2[2] = ANY(roles) LIMIT $3";
const ADMINISTRATORS: &str = "(SELECT id FROM users WHERE tenant = $1 AND sys_admin LIMIT $3) UNION ALL (SELECT user_id \
    FROM unnest($2::text[]) wanted, LATERAL (SELECT user_id FROM user_roles \
    WHERE tenant = $1 AND role BETWEEN wanted AND wanted ORDER BY role LIMIT $3) r) LIMIT $3";
const WITH_FACTOR: &str = concat!(all_factors!("user_id", "WHERE tenant = $1"), " LIMIT $3");
const WITH_LINK: &str = "SELECT user_id FROM mail_tokens WHERE tenant = $1 AND purpose = 'reset' LIMIT $3";
const ALL_MEMBERS: &str = "SELECT user_id FROM organization_members WHERE tenant = $1 LIMIT $3";
// Ids are random, so the first ones are a sample.
const SAMPLE: &str = "SELECT count(*) / 2 FROM (SELECT search_words FROM users WHERE tenant = $1 ORDER BY id LIMIT 200) sample \
    WHERE ts_match_vq(search_words, $2::tsquery)";
// Names and values alternate in `$2`. The hashes include the tenant, and the search compares the values again.
const WITH_CUSTOM: &str = "SELECT id FROM users WHERE custom <> '{}' \
    AND custom_hashes(tenant, custom) @> custom_hashes($1, jsonb_object($2::text[])) LIMIT $3";

impl UserSearch<'_> {
    pub(super) async fn find_reach(
        &mut self,
        tenant: &Tenant,
        query: &UserQuery,
    ) -> Result<SearchReach, StoreError> {
        if query.is_unique() {
            return Ok(SearchReach::All);
        }
        let mut custom = Vec::new();
        for criterion in &query.criteria {
            if let UserCriterion::Custom { name, value } = criterion {
                custom.extend([name.clone(), value.clone()]);
            }
        }
        // For a common value, the index of the search fills a page sooner.
        if !custom.is_empty()
            && let Some(ids) = self.find_few(WITH_CUSTOM, custom).await?
        {
            return Ok(SearchReach::Among(ids));
        }
        let looks_for_few = query.is_quick || query.prefers_index_of_filter();
        if !looks_for_few || query.criteria.iter().all(UserCriterion::has_ordered_index) {
            return Ok(SearchReach::All);
        }
        for criterion in &query.criteria {
            let (candidates, names): (&'static str, Vec<String>) = match criterion {
                UserCriterion::Role(role) | UserCriterion::Group(role) => {
                    (HOLDERS, roles_that_give(tenant, role.as_str()).into_iter().map(str::to_owned).collect())
                }
                UserCriterion::MemberOf(role) => (HOLDERS, stored_names(tenant, role.as_str())),
                UserCriterion::HoldsAny(names) => (HOLDERS, names.clone()),
                UserCriterion::Administrator(true) => {
                    (ADMINISTRATORS, ADMINISTRATOR_ROLES.map(str::to_owned).into())
                }
                UserCriterion::Source(_, name) | UserCriterion::AnySource(name) => {
                    (LINKED, SourceKind::ALL.map(|kind| tenant.source_id(kind, name)).into())
                }
                UserCriterion::Organization(id) => (MEMBERS, vec![id.0.to_string()]),
                UserCriterion::OrganizationRole(role) => {
                    (WITH_ORGANIZATION_ROLE, organization_role_values(tenant, &query.criteria, role))
                }
                UserCriterion::Mfa(true) => (WITH_FACTOR, Vec::new()),
                UserCriterion::Invited(true) => (WITH_LINK, Vec::new()),
                UserCriterion::MemberOfUnknownOrigin => (ALL_MEMBERS, Vec::new()),
                _ => continue,
            };
            if let Some(ids) = self.find_few(candidates, names).await? {
                return Ok(SearchReach::Among(ids));
            }
        }
        Ok(match (query.has_words(), query.is_quick) {
            (true, _) => SearchReach::Words,
            (false, true) => SearchReach::Window(QUICK_ROWS.into()),
            (false, false) => SearchReach::All,
        })
    }

    /// About how many of a hundred accounts the query's words find. In a small tenant, the result is too low.
    pub(super) async fn estimate_percent(
        &mut self,
        tenant: &Tenant,
        query: &UserQuery,
    ) -> Result<i64, StoreError> {
        let words = query.criteria.iter().find_map(|criterion| criterion.words_query(&tenant.slug));
        statement!(self.0, "user_search.sample", query_scalar(SAMPLE).persistent(false), [words], fetch_one)
    }

    /// The ids that the statement finds, if they are fewer than [`QUICK_ROWS`].
    async fn find_few(
        &mut self,
        candidates: &'static str,
        names: Vec<String>,
    ) -> Result<Option<Vec<Uuid>>, StoreError> {
        let (query, most) = (query_scalar(candidates).persistent(false), i64::from(QUICK_ROWS));
        let ids: Vec<Uuid> = statement!(self.0, "user_search.candidates", query, [names, most], fetch_all)?;
        Ok((ids.len() < usize::from(QUICK_ROWS)).then_some(ids))
    }
}
