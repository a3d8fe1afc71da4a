//! Counts the accounts that a search finds.

use hellojohn_control::documents::Tenant;
use hellojohn_domain::accounts::user::UserStatus;
use sqlx::query_scalar;

use super::criteria::SearchFilters;
use super::reach::SearchReach;
use super::search::{UserQuery, UserSearch, matches_query, text_ranges};
use crate::error::StoreError;
use crate::pg::statement::statement;

/// Most accounts of a tenant that a quick count tests against filters without an index.
const QUICK_COUNT_ROWS: i64 = 10_000;

const EXCEEDS: &str = "SELECT EXISTS (SELECT FROM users WHERE tenant = $1 ORDER BY id OFFSET $2)";
const COUNT: &str = concat!("SELECT count(*) FROM users WHERE ", matches_query!());

impl UserSearch<'_> {
    /// `None` if the search is quick, and counting is not.
    pub async fn count(&mut self, tenant: &Tenant, query: &UserQuery) -> Result<Option<u64>, StoreError> {
        let mut reach = self.find_reach(tenant, query).await?;
        if matches!(reach, SearchReach::Window) {
            let exceeds = query_scalar(EXCEEDS).persistent(false);
            let is_large: bool =
                statement!(self.0, "user_search.exceeds", exceeds, [QUICK_COUNT_ROWS], fetch_one)?;
            if is_large {
                return Ok(None);
            }
            reach = SearchReach::All;
        }
        let now = self.0.roles().now()?;
        let filters = SearchFilters { tenant, criteria: &query.criteria, reach: &reach, now };
        let (connection, slug, call) = self.0.call("user_search.count")?;
        let count = filters
            .narrow::<(i64,)>(COUNT)
            .persistent(false)
            .bind(slug.as_str())
            .bind(query.status.map(UserStatus::as_str))
            .bind(text_ranges(query.text.as_deref()));
        let (total,) = call.run(filters.bind_to(count).fetch_one(connection)).await?;
        Ok(u64::try_from(total).ok())
    }
}
