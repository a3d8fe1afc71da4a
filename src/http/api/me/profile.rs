//! GET /v1/profile: the account, for applications with the scope `profile:read`.

use axum::Json;
use axum::extract::State;
use hellojohn_api::operations::me::ProfileBody;
use hellojohn_service::own_account::OwnAccountService;

use crate::ApiResult;
use crate::server::extract::Caller;

pub(super) async fn profile(
    State(account): State<OwnAccountService>,
    Caller(principal): Caller,
) -> ApiResult<Json<ProfileBody>> {
    let user = account.read_profile(&principal).await?;
    Ok(Json(ProfileBody {
        sub: user.id,
        email: user.email.shown().to_owned(),
        email_verified: user.email_verified,
        name: user.name(),
        custom: account.shown_attributes(&principal, &user)?,
        given_name: user.given_name,
        family_name: user.family_name,
        picture: user.picture,
        updated_at: user.updated_at,
    }))
}
