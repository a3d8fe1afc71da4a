//! Counts the accounts that a search finds.

use hellojohn_control::documents::Tenant;
use hellojohn_domain::accounts::user::UserStatus;
use sqlx::query_scalar;

use super::criteria::{SearchFilters, UserCriterion};
use super::reach::SearchReach;
use super::search::{UserQuery, UserSearch, matches_query, text_ranges};
use crate::error::StoreError;
use crate::pg::statement::statement;

/// Most accounts of a tenant that a quick count tests against filters without an index, and most that it counts by words.
const QUICK_COUNT_ROWS: i64 = 10_000;

const EXCEEDS: &str = "SELECT EXISTS (SELECT FROM users WHERE tenant = $1 ORDER BY id OFFSET $2)";
const COUNT: &str = concat!("SELECT count(*) FROM users WHERE ", matches_query!());
const COUNT_UP_TO: &str =
    concat!("SELECT count(*) FROM (SELECT FROM users WHERE ", matches_query!(), " LIMIT $4) found");

impl UserQuery {
    fn most_counted(&self) -> Option<i64> {
        (self.is_quick && self.has_words()).then_some(QUICK_COUNT_ROWS)
    }

    /// The total of a search with so many matches. `None` if a quick count stops before that.
    pub fn total_of(&self, matches: u64) -> Option<u64> {
        self.most_counted().is_none_or(|most| matches <= most.unsigned_abs()).then_some(matches)
    }
}

impl UserSearch<'_> {
    /// `None` if the search is quick, and counting is not.
    pub async fn count(&mut self, tenant: &Tenant, query: &UserQuery) -> Result<Option<u64>, StoreError> {
        if let Some(members) = self.count_memberships(tenant, query).await? {
            return Ok(u64::try_from(members).ok());
        }
        let most = query.most_counted();
        let mut reach = self.find_reach(tenant, query).await?;
        if matches!(reach, SearchReach::Window(_)) {
            let exceeds = query_scalar(EXCEEDS).persistent(false);
            let is_large: bool =
                statement!(self.0, "user_search.exceeds", exceeds, [QUICK_COUNT_ROWS], fetch_one)?;
            if is_large {
                return Ok(None);
            }
            reach = SearchReach::All;
        }
        // The index would collect all matches before it returns the first.
        if matches!(reach, SearchReach::Words)
            && most.is_some()
            && self.estimate_percent(tenant, query).await? > 25
        {
            reach = SearchReach::All;
        }
        let now = self.0.roles().now()?;
        let filters = SearchFilters { tenant, criteria: &query.criteria, reach: &reach, now };
        let (connection, slug, call) = self.0.call("user_search.count")?;
        let mut count = filters
            .narrow::<(i64,)>(if most.is_some() { COUNT_UP_TO } else { COUNT })
            .persistent(false)
            .bind(slug.as_str())
            .bind(query.status.map(UserStatus::as_str))
            .bind(text_ranges(&tenant.slug, query.text.as_deref()));
        if let Some(most) = most {
            count = count.bind(most + 1);
        }
        let (total,) = call.run(filters.bind_to(count).fetch_one(connection)).await?;
        Ok(query.total_of(total.unsigned_abs()))
    }

    /// The total of a search for all members of one group or organization. It needs no row of an account.
    async fn count_memberships(
        &mut self,
        tenant: &Tenant,
        query: &UserQuery,
    ) -> Result<Option<i64>, StoreError> {
        match (query.criteria.as_slice(), &query.text, query.status) {
            ([UserCriterion::Organization(id)], None, None) => {
                Ok(self.0.organizations().count_members(&[*id]).await?.pop())
            }
            ([UserCriterion::MemberOf(role)], None, None)
                if !tenant.deleted_groups.contains(role.as_str()) =>
            {
                self.0.roles().count_members(role.as_str()).await.map(Some)
            }
            _ => Ok(None),
        }
    }
}
