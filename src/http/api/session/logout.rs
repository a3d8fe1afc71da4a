//! POST /v1/session/logout. Always 204, also for an invalid cookie.

use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{AppendHeaders, IntoResponse, Response};
use hellojohn_api::operations::session::BrowserLogoutBody;
use hellojohn_service::audit::Requester;
use hellojohn_service::login::LoginService;
use hellojohn_tasks::TaskContext;

use crate::ApiResult;
use crate::server::cookies::CookieRules;
use crate::server::extract::{Extracted, OptionalJsonBody};
use crate::server::same_origin::SameOriginLogout;

pub(super) async fn logout(
    State(login_service): State<LoginService>,
    State(rules): State<CookieRules>,
    Extracted(requester): Extracted<Requester>,
    headers: HeaderMap,
    _: SameOriginLogout,
    OptionalJsonBody(BrowserLogoutBody { tenant_id }): OptionalJsonBody<BrowserLogoutBody>,
) -> ApiResult<Response> {
    // A tenant's domain cannot end the sessions of other tenants, so the cookie must keep them.
    let tenant_id = tenant_id.or_else(TaskContext::host_slug);
    let (left, kept) = rules.sessions_in(&headers).split_off(tenant_id.as_ref());
    login_service.sessions().end_browser_sessions(&requester, &left, None).await?;
    let cookies = rules.after_logout(&headers, &kept)?.into_iter().map(|cookie| (header::SET_COOKIE, cookie));
    Ok((StatusCode::NO_CONTENT, AppendHeaders(cookies)).into_response())
}
