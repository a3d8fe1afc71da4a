//! GET /v1/admin/events: a tenant's events, oldest first. User plane: every node answers.

use std::time::Duration;

use axum::Json;
use axum::extract::State;
use hellojohn_api::operations::events::{EventQuery, EventsResponse, ListEvents, MAX_WAIT_SECONDS};
use hellojohn_service::events::{EventFeed, EventStart};
use hellojohn_service::{Code, Error};

use super::tenant_or_own::TenantOrOwn;
use crate::server::extract::{Caller, Page, Query};
use crate::server::state::AppState;
use crate::{ApiResult, Surface};

pub(super) fn surface() -> Surface<AppState> {
    Surface::new().serve(ListEvents, list)
}

async fn list(
    State(events): State<EventFeed>,
    Caller(caller): Caller,
    TenantOrOwn(tenant): TenantOrOwn,
    Query(query): Query<EventQuery>,
    page: Page,
) -> ApiResult<Json<EventsResponse>> {
    let bad = |detail: String| Error::bad_input(Code::InvalidParameter, detail);
    let start = match query.after.trim() {
        "" => EventStart::Oldest,
        "now" => EventStart::Now,
        cursor => EventStart::After(
            cursor.parse().map_err(|_| bad("after must be `now`, or the next_cursor of an answer".into()))?,
        ),
    };
    let wait = if query.wait.is_empty() { Some(0) } else { query.wait.parse().ok() };
    let wait = wait
        .filter(|seconds| *seconds <= MAX_WAIT_SECONDS)
        .ok_or_else(|| bad(format!("wait must be a number of seconds from 0 to {MAX_WAIT_SECONDS}")))?;
    let page = events.poll(&caller.rights, &tenant, start, page.limit, Duration::from_secs(wait)).await?;
    Ok(Json(EventsResponse { items: page.events, next_cursor: page.cursor.to_string() }))
}
