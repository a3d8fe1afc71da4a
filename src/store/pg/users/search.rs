//! Search for accounts by the beginning of an address or a name, page by page.
//!
//! A search scans several indexes one after the other, each in its order: by address, by family name, by given name.
//! So the cost of a page depends on its length, not on the number of accounts. A cursor stores in which index the
//! previous page ended, and where. Accounts whose username is the text come last.
//!
//! A search by words, or with an order, is in `sorting.rs`.

use std::fmt;
use std::str::FromStr;

use hellojohn_control::Slug;
use hellojohn_control::documents::Tenant;
use hellojohn_domain::accounts::email::Email;
use hellojohn_domain::accounts::user::{User, UserId, UserStatus, name_key};
use sqlx::postgres::PgRow;
use sqlx::{FromRow, Row as _};
use time::OffsetDateTime;
use unicode_normalization::UnicodeNormalization as _;
use uuid::Uuid;

use super::criteria::{SearchFilters, UserCriterion};
use super::sorting::UserOrder;
use crate::error::StoreError;
use crate::pg::accounts::users::user_columns;
use crate::pg::organizations::OfDomain;
use crate::pg::rows::DomainRow;
use crate::pg::scan::{ScanResult, ScannedRow};
use crate::pg::search_words::preferred_username_query;
use crate::unit_of_work::UnitOfWork;

/// A search for accounts.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct UserQuery {
    /// The beginning of the address, the family name or the given name, or a whole username, ignoring case. `None` for
    /// all accounts. Two words are the beginnings of given and family name.
    pub text: Option<String>,
    /// Only accounts of this status.
    pub status: Option<UserStatus>,
    /// Only accounts that meet all of these.
    pub criteria: Vec<UserCriterion>,
    /// Reads a limited number of accounts, even if the page is not full then.
    pub is_quick: bool,
    /// `None` for the order of the indexes. With words, that is the order of the email addresses.
    pub order: Option<UserOrder>,
}

impl UserQuery {
    pub(super) fn has_words(&self) -> bool {
        self.criteria.iter().any(UserCriterion::has_words)
    }

    /// Whether a criterion finds its one account in an index.
    pub(super) fn is_unique(&self) -> bool {
        self.criteria.iter().any(|one| matches!(one, UserCriterion::Email(_) | UserCriterion::Username(_)))
    }

    /// Whether it begins at the few accounts that a filter leaves, even if it is not quick.
    pub(super) fn prefers_index_of_filter(&self) -> bool {
        self.has_words()
            || self.criteria.contains(&UserCriterion::Administrator(true))
            || (!self.criteria.is_empty() && self.order.is_some_and(UserOrder::is_alphabetical))
    }
}

/// A result and its cursor.
#[derive(Debug, Clone, PartialEq)]
pub struct FoundUser {
    /// The account.
    pub user: User,
    /// The cursor for the page after it.
    pub place: UserCursor,
    /// The number of all matches, if a first page had to read them. A total then needs no count of its own.
    pub matches: Option<u64>,
}

/// A place in the order of a search.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum UserCursor {
    /// In the index of addresses.
    Email(String),
    /// In the index of family names. Several accounts may have the same.
    FamilyName(String, UserId),
    /// In the index of given names.
    GivenName(String, UserId),
    /// Among the accounts whose username is the text.
    Username(UserId),
    /// In an order by name or by email address.
    Text(String, UserId),
    /// In an order by time.
    Time(OffsetDateTime, UserId),
}

/// A text that is no valid cursor.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("not a place in the order of a search")]
pub struct InvalidUserCursor;

impl fmt::Display for UserCursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Email(key) => write!(f, "email:{key}"),
            Self::FamilyName(key, id) => write!(f, "family:{id}:{key}"),
            Self::GivenName(key, id) => write!(f, "given:{id}:{key}"),
            Self::Username(id) => write!(f, "username:{id}"),
            Self::Text(key, id) => write!(f, "text:{id}:{key}"),
            Self::Time(time, id) => write!(f, "time:{id}:{}", time.unix_timestamp_nanos()),
        }
    }
}

impl FromStr for UserCursor {
    type Err = InvalidUserCursor;

    fn from_str(text: &str) -> Result<Self, InvalidUserCursor> {
        let (walk, rest) = text.split_once(':').ok_or(InvalidUserCursor)?;
        let named = || {
            let (id, key) = rest.split_once(':').ok_or(InvalidUserCursor)?;
            Ok((key.to_owned(), id.parse().map_err(|_| InvalidUserCursor)?))
        };
        match walk {
            "email" => Ok(Self::Email(rest.to_owned())),
            "family" => named().map(|(key, id)| Self::FamilyName(key, id)),
            "given" => named().map(|(key, id)| Self::GivenName(key, id)),
            "username" => rest.parse().map(Self::Username).map_err(|_| InvalidUserCursor),
            "text" => named().map(|(key, id)| Self::Text(key, id)),
            "time" => {
                let (nanos, id): (String, UserId) = named()?;
                let nanos: u64 = nanos.parse().map_err(|_| InvalidUserCursor)?;
                let time = OffsetDateTime::from_unix_timestamp_nanos(i128::from(nanos));
                Ok(Self::Time(time.map_err(|_| InvalidUserCursor)?, id))
            }
            _ => Err(InvalidUserCursor),
        }
    }
}

const BY_EMAIL: &str = concat!(
    "SELECT email_key AS place, ",
    user_columns!(),
    " FROM users WHERE tenant = $1 AND email_key COLLATE \"C\" >= $2 AND email_key COLLATE \"C\" < $3 \
      AND email_key COLLATE \"C\" > $4 AND ($5::text IS NULL OR status = $5) \
      ORDER BY email_key COLLATE \"C\" LIMIT $6"
);

// Repeats the condition of the partial index for accounts that are not active, so that PostgreSQL uses it.
const NOT_ACTIVE_BY_EMAIL: &str = concat!(
    "SELECT email_key AS place, ",
    user_columns!(),
    " FROM users WHERE tenant = $1 AND email_key COLLATE \"C\" >= $2 AND email_key COLLATE \"C\" < $3 \
      AND email_key COLLATE \"C\" > $4 AND status = $5 AND status <> 'active' \
      ORDER BY email_key COLLATE \"C\" LIMIT $6"
);

macro_rules! family {
    () => {
        "COALESCE(family_key, lower(left(family_name, 64))) COLLATE \"C\""
    };
}

macro_rules! given {
    () => {
        "COALESCE(given_key, lower(left(given_name, 64))) COLLATE \"C\""
    };
}

// The start is one condition on both index columns. With two conditions PostgreSQL 15 may begin at the wrong one and
// read everything in between. Accounts that an earlier index has shown are left out.
const BY_FAMILY_NAME: &str = concat!(
    "SELECT ",
    family!(),
    " AS place, ",
    user_columns!(),
    " FROM users WHERE tenant = $1 AND family_name IS NOT NULL AND (",
    family!(),
    ", id) >= ($2, $3) AND ",
    family!(),
    " < $4 AND ($5::text IS NULL OR status = $5) \
      AND NOT (email_key COLLATE \"C\" >= $7 AND email_key COLLATE \"C\" < $8) \
      AND ($9::text IS NULL OR (",
    given!(),
    " >= $9 AND ",
    given!(),
    " < $10)) ORDER BY ",
    family!(),
    ", id LIMIT $6"
);

const BY_GIVEN_NAME: &str = concat!(
    "SELECT ",
    given!(),
    " AS place, ",
    user_columns!(),
    " FROM users WHERE tenant = $1 AND given_name IS NOT NULL AND (",
    given!(),
    ", id) >= ($2, $3) AND ",
    given!(),
    " < $4 AND ($5::text IS NULL OR status = $5) \
      AND NOT (email_key COLLATE \"C\" >= $7 AND email_key COLLATE \"C\" < $8) \
      AND NOT COALESCE(",
    family!(),
    " >= $9 AND ",
    family!(),
    " < $4, false) ORDER BY ",
    given!(),
    ", id LIMIT $6"
);

// Unless an index above has shown the account. `OFFSET 0` keeps the index of words, whatever the statistics say.
const BY_USERNAME: &str = concat!(
    "SELECT ",
    user_columns!(),
    " FROM (SELECT * FROM users WHERE tenant = $1 AND username COLLATE \"C\" = ($2)[3] AND ($2)[5] IS NULL \
      UNION ALL (SELECT * FROM users WHERE search_words @@ ($2)[7]::tsquery \
        AND (username COLLATE \"C\" = ($2)[3] AND ($2)[5] IS NULL) IS NOT TRUE OFFSET 0)) users \
      WHERE tenant = $1 AND ($3::text IS NULL OR status = $3) AND ($4::uuid IS NULL OR id > $4) \
      AND (($2)[5] IS NULL AND (email_key COLLATE \"C\" BETWEEN ($2)[1] AND ($2)[2] OR ",
    given!(),
    " BETWEEN ($2)[3] AND ($2)[4]) OR ",
    family!(),
    " BETWEEN ($2)[3] AND ($2)[4] AND (($2)[5] IS NULL OR ",
    given!(),
    " BETWEEN ($2)[5] AND ($2)[6])) IS NOT TRUE ORDER BY id LIMIT $5"
);

/// What the statements above find together, as one condition. `$2` is the status, and `$3` is [`text_ranges`].
macro_rules! matches_query {
    () => {
        concat!(
            "tenant = $1 AND ($2::text IS NULL OR status = $2) AND ($3::text[] IS NULL OR search_words @@ ($3)[7]::tsquery \
              OR (($3)[5] IS NULL AND (email_key COLLATE \"C\" BETWEEN ($3)[1] AND ($3)[2] \
              OR username COLLATE \"C\" = ($3)[3] OR (given_name IS NOT NULL AND ",
            $crate::pg::users::search::given!(),
            " BETWEEN ($3)[3] AND ($3)[4]))) OR (family_name IS NOT NULL AND ",
            $crate::pg::users::search::family!(),
            " BETWEEN ($3)[3] AND ($3)[4] AND (($3)[5] IS NULL OR ",
            $crate::pg::users::search::given!(),
            " BETWEEN ($3)[5] AND ($3)[6])))"
        )
    };
}
pub(super) use {family, given, matches_query};

/// The last code point. A text that begins with `x` sorts before `x` followed by it.
const LAST: char = '\u{10FFFF}';

/// The search for accounts of the unit of work's tenant.
#[derive(Debug)]
pub struct UserSearch<'a>(pub(crate) &'a mut UnitOfWork);

struct UserSearchRow {
    place: String,
    user: User,
}

impl FromRow<'_, PgRow> for UserSearchRow {
    fn from_row(row: &PgRow) -> sqlx::Result<Self> {
        Ok(Self { place: row.try_get("place")?, user: User::read(row)? })
    }
}

#[derive(Clone, Copy)]
enum SearchIndex {
    Email,
    FamilyName,
    GivenName,
}

/// The query as parameters of the statements.
struct SearchBounds {
    /// Beginning of an address.
    email: String,
    /// Beginning of a name; of the family name where there are two words.
    name: String,
    /// Beginning of the given name, where there are two words.
    given: Option<String>,
}

impl SearchBounds {
    fn of(text: Option<&str>) -> Self {
        let text = text.unwrap_or_default().trim();
        // A complete address has its own rules for upper and lower case in the domain.
        let email = Email::parse(text).map(|email| email.key().to_owned());
        let email = email.unwrap_or_else(|_| text.to_lowercase().nfc().collect());
        match text.split_once(char::is_whitespace) {
            Some((given, family)) => {
                Self { email, name: name_key(family.trim()), given: Some(name_key(given)) }
            }
            None => Self { email, name: name_key(text), given: None },
        }
    }
}

/// The first and the last text for the address, the name and the given name, and then the query for an imported username.
/// One word has no given name. `None` for all accounts.
pub(super) fn text_ranges(tenant: &Slug, text: Option<&str>) -> Option<Vec<Option<String>>> {
    let SearchBounds { email, name, given } = SearchBounds::of(text);
    if name.is_empty() {
        return None;
    }
    let range = |prefix: Option<String>| [prefix.clone(), prefix.as_deref().map(upper_bound)];
    let ranges = [Some(email), Some(name), given].into_iter().flat_map(range);
    Some(ranges.chain([text.map(|text| preferred_username_query(tenant, text))]).collect())
}

/// The end of the texts that begin with `prefix`.
fn upper_bound(prefix: &str) -> String {
    format!("{prefix}{LAST}")
}

/// Where a scan by name begins: at the first name with `prefix`, or after the last account of the previous page. A
/// cursor from another search may lie before the prefix.
fn first_place<'a>(prefix: &'a str, after: Option<(&'a str, UserId)>) -> (&'a str, Uuid) {
    match after {
        Some((key, id)) if key >= prefix => (key, Uuid::from_u128(id.0.as_u128().saturating_add(1))),
        _ => (prefix, Uuid::nil()),
    }
}

impl UserSearch<'_> {
    /// At most `limit` accounts, in the order of the search, after `after`.
    pub async fn page(
        &mut self,
        tenant: &Tenant,
        query: &UserQuery,
        after: Option<&UserCursor>,
        limit: usize,
    ) -> Result<ScanResult<FoundUser, UserCursor>, StoreError> {
        if let Some(order) = query.order.or(query.has_words().then_some(UserOrder::EmailAscending)) {
            return self.sorted_page(tenant, order, query, after, limit).await;
        }
        let reach = self.find_reach(tenant, query).await?;
        let now = self.0.roles().now()?;
        let filters = SearchFilters { tenant, criteria: &query.criteria, reach: &reach, now };
        let bounds = SearchBounds::of(query.text.as_deref());
        // All accounts have an address, and two words can only be names.
        let walks: &[SearchIndex] = match (bounds.name.is_empty(), &bounds.given) {
            (true, _) => &[SearchIndex::Email],
            (false, None) => &[SearchIndex::Email, SearchIndex::FamilyName, SearchIndex::GivenName],
            (false, Some(_)) => &[SearchIndex::FamilyName],
        };
        let mut found = Vec::new();
        for walk in walks {
            let from = match (walk, after) {
                (SearchIndex::Email, Some(UserCursor::Email(key))) => {
                    Some((key.as_str(), UserId(Uuid::nil())))
                }
                (SearchIndex::FamilyName, Some(UserCursor::FamilyName(key, id)))
                | (SearchIndex::GivenName, Some(UserCursor::GivenName(key, id))) => Some((key.as_str(), *id)),
                // This index was finished before, or has not begun.
                (SearchIndex::Email, Some(UserCursor::FamilyName(..) | UserCursor::GivenName(..)))
                | (SearchIndex::FamilyName, Some(UserCursor::GivenName(..)))
                | (_, Some(UserCursor::Username(_))) => continue,
                (SearchIndex::Email | SearchIndex::FamilyName | SearchIndex::GivenName, _) => None,
            };
            let left = limit.saturating_sub(found.len());
            if left > 0 {
                let walked = self.walk(*walk, &bounds, filters, query.status, from, left).await?;
                found.extend(walked.found);
                if walked.stopped_at.is_some() {
                    return Ok(ScanResult { found, stopped_at: walked.stopped_at });
                }
            }
        }
        if found.len() < limit && !bounds.name.is_empty() {
            let left = limit - found.len();
            found.extend(self.by_username(query, filters, after, left).await?);
        }
        Ok(ScanResult { found, stopped_at: None })
    }

    async fn by_username(
        &mut self,
        query: &UserQuery,
        filters: SearchFilters<'_>,
        after: Option<&UserCursor>,
        limit: usize,
    ) -> Result<Vec<FoundUser>, StoreError> {
        let after = if let Some(UserCursor::Username(id)) = after { Some(id.0) } else { None };
        let (connection, tenant, call) = self.0.call("user_search.by_username")?;
        let statement = filters
            .narrow::<OfDomain<User>>(BY_USERNAME)
            .persistent(false)
            .bind(tenant.as_str())
            .bind(text_ranges(&filters.tenant.slug, query.text.as_deref()))
            .bind(query.status.map(UserStatus::as_str))
            .bind(after)
            .bind(i64::try_from(limit).unwrap_or(i64::MAX));
        let rows = call.run(filters.bind_to(statement).fetch_all(connection)).await?;
        Ok(rows
            .into_iter()
            .map(|OfDomain(user)| FoundUser { place: UserCursor::Username(user.id), user, matches: None })
            .collect())
    }

    async fn walk(
        &mut self,
        walk: SearchIndex,
        bounds: &SearchBounds,
        filters: SearchFilters<'_>,
        status: Option<UserStatus>,
        from: Option<(&str, UserId)>,
        limit: usize,
    ) -> Result<ScanResult<FoundUser, UserCursor>, StoreError> {
        let (name, statement) = match (walk, status) {
            (SearchIndex::Email, None | Some(UserStatus::Active)) => ("user_search.by_email", BY_EMAIL),
            (SearchIndex::Email, Some(UserStatus::Disabled | UserStatus::Locked)) => {
                ("user_search.not_active_by_email", NOT_ACTIVE_BY_EMAIL)
            }
            (SearchIndex::FamilyName, _) => ("user_search.by_family_name", BY_FAMILY_NAME),
            (SearchIndex::GivenName, _) => ("user_search.by_given_name", BY_GIVEN_NAME),
        };
        let (connection, tenant, call) = self.0.call(name)?;
        let limit = i64::try_from(limit).unwrap_or(i64::MAX);
        let status = status.map(UserStatus::as_str);
        let query = filters.narrow::<ScannedRow<UserSearchRow>>(statement).bind(tenant.as_str());
        let query = match walk {
            SearchIndex::Email => {
                let after = from.map_or("", |(key, _)| key);
                query
                    .bind(&bounds.email)
                    .bind(upper_bound(&bounds.email))
                    .bind(after)
                    .bind(status)
                    .bind(limit)
            }
            SearchIndex::FamilyName | SearchIndex::GivenName => {
                let (key, id) = first_place(&bounds.name, from);
                query
                    .bind(key)
                    .bind(id)
                    .bind(upper_bound(&bounds.name))
                    .bind(status)
                    .bind(limit)
                    .bind(&bounds.email)
                    .bind(upper_bound(&bounds.email))
            }
        };
        let query = match walk {
            SearchIndex::FamilyName => {
                query.bind(bounds.given.as_deref()).bind(bounds.given.as_deref().map(upper_bound))
            }
            SearchIndex::GivenName => query.bind(&bounds.name),
            SearchIndex::Email => query,
        };
        let rows = call.run(filters.bind_to(query).fetch_all(connection)).await?;
        let found =
            rows.into_iter().map(|ScannedRow { row: UserSearchRow { place, user }, is_match, is_last }| {
                let place = match walk {
                    SearchIndex::Email => UserCursor::Email(place),
                    SearchIndex::FamilyName => UserCursor::FamilyName(place, user.id),
                    SearchIndex::GivenName => UserCursor::GivenName(place, user.id),
                };
                ScannedRow { row: FoundUser { user, place, matches: None }, is_match, is_last }
            });
        Ok(ScanResult::of_rows(found.collect(), |last: &FoundUser| last.place.clone()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_walk_by_name_begins_at_the_prefix_or_after_the_page_before() {
        let id = UserId(Uuid::from_u128(7));
        let next = Uuid::from_u128(8);
        assert_eq!(first_place("lee", None), ("lee", Uuid::nil()));
        assert_eq!(first_place("lee", Some(("leeds", id))), ("leeds", next));
        assert_eq!(first_place("lee", Some(("lee", id))), ("lee", next));
        assert_eq!(first_place("lee", Some(("abel", id))), ("lee", Uuid::nil()), "of another question");
    }

    #[test]
    fn a_place_comes_back_from_its_text() {
        let id = UserId(Uuid::from_u128(7));
        for place in [
            UserCursor::Email("a:b@example.com".to_owned()),
            UserCursor::FamilyName("o:neill".to_owned(), id),
            UserCursor::GivenName(String::new(), id),
            UserCursor::Username(id),
            UserCursor::Text("ann lee".to_owned(), id),
            UserCursor::Time(
                OffsetDateTime::UNIX_EPOCH + time::Duration::microseconds(1_800_000_000_000_001),
                id,
            ),
        ] {
            assert_eq!(place.to_string().parse(), Ok(place));
        }
        for bad in ["", "email", "name:a", "family:x:lee", "family:lee", &*format!("time:{id}:-1")] {
            assert_eq!(bad.parse::<UserCursor>(), Err(InvalidUserCursor), "{bad}");
        }
    }
}
