//! GET /v1/me/sessions, DELETE /v1/me/sessions/{session_id}.

use axum::Json;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use hellojohn_api::PageOf;
use hellojohn_api::operations::me::OwnSession;
use hellojohn_domain::sessions::refresh_token::FamilyId;
use hellojohn_service::audit::Requester;
use hellojohn_service::login::LoginService;
use hellojohn_service::own_account::OwnAccountService;

use crate::ApiResult;
use crate::api::sessions::session_body;
use crate::server::cookies::CookieRules;
use crate::server::extract::{Caller, ClientInfo, Extracted, Page, PathParam as _, Segment};

pub(super) async fn list(
    State(login_service): State<LoginService>,
    State(account): State<OwnAccountService>,
    State(rules): State<CookieRules>,
    Caller(principal): Caller,
    client: ClientInfo,
    headers: HeaderMap,
    page: Page,
) -> ApiResult<Json<PageOf<OwnSession>>> {
    let sessions =
        account.list_own_sessions(&principal, page.after(FamilyId::parse)?, page.limit + 1).await?;
    let current = principal.session_id.as_deref();
    let held = rules.sessions_in(&headers);
    let browser = match held.iter().find(|token| token.tenant().as_str() == principal.tenant) {
        Some(token) => {
            login_service.sessions().browser_user(token, client.ip).await?.map(|login| login.session.id)
        }
        None => None,
    };
    let items = sessions.into_iter().map(|session| {
        let is_this_browser = browser == Some(session.id);
        let session = session_body(session);
        OwnSession { current: is_this_browser || current == Some(&session.id), session }
    });
    Ok(Json(page.answer(items.collect(), |item: &OwnSession| &item.session.id)))
}

pub(super) async fn end(
    State(account): State<OwnAccountService>,
    Caller(principal): Caller,
    Extracted(requester): Extracted<Requester>,
    Segment(session): Segment<FamilyId>,
) -> ApiResult<StatusCode> {
    account.end_own_session(&requester, &principal, session).await?;
    Ok(StatusCode::NO_CONTENT)
}
