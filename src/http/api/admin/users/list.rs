//! GET /v1/admin/users: search, page by page.

use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use hellojohn_service::audit::Administrator;
use hellojohn_service::people::PeopleService;
use hellojohn_service::{Code, Error};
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
}

#[derive(Serialize)]
struct UserItem {
    #[serde(flatten)]
    user: UserBody,
    #[serde(skip)]
    place: String,
}

pub(super) async fn list(
    State(people): State<PeopleService>,
    Extracted(by): Extracted<Administrator>,
    QueryTenant(tenant): QueryTenant,
    Query(filter): Query<UserFilter>,
    page: Page,
) -> ApiResult<Response> {
    let after = page.after(str::parse)?;
    let query = query(filter)?;
    let found = people.search_users(&by, &tenant, &query, after.as_ref(), page.limit + 1).await?;
    let items = found.into_iter().map(item).collect();
    Ok(Json(page.answer(items, |item: &UserItem| &item.place)).into_response())
}

fn query(filter: UserFilter) -> Result<UserQuery, Error> {
    let bad = |detail: String| Error::bad_input(Code::InvalidParameter, detail);
    if filter.q.as_ref().is_some_and(|q| q.len() > MAX_TEXT || q.chars().any(char::is_control)) {
        return Err(bad(format!("q must be at most {MAX_TEXT} bytes without control characters")));
    }
    let status = filter.status.as_deref().filter(|status| !status.is_empty()).map(str::parse).transpose();
    let status = status.map_err(|error| bad(format!("{error}")))?;
    Ok(UserQuery { text: filter.q, status })
}

fn item(found: FoundUser) -> UserItem {
    UserItem { user: found.user.into(), place: found.place.to_string() }
}
