//! GET /v1/admin/users: search, page by page.

use std::fmt::Display;

use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use hellojohn_control::Timestamp;
use hellojohn_control::documents::SourceKind;
use hellojohn_domain::role::Role;
use hellojohn_service::audit::Administrator;
use hellojohn_service::users::{UserService, UserSummary};
use hellojohn_service::{Code, Error};
use hellojohn_store::pg::user_criteria::UserCriterion;
use hellojohn_store::pg::user_search::{FoundUser, UserQuery};
use serde::{Deserialize, Serialize};

use super::UserBody;
use crate::ApiResult;
use crate::server::extract::{Extracted, Page, Query, QueryTenant};

/// Longest text to search for, in bytes: as long as an address.
const MAX_TEXT: usize = 254;

#[derive(Deserialize)]
pub(super) struct UserFilter {
    q: Option<String>,
    status: Option<String>,
    role: Option<String>,
    group: Option<String>,
    source: Option<String>,
    mfa: Option<String>,
    invited: Option<String>,
    summary: Option<String>,
    quick: Option<String>,
    last_login_before: Option<String>,
    last_login_after: Option<String>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct UserItem {
    #[serde(flatten)]
    pub(crate) user: UserBody,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) summary: Option<UserSummary>,
    #[serde(skip)]
    place: String,
}

pub(super) async fn list(
    State(service): State<UserService>,
    Extracted(by): Extracted<Administrator>,
    QueryTenant(tenant): QueryTenant,
    Query(filter): Query<UserFilter>,
    page: Page,
) -> ApiResult<Response> {
    let after = page.after(str::parse)?;
    let has_summaries = parse_filter("summary", filter.summary.clone(), str::parse::<bool>)?.unwrap_or(false);
    let query = query(filter)?;
    let users = Box::pin(service.search_users(&by, &tenant, &query, after.as_ref(), page.limit + 1)).await?;
    let mut items: Vec<_> = users.found.into_iter().map(item).collect();
    if has_summaries {
        let ids: Vec<_> = items.iter().map(|item| item.user.id).collect();
        let mut summaries = service.summarize_users(&by, &tenant, &ids).await?;
        for item in &mut items {
            item.summary = summaries.remove(&item.user.id);
        }
    }
    Ok(Json(page.answer_until(items, |item: &UserItem| &item.place, users.stopped_at)).into_response())
}

fn query(filter: UserFilter) -> Result<UserQuery, Error> {
    let bad = |detail: String| Error::bad_input(Code::InvalidParameter, detail);
    if filter.q.as_ref().is_some_and(|q| q.len() > MAX_TEXT || q.chars().any(char::is_control)) {
        return Err(bad(format!("q must be at most {MAX_TEXT} bytes without control characters")));
    }
    let status = filter.status.as_deref().filter(|status| !status.is_empty()).map(str::parse).transpose();
    let status = status.map_err(|error| bad(format!("{error}")))?;
    let criteria = [
        parse_filter("role", filter.role, Role::parse)?.map(UserCriterion::Role),
        parse_filter("group", filter.group, Role::parse)?.map(UserCriterion::Group),
        parse_filter("source", filter.source, parse_source)?,
        parse_filter("mfa", filter.mfa, str::parse::<bool>)?.map(UserCriterion::Mfa),
        parse_filter("invited", filter.invited, str::parse::<bool>)?.map(UserCriterion::Invited),
        parse_filter("last_login_before", filter.last_login_before, str::parse::<Timestamp>)?
            .map(UserCriterion::LastLoginBefore),
        parse_filter("last_login_after", filter.last_login_after, str::parse::<Timestamp>)?
            .map(UserCriterion::LastLoginAfter),
    ];
    let is_quick = parse_filter("quick", filter.quick, str::parse::<bool>)?.unwrap_or(false);
    Ok(UserQuery { text: filter.q, status, is_quick, criteria: criteria.into_iter().flatten().collect() })
}

/// An empty value counts as absent, because a form sends all of its fields.
fn parse_filter<T, E: Display>(
    name: &str,
    value: Option<String>,
    parse: impl Fn(&str) -> Result<T, E>,
) -> Result<Option<T>, Error> {
    let parsed = value.filter(|value| !value.is_empty()).map(|value| parse(&value)).transpose();
    parsed.map_err(|why| Error::bad_input(Code::InvalidParameter, format!("{name}: {why}")))
}

fn parse_source(text: &str) -> Result<UserCriterion, &'static str> {
    if text == "local" {
        return Ok(UserCriterion::Local);
    }
    let (kind, name) = text.split_once(':').unwrap_or(("", text));
    let is_name =
        !name.is_empty() && name.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-'));
    if is_name && name == text {
        return Ok(UserCriterion::AnySource(name.to_owned()));
    }
    let kind = SourceKind::ALL.into_iter().find(|known| is_name && known.as_str() == kind);
    kind.map(|kind| UserCriterion::Source(kind, name.to_owned()))
        .ok_or("must be local, NAME, ldap:NAME, scim:NAME or provider:NAME")
}

fn item(found: FoundUser) -> UserItem {
    UserItem { user: found.user.into(), summary: None, place: found.place.to_string() }
}
