//! A search for accounts in a chosen order.
//!
//! The last login has no index, because with one each login would write to all indexes of the table.

use std::str::FromStr;

use hellojohn_control::documents::Tenant;
use hellojohn_domain::accounts::user::{User, UserStatus};
use sqlx::postgres::PgRow;
use sqlx::{AssertSqlSafe, FromRow, Postgres, Row as _, query_as};
use time::OffsetDateTime;
use uuid::Uuid;

use super::criteria::SearchFilters;
use super::reach::SearchReach;
use super::search::{FoundUser, UserCursor, UserQuery, UserSearch, matches_query, text_ranges};
use crate::error::StoreError;
use crate::pg::accounts::users::user_columns;
use crate::pg::rows::DomainRow;
use crate::pg::scan::{ScanResult, ScannedRow};

/// An order of accounts. One that never logged in has the earliest last login. One without a name is sorted among the
/// names by its email address.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UserOrder {
    NameAscending,
    NameDescending,
    EmailAscending,
    EmailDescending,
    CreatedAscending,
    CreatedDescending,
    LastLoginAscending,
    LastLoginDescending,
}

impl FromStr for UserOrder {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, &'static str> {
        match text {
            "name_asc" => Ok(Self::NameAscending),
            "name_desc" => Ok(Self::NameDescending),
            "email_asc" => Ok(Self::EmailAscending),
            "email_desc" => Ok(Self::EmailDescending),
            "created_asc" => Ok(Self::CreatedAscending),
            "created_desc" => Ok(Self::CreatedDescending),
            "last_login_asc" => Ok(Self::LastLoginAscending),
            "last_login_desc" => Ok(Self::LastLoginDescending),
            _ => Err("must be name_asc, name_desc, email_asc, email_desc, created_asc, created_desc, \
                      last_login_asc or last_login_desc"),
        }
    }
}

macro_rules! sorted_by {
    ($key:literal, $($rest:literal),+) => {
        concat!(
            "SELECT ",
            $key,
            " AS place, ",
            user_columns!(),
            " FROM users WHERE ",
            matches_query!(),
            " AND ($5::uuid IS NULL OR ",
            $($rest),+,
            " LIMIT $6"
        )
    };
}

macro_rules! sorted_with_id {
    ($key:literal, $after:literal, $direction:literal) => {
        sorted_by!(
            $key,
            "(",
            $key,
            ", id) ",
            $after,
            " ($4, $5)) ORDER BY ",
            $key,
            $direction,
            ", id",
            $direction
        )
    };
}

impl UserOrder {
    fn statement(self) -> &'static str {
        match self {
            Self::NameAscending => sorted_with_id!("name_order", ">", " ASC"),
            Self::NameDescending => sorted_with_id!("name_order", "<", " DESC"),
            // An email address is unique, and its index has no id.
            Self::EmailAscending => {
                sorted_by!("email_key", "email_key COLLATE \"C\" > $4) ORDER BY email_key COLLATE \"C\"")
            }
            Self::EmailDescending => {
                sorted_by!("email_key", "email_key COLLATE \"C\" < $4) ORDER BY email_key COLLATE \"C\" DESC")
            }
            Self::CreatedAscending => sorted_with_id!("created_at", ">", " ASC"),
            Self::CreatedDescending => sorted_with_id!("created_at", "<", " DESC"),
            Self::LastLoginAscending => sorted_with_id!("COALESCE(last_login_at, 'epoch')", ">", " ASC"),
            Self::LastLoginDescending => sorted_with_id!("COALESCE(last_login_at, 'epoch')", "<", " DESC"),
        }
    }

    /// Whether it is by name or by email address, and not by a time.
    pub fn is_alphabetical(self) -> bool {
        matches!(
            self,
            Self::NameAscending | Self::NameDescending | Self::EmailAscending | Self::EmailDescending
        )
    }

    fn has_index(self) -> bool {
        !matches!(self, Self::LastLoginAscending | Self::LastLoginDescending)
    }
}

/// The order's statement, where it must read all matches. It sorts only their ids, which takes half as long as whole rows.
fn sort_ids_first(order: UserOrder, filters: SearchFilters<'_>, counts_matches: bool) -> String {
    let columns = user_columns!();
    let matches = if counts_matches { "count(*) OVER ()" } else { "NULL::bigint" };
    let ids = order.statement().replacen(columns, &format!("id AS wanted, {matches} AS matches"), 1);
    format!(
        "SELECT place, matches, {columns} FROM ({}) page, \
         LATERAL (SELECT * FROM users WHERE tenant = $1 AND id BETWEEN wanted AND wanted ORDER BY id LIMIT 1) u",
        filters.narrow_text(&ids)
    )
}

struct SortedUserRow(FoundUser);

impl FromRow<'_, PgRow> for SortedUserRow {
    fn from_row(row: &PgRow) -> sqlx::Result<Self> {
        let user = User::read(row)?;
        let place = match row.try_get::<OffsetDateTime, _>("place") {
            Ok(time) => UserCursor::Time(time, user.id),
            Err(_) => UserCursor::Text(row.try_get("place")?, user.id),
        };
        // Most statements lack the column.
        let matches = row.try_get::<i64, _>("matches").ok().map(i64::unsigned_abs);
        Ok(Self(FoundUser { user, place, matches }))
    }
}

impl UserSearch<'_> {
    pub(super) async fn sorted_page(
        &mut self,
        tenant: &Tenant,
        order: UserOrder,
        query: &UserQuery,
        after: Option<&UserCursor>,
        limit: usize,
    ) -> Result<ScanResult<FoundUser, UserCursor>, StoreError> {
        let (criteria, now) = (query.criteria.as_slice(), self.0.roles().now()?);
        let mut reach = None;
        // Common matches fill the page from the next accounts in its order. Collecting all of them would take far longer.
        let near = if !order.has_index() || query.is_unique() {
            None
        } else if query.has_words() {
            reach = Some(self.find_reach(tenant, query).await?);
            let are_common =
                matches!(reach, Some(SearchReach::Words)) && self.estimate_percent(tenant, query).await? >= 4;
            are_common.then(|| SearchReach::near(limit, 100))
        } else {
            query.prefers_index_of_filter().then(|| SearchReach::near(limit, 10))
        };
        if let Some(near) = &near {
            let filters = SearchFilters { tenant, criteria, reach: near, now };
            let page = self.read_sorted(order, query, filters, after, limit).await?;
            if page.found.len() >= limit || page.stopped_at.is_none() {
                return Ok(page);
            }
        }
        let reach = match reach {
            Some(reach) => reach,
            None => self.find_reach(tenant, query).await?,
        };
        self.read_sorted(order, query, SearchFilters { tenant, criteria, reach: &reach, now }, after, limit)
            .await
    }

    async fn read_sorted(
        &mut self,
        order: UserOrder,
        query: &UserQuery,
        filters: SearchFilters<'_>,
        after: Option<&UserCursor>,
        limit: usize,
    ) -> Result<ScanResult<FoundUser, UserCursor>, StoreError> {
        let (connection, tenant, call) = self.0.call("user_search.sorted")?;
        let by_words = matches!(filters.reach, SearchReach::Words);
        let statement = if by_words || (matches!(filters.reach, SearchReach::All) && !order.has_index()) {
            let text = sort_ids_first(order, filters, by_words && after.is_none());
            query_as::<Postgres, ScannedRow<SortedUserRow>>(AssertSqlSafe(text))
        } else {
            filters.narrow(order.statement())
        };
        // It is planned each time, so that PostgreSQL drops the conditions without a value.
        let statement = statement
            .persistent(false)
            .bind(tenant.as_str())
            .bind(query.status.map(UserStatus::as_str))
            .bind(text_ranges(&filters.tenant.slug, query.text.as_deref()));
        let statement = match (after, order.is_alphabetical()) {
            (Some(UserCursor::Text(key, id)), true) => statement.bind(key.as_str()).bind(id.0),
            (Some(UserCursor::Time(time, id)), false) => statement.bind(*time).bind(id.0),
            (_, true) => statement.bind(None::<&str>).bind(None::<Uuid>),
            (_, false) => statement.bind(None::<OffsetDateTime>).bind(None::<Uuid>),
        };
        let statement = statement.bind(i64::try_from(limit).unwrap_or(i64::MAX));
        let rows = call.run(filters.bind_to(statement).fetch_all(connection)).await?;
        let ScanResult { found, stopped_at } =
            ScanResult::of_rows(rows, |last: &SortedUserRow| last.0.place.clone());
        Ok(ScanResult { found: found.into_iter().map(|row| row.0).collect(), stopped_at })
    }
}
