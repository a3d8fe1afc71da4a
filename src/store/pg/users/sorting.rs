//! A search for accounts in the order of a time.
//!
//! The last login has no index, because with one each login would write to all indexes of the table.

use std::str::FromStr;

use hellojohn_domain::accounts::user::{User, UserStatus};
use sqlx::postgres::PgRow;
use sqlx::{FromRow, Row as _};

use super::criteria::SearchFilters;
use super::search::{FoundUser, UserCursor, UserQuery, UserSearch, matches_query, text_ranges};
use crate::error::StoreError;
use crate::pg::accounts::users::user_columns;
use crate::pg::rows::DomainRow;
use crate::pg::scan::{ScanResult, ScannedRow};

/// An order of accounts. One that never logged in has the earliest last login.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UserOrder {
    CreatedAscending,
    CreatedDescending,
    LastLoginAscending,
    LastLoginDescending,
}

impl FromStr for UserOrder {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, &'static str> {
        match text {
            "created_asc" => Ok(Self::CreatedAscending),
            "created_desc" => Ok(Self::CreatedDescending),
            "last_login_asc" => Ok(Self::LastLoginAscending),
            "last_login_desc" => Ok(Self::LastLoginDescending),
            _ => Err("must be created_asc, created_desc, last_login_asc or last_login_desc"),
        }
    }
}

macro_rules! sorted_by {
    ($time:literal, $after:literal, $direction:literal) => {
        concat!(
            "SELECT ",
            $time,
            " AS place, ",
            user_columns!(),
            " FROM users WHERE ",
            matches_query!(),
            " AND ($4::timestamptz IS NULL OR (",
            $time,
            ", id) ",
            $after,
            " ($4, $5)) ORDER BY ",
            $time,
            " ",
            $direction,
            ", id ",
            $direction,
            " LIMIT $6"
        )
    };
}

impl UserOrder {
    fn statement(self) -> &'static str {
        match self {
            Self::CreatedAscending => sorted_by!("created_at", ">", "ASC"),
            Self::CreatedDescending => sorted_by!("created_at", "<", "DESC"),
            Self::LastLoginAscending => sorted_by!("COALESCE(last_login_at, 'epoch')", ">", "ASC"),
            Self::LastLoginDescending => sorted_by!("COALESCE(last_login_at, 'epoch')", "<", "DESC"),
        }
    }
}

struct SortedUserRow(FoundUser);

impl FromRow<'_, PgRow> for SortedUserRow {
    fn from_row(row: &PgRow) -> sqlx::Result<Self> {
        let user = User::read(row)?;
        Ok(Self(FoundUser { place: UserCursor::Time(row.try_get("place")?, user.id), user }))
    }
}

impl UserSearch<'_> {
    pub(super) async fn sorted_page(
        &mut self,
        order: UserOrder,
        query: &UserQuery,
        filters: SearchFilters<'_>,
        after: Option<&UserCursor>,
        limit: usize,
    ) -> Result<ScanResult<FoundUser, UserCursor>, StoreError> {
        let (time, id) = match after {
            Some(UserCursor::Time(time, id)) => (Some(*time), Some(id.0)),
            _ => (None, None),
        };
        let (connection, tenant, call) = self.0.call("user_search.sorted")?;
        // It is planned each time, so that PostgreSQL drops the conditions without a value.
        let statement = filters
            .narrow::<ScannedRow<SortedUserRow>>(order.statement())
            .persistent(false)
            .bind(tenant.as_str())
            .bind(query.status.map(UserStatus::as_str))
            .bind(text_ranges(query.text.as_deref()))
            .bind(time)
            .bind(id)
            .bind(i64::try_from(limit).unwrap_or(i64::MAX));
        let rows = call.run(filters.bind_to(statement).fetch_all(connection)).await?;
        let ScanResult { found, stopped_at } =
            ScanResult::of_rows(rows, |last: &SortedUserRow| last.0.place.clone());
        Ok(ScanResult { found: found.into_iter().map(|row| row.0).collect(), stopped_at })
    }
}
