//! The organizations that have a login rule.

use hellojohn_control::Slug;
use hellojohn_domain::organizations::Organization;
use sqlx::query_as;

use super::{OfDomain, OrganizationRows, organization_columns};
use crate::error::StoreError;
use crate::pg::statement::statement;

const PAGE: &str = concat!(
    "SELECT ",
    organization_columns!(without custom),
    " FROM organizations o WHERE o.tenant = $1 AND NOT o.is_deleted AND o.require IS NOT NULL AND o.slug > $2 \
     ORDER BY o.slug LIMIT $3"
);

impl OrganizationRows<'_> {
    /// The next ones by slug, without their custom values.
    pub async fn page_with_login_rule(
        &mut self,
        after: Option<&Slug>,
        limit: usize,
    ) -> Result<Vec<Organization>, StoreError> {
        let (after, limit) = (after.map_or("", Slug::as_str), i64::try_from(limit).unwrap_or(i64::MAX));
        let rows: Vec<OfDomain<Organization>> = statement!(
            self.0,
            "organizations.page_with_login_rule",
            query_as(PAGE),
            [after, limit],
            fetch_all
        )?;
        Ok(rows.into_iter().map(|row| row.0).collect())
    }
}
