//! POST /v1/auth/new-password.

use axum::extract::State;
use axum::http::HeaderMap;
use hellojohn_api::operations::accounts::DemandedPasswordBody;
use hellojohn_api::operations::mfa::SessionResponse;
use hellojohn_service::audit::Requester;
use hellojohn_service::login::{LoginService, NewPasswordAnswer};

use super::response::session_response;
use crate::ApiResult;
use crate::server::cookies::CookieRules;
use crate::server::extract::{Extracted, JsonBody};
use crate::server::router::TypedResponse;

pub(super) async fn set(
    State(login_service): State<LoginService>,
    State(rules): State<CookieRules>,
    Extracted(requester): Extracted<Requester>,
    headers: HeaderMap,
    JsonBody(body): JsonBody<DemandedPasswordBody>,
) -> ApiResult<TypedResponse<SessionResponse>> {
    let answer = NewPasswordAnswer {
        token: body.password_token,
        new_password: body.new_password,
        sessions: rules.sessions_in(&headers),
        no_cookie: rules.pages().check(&headers).err(),
    };
    let started = login_service.finish_with_new_password(&requester, &answer).await?;
    Ok(session_response(started, &rules, &headers)?)
}
