//! `/account/requests`: an approver decides requests to join a group.

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use hellojohn_control::ClientId;
use hellojohn_service::audit::Requester;
use hellojohn_service::oauth::Params;
use hellojohn_service::roles::RoleService;
use hellojohn_service::{Code, Result};
use hellojohn_store::pg::roles::membership_requests::MembershipRequest;
use hellojohn_texts::{day, fill};
use minijinja::{Value, context};

use super::account_page::{AccountPage, account_error};
use super::nothing_to_do;
use crate::ApiResult;
use crate::server::extract::Extracted;

const PAGE: &str = "account_requests";

pub(super) async fn show(State(roles): State<RoleService>, page: AccountPage) -> ApiResult<Response> {
    Ok(page.show(PAGE, values(&roles, &page).await?)?)
}

pub(super) async fn submit(
    State(roles): State<RoleService>,
    Extracted(requester): Extracted<Requester>,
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
    let values = values(&roles, &page).await?;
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

async fn values(roles: &RoleService, page: &AccountPage) -> Result<Value> {
    let requests = match Box::pin(roles.list_membership_requests(&page.login)).await {
        Err(error) if error.code() == Code::UnmetAuthenticationRequirements => {
            return Ok(context! { needs_mfa => true, requests => Vec::<Value>::new() });
        }
        listed => listed?,
    };
    let language = page.request.language;
    let shown = |request: &MembershipRequest| {
        let client = ClientId::parse(&request.client_id).ok().and_then(|id| page.tenant.client_name(&id));
        let client = client.filter(|name| !name.is_empty()).unwrap_or(request.client_id.as_str());
        let date = day(language, request.created_at);
        let places = [("group", request.group.as_str()), ("client", client), ("date", date.as_str())];
        context! {
            id => request.id.to_string(),
            user => request.user.label(),
            text => fill(language, "access_request_text", &places),
            reason => request.reason.as_deref(),
        }
    };
    Ok(context! { needs_mfa => false, requests => requests.iter().map(shown).collect::<Vec<Value>>() })
}
