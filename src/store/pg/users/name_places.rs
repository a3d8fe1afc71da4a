//! Where the accounts of a search stand in the order by name, for a list that the caller narrows and sorts itself.

use hellojohn_control::documents::Tenant;
use uuid::Uuid;

use super::criteria::SearchFilters;
use super::search::{UserQuery, UserSearch};
use crate::error::StoreError;

const PLACES: &str = "SELECT name_order, id FROM users WHERE tenant = $1 LIMIT $2";

impl UserSearch<'_> {
    /// The key and the id of each account that meets the query's criteria, in no order. `None` if there are more than `most`.
    /// The keys are those of the cursors by name, and sort by their bytes.
    pub async fn find_name_places(
        &mut self,
        tenant: &Tenant,
        query: &UserQuery,
        most: usize,
    ) -> Result<Option<Vec<(String, Uuid)>>, StoreError> {
        let reach = self.find_reach(tenant, query).await?;
        let now = self.0.roles().now()?;
        let filters = SearchFilters { tenant, criteria: &query.criteria, reach: &reach, now };
        let (connection, slug, call) = self.0.call("user_search.name_places")?;
        let statement = filters
            .narrow::<(String, Uuid)>(PLACES)
            .persistent(false)
            .bind(slug.as_str())
            .bind(i64::try_from(most + 1).unwrap_or(i64::MAX));
        let places = call.run(filters.bind_to(statement).fetch_all(connection)).await?;
        Ok((places.len() <= most).then_some(places))
    }
}
