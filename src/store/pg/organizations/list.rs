//! The list of organizations. Only its order by slug and its custom values have an index.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use hellojohn_control::Slug;
use hellojohn_domain::accounts::user::name_key;
use hellojohn_domain::organizations::{Organization, OrganizationId};
use hellojohn_domain::search_text::SearchWords;
use serde_json::{Value, json};
use sqlx::postgres::{PgArguments, PgRow};
use sqlx::query::QueryAs;
use sqlx::types::Json;
use sqlx::{AssertSqlSafe, FromRow, Postgres, Row as _, query_as, query_scalar};
use uuid::Uuid;

use super::{OrganizationRows, organization_columns};
use crate::error::StoreError;
use crate::pg::rows::DomainRow as _;
use crate::pg::scan::ScanResult;
use crate::pg::search_words::plain_query;
use crate::pg::statement::statement;

/// A search for organizations. They must meet all of its parts.
#[derive(Debug)]
pub struct OrganizationQuery {
    /// A part of the slug or the name.
    pub text: String,
    /// Words of the slug or the name.
    pub words: SearchWords,
    pub slug: Option<Slug>,
    /// Custom values by name. Numbers and booleans are compared as texts.
    pub custom: BTreeMap<String, String>,
    /// `None` for the order of the slugs.
    pub order: Option<OrganizationOrder>,
    pub has_total: bool,
    pub has_member_counts: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OrganizationOrder {
    NameAscending,
    NameDescending,
    CreatedAscending,
    CreatedDescending,
}

impl FromStr for OrganizationOrder {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, &'static str> {
        match text {
            "name_asc" => Ok(Self::NameAscending),
            "name_desc" => Ok(Self::NameDescending),
            "created_asc" => Ok(Self::CreatedAscending),
            "created_desc" => Ok(Self::CreatedDescending),
            _ => Err("must be name_asc, name_desc, created_asc or created_desc"),
        }
    }
}

/// A place in the list. Without a key, its text is the slug alone, which nodes of the previous release read too.
#[derive(Debug, Clone)]
pub struct OrganizationCursor {
    slug: Slug,
    key: String,
}

impl fmt::Display for OrganizationCursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { slug, key } = self;
        if key.is_empty() { write!(f, "{slug}") } else { write!(f, "{slug}:{key}") }
    }
}

impl FromStr for OrganizationCursor {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, &'static str> {
        let (slug, key) = text.split_once(':').unwrap_or((text, ""));
        let slug = Slug::parse(slug).map_err(|_| "not a place in the list of organizations")?;
        Ok(Self { slug, key: key.to_owned() })
    }
}

struct PlacedOrganization {
    key: String,
    organization: Organization,
}

impl FromRow<'_, PgRow> for PlacedOrganization {
    fn from_row(row: &PgRow) -> sqlx::Result<Self> {
        Ok(Self { key: row.try_get("place")?, organization: Organization::read(row)? })
    }
}

// `$4` finds the first custom value in the index. `$5` and `$6` compare all of them.
const MATCHES: &str = "organizations o WHERE o.tenant = $1 AND NOT o.is_deleted \
    AND (strpos(o.slug, $2) > 0 OR strpos(o.name_key, $2) > 0) AND ($3::text IS NULL OR o.slug = $3) \
    AND ($4::jsonb[] IS NULL OR (o.custom @> ANY($4) AND NOT EXISTS (\
    SELECT FROM unnest($5::text[], $6::text[]) wanted(name, value) \
    WHERE o.custom ->> wanted.name IS DISTINCT FROM wanted.value))) \
    AND ($7::text IS NULL OR o.search_words @@ $7::tsquery)";

// A text, so that one kind of cursor serves all orders.
const CREATED: &str = "to_char(o.created_at AT TIME ZONE 'UTC', 'YYYYMMDDHH24MISSUS') COLLATE \"C\"";

const COUNT_MEMBERS: &str = "SELECT (SELECT count(*) FROM organization_members WHERE tenant = $1 AND organization_id = wanted) \
    FROM unnest($2::uuid[]) WITH ORDINALITY listed (wanted, place) ORDER BY place";

/// The ways in which `custom` can hold a value that a query gives as a text.
fn stored_forms(name: &str, text: &str) -> Vec<Json<Value>> {
    let typed = text.parse::<Value>().ok().filter(|value| value.is_number() || value.is_boolean());
    typed.into_iter().chain([Value::from(text)]).map(|value| Json(json!({ name: value }))).collect()
}

impl OrganizationQuery {
    /// Binds the values of [`MATCHES`]. It is planned each time, so that PostgreSQL drops the conditions without a value.
    fn bind<'q, Row: for<'r> FromRow<'r, PgRow>>(
        &'q self,
        statement: String,
        tenant: &'q str,
    ) -> QueryAs<'q, Postgres, Row, PgArguments> {
        let (names, values): (Vec<&str>, Vec<&str>) =
            self.custom.iter().map(|(name, value)| (name.as_str(), value.as_str())).unzip();
        query_as::<Postgres, Row>(AssertSqlSafe(statement))
            .persistent(false)
            .bind(tenant)
            .bind(name_key(&self.text))
            .bind(self.slug.as_ref().map(Slug::as_str))
            .bind(self.custom.first_key_value().map(|(name, value)| stored_forms(name, value)))
            .bind(names)
            .bind(values)
            .bind(plain_query(&self.words))
    }

    fn page_statement(&self) -> String {
        let (key, after, direction) = match self.order {
            None => ("''::text", ">", "ASC"),
            Some(OrganizationOrder::NameAscending) => ("o.name_order", ">", "ASC"),
            Some(OrganizationOrder::NameDescending) => ("o.name_order", "<", "DESC"),
            Some(OrganizationOrder::CreatedAscending) => (CREATED, ">", "ASC"),
            Some(OrganizationOrder::CreatedDescending) => (CREATED, "<", "DESC"),
        };
        let is_next = match self.order {
            None => "o.slug > $9".to_owned(),
            Some(_) => format!("({key}, o.slug) {after} ($8, $9)"),
        };
        format!(
            "SELECT {key} AS place, {} FROM {MATCHES} AND ($8::text IS NULL OR {is_next}) \
             ORDER BY place {direction}, o.slug {direction} LIMIT $10",
            organization_columns!()
        )
    }
}

impl OrganizationRows<'_> {
    /// At most `limit` organizations after `after`. The result has a cursor if more of them match.
    pub async fn page(
        &mut self,
        search: &OrganizationQuery,
        after: Option<&OrganizationCursor>,
        limit: usize,
    ) -> Result<ScanResult<Organization, OrganizationCursor>, StoreError> {
        let (connection, tenant, call) = self.0.call("organizations.page")?;
        let query = search
            .bind::<PlacedOrganization>(search.page_statement(), tenant.as_str())
            .bind(after.map(|after| after.key.as_str()))
            .bind(after.map(|after| after.slug.as_str()))
            .bind(i64::try_from(limit.saturating_add(1)).unwrap_or(i64::MAX));
        let rows: Vec<PlacedOrganization> = call.run(query.fetch_all(connection)).await?;
        let ScanResult { found, stopped_at } = ScanResult::cut(rows, limit, |last| OrganizationCursor {
            slug: last.organization.slug.clone(),
            key: last.key.clone(),
        });
        Ok(ScanResult { found: found.into_iter().map(|row| row.organization).collect(), stopped_at })
    }

    /// The number of organizations that match the search.
    pub async fn count(&mut self, search: &OrganizationQuery) -> Result<u64, StoreError> {
        let (connection, tenant, call) = self.0.call("organizations.count")?;
        let query = search.bind::<(i64,)>(format!("SELECT count(*) FROM {MATCHES}"), tenant.as_str());
        let (total,) = call.run(query.fetch_one(connection)).await?;
        Ok(total.unsigned_abs())
    }

    /// The number of members of each of these organizations, in their order.
    pub async fn count_members(&mut self, organizations: &[OrganizationId]) -> Result<Vec<i64>, StoreError> {
        let ids: Vec<Uuid> = organizations.iter().map(|id| id.0).collect();
        statement!(self.0, "organization_members.count", query_scalar(COUNT_MEMBERS), [ids], fetch_all)
    }
}
