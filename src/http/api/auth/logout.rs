//! POST /v1/auth/logout. Always 204, also for invalid tokens.

use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use hellojohn_crypto::secret::SecretString;
use hellojohn_service::audit::Requester;
use hellojohn_service::login::LoginService;
use hellojohn_service::sessions::LogoutTokens;
use serde::Deserialize;

use crate::ApiResult;
use crate::server::bearer::bearer_of;
use crate::server::extract::{Extracted, OptionalJsonBody};

#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct LogoutBody {
    #[serde(default, alias = "refreshToken")]
    refresh_token: Option<SecretString>,
}

pub(super) async fn logout(
    State(login_service): State<LoginService>,
    Extracted(requester): Extracted<Requester>,
    headers: HeaderMap,
    OptionalJsonBody(body): OptionalJsonBody<LogoutBody>,
) -> ApiResult<StatusCode> {
    // A missing or malformed access token needs no denial.
    let bearer = bearer_of(&headers).ok().map(|bearer| SecretString::from(bearer.expose()));
    login_service
        .sessions()
        .logout(&requester, &LogoutTokens { refresh_token: body.refresh_token, bearer })
        .await?;
    Ok(StatusCode::NO_CONTENT)
}
