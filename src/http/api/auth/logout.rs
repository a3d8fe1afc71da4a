//! POST /v1/auth/logout. The answer is 204 also for invalid tokens.

use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use hellojohn_api::operations::accounts::LogoutBody;
use hellojohn_crypto::secret::SecretString;
use hellojohn_service::audit::Requester;
use hellojohn_service::sessions::LogoutTokens;

use super::refresh_cookie::RefreshCookie;
use crate::ApiResult;
use crate::server::bearer::bearer_of;
use crate::server::extract::{Extracted, OptionalJsonBody};
use crate::server::state::AppState;

pub(super) async fn logout(
    State(state): State<AppState>,
    Extracted(requester): Extracted<Requester>,
    headers: HeaderMap,
    OptionalJsonBody(body): OptionalJsonBody<LogoutBody>,
) -> ApiResult<Response> {
    let mut response = StatusCode::NO_CONTENT.into_response();
    let mut refresh_tokens = Vec::from_iter(body.refresh_token);
    if let Some(client_id) = &body.client_id {
        let tenant = state.login_service.tenant_meant(body.tenant_id, Some(client_id), None)?;
        if let Some(cookie) = RefreshCookie::find(&state, &tenant, client_id, &headers)? {
            refresh_tokens.extend(cookie.read(&headers));
            response.headers_mut().append(header::SET_COOKIE, cookie.removal()?);
        }
    }
    // A missing or malformed access token needs no denial.
    let bearer = bearer_of(&headers).ok().map(|bearer| SecretString::from(bearer.expose()));
    state.login_service.sessions().logout(&requester, &LogoutTokens { refresh_tokens, bearer }).await?;
    Ok(response)
}
