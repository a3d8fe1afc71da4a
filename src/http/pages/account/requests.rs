//! `/account/requests`: an approver decides requests to join a group.

use axum::extract::{RawQuery, State};
use axum::http::StatusCode;
use axum::response::Response;
use hellojohn_control::ClientId;
use hellojohn_service::audit::Requester;
use hellojohn_service::oauth::Params;
use hellojohn_service::roles::RoleService;
use hellojohn_service::{Code, Result};
use hellojohn_store::pg::roles::membership_requests::MembershipRequest;
use hellojohn_texts::{day, fill};
use minijinja::value::Serde;
use minijinja::{Value, context};
use serde_json::json;

use super::account_page::{AccountPage, account_error, path_of};
use super::nothing_to_do;
use crate::ApiResult;
use crate::pages::table::{ListLayout, ListTable};
use crate::server::extract::Extracted;

const PAGE: &str = "account_requests";
/// Fewer requests need no search field.
const SEARCHED_FROM: usize = 10;

const REQUESTS: ListLayout = ListLayout {
    name: "requests",
    searched: &["user", "group", "client", "reason"],
    orders: &["place_asc", "user_asc"],
    ..ListLayout::PLAIN
};

pub(super) async fn show(
    State(roles): State<RoleService>,
    RawQuery(query): RawQuery,
    page: AccountPage,
) -> ApiResult<Response> {
    Ok(page.show(PAGE, values(&roles, &page, query.as_deref()).await?)?)
}

pub(super) async fn submit(
    State(roles): State<RoleService>,
    Extracted(requester): Extracted<Requester>,
    RawQuery(query): RawQuery,
    page: AccountPage,
    Extracted(params): Extracted<Params>,
) -> ApiResult<Response> {
    let is_approved = params.get("approve").is_some();
    let Some(id) = params.get("approve").or(params.get("decline")).and_then(|id| id.parse().ok()) else {
        return Err(nothing_to_do().into());
    };
    let decided = match page.check(&params) {
        Ok(()) => Box::pin(roles.decide_membership_request(&requester, &page.login, id, is_approved)).await,
        Err(error) => Err(error),
    };
    let values = values(&roles, &page, query.as_deref()).await?;
    let Err(error) = decided else {
        return Ok(page.show_done(
            PAGE,
            values,
            if is_approved { "access_request_approved" } else { "access_request_declined" },
        )?);
    };
    let told = match error.code() {
        Code::Forbidden => Some((StatusCode::FORBIDDEN, "access_request_closed")),
        Code::UnmetAuthenticationRequirements => Some((StatusCode::FORBIDDEN, "access_requests_need_mfa")),
        Code::ValidationFailed => Some((StatusCode::UNPROCESSABLE_ENTITY, "access_request_mapped")),
        _ => account_error(&error),
    };
    Ok(page.show_error(PAGE, values, error, told)?)
}

async fn values(roles: &RoleService, page: &AccountPage, query: Option<&str>) -> Result<Value> {
    let requests = match Box::pin(roles.list_membership_requests(&page.login)).await {
        Err(error) if error.code() == Code::UnmetAuthenticationRequirements => {
            return Ok(context! { needs_mfa => true });
        }
        listed => listed?,
    };
    let language = page.request.language;
    let row = |(place, request): (usize, &MembershipRequest)| {
        let client = ClientId::parse(&request.client_id).ok().and_then(|id| page.tenant.client_name(&id));
        let client = client.filter(|name| !name.is_empty()).unwrap_or(request.client_id.as_str());
        let date = day(language, request.created_at);
        let places = [("group", request.group.as_str()), ("client", client), ("date", date.as_str())];
        json!({
            "id": request.id.to_string(),
            "place": place,
            "user": request.user.label(),
            "group": request.group,
            "client": client,
            "text": fill(language, "access_request_text", &places),
            "reason": request.reason,
        })
    };
    let mut table =
        ListTable::new(&REQUESTS, &page.request.link_to(&path_of(PAGE)), query.unwrap_or_default());
    table.set_all(requests.iter().enumerate().map(row));
    Ok(context! {
        needs_mfa => false,
        has_requests => !requests.is_empty(),
        has_many => requests.len() >= SEARCHED_FROM,
        step_url => table.url(),
        table => Serde(&table),
    })
}
