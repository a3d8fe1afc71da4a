//! `/impersonate`: gives the cookie of an impersonation to the browser that has started it, and leads to the application.

use axum::extract::{RawQuery, State};
use axum::http::{StatusCode, header};
use axum::response::Response;
use hellojohn_domain::sessions::refresh_token::FamilyId;
use hellojohn_service::audit::Requester;
use hellojohn_texts::text;

use crate::ApiResult;
use crate::api::oauth2;
use crate::pages::frame::html_page::HtmlPage;
use crate::pages::frame::page_request::PageRequest;
use crate::server::extract::Extracted;
use crate::server::redirect::redirect;
use crate::server::state::AppState;

pub(crate) async fn open(
    State(state): State<AppState>,
    Extracted(requester): Extracted<Requester>,
    request: PageRequest,
    RawQuery(query): RawQuery,
) -> ApiResult<Response> {
    let (tenant, sessions) = (request.find_tenant()?, state.login_service.sessions());
    let id = oauth2::parse_query(query.as_deref())?.get("id").and_then(|id| id.parse().ok());
    if let Some((id, token)) = id.zip(request.sessions().of(tenant.slug()))
        && let Some(own) = sessions.browser_user(token, requester.ip).await?
        && let Some(opened) = sessions.open_impersonation(&own, FamilyId(id)).await?
    {
        let mut response = redirect(&opened.url)?;
        response
            .headers_mut()
            .append(header::SET_COOKIE, request.rules.set_impersonation(&opened.token, opened.life)?);
        return Ok(response);
    }
    let page = HtmlPage { status: StatusCode::BAD_REQUEST, ..request.page(Some(&tenant), "link_dead_title") };
    Ok(page.show_message(text(request.language, "impersonation_link_dead"))?)
}
