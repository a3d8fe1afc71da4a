//! GET /v1/profile: the account, for applications with the scope `profile:read`.

use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use hellojohn_control::Timestamp;
use hellojohn_domain::user::UserId;
use hellojohn_service::own_account::OwnAccountService;
use serde::Serialize;

use crate::ApiResult;
use crate::server::extract::Caller;

#[derive(Serialize)]
struct ProfileBody<'a> {
    sub: UserId,
    email: &'a str,
    email_verified: bool,
    name: Option<String>,
    given_name: Option<&'a str>,
    family_name: Option<&'a str>,
    picture: Option<&'a str>,
    updated_at: Timestamp,
}

pub(super) async fn profile(
    State(account): State<OwnAccountService>,
    Caller(principal): Caller,
) -> ApiResult<Response> {
    let user = account.read_profile(&principal).await?;
    let answer = ProfileBody {
        sub: user.id,
        email: user.email.shown(),
        email_verified: user.email_verified,
        name: user.name(),
        given_name: user.given_name.as_deref(),
        family_name: user.family_name.as_deref(),
        picture: user.picture.as_deref(),
        updated_at: user.updated_at,
    };
    Ok(Json(answer).into_response())
}
