//! PUT /v1/me: a merge patch of the fields that users may edit themselves.

use axum::Json;
use axum::extract::State;
use hellojohn_api::operations::me::{MeBody, ProfilePatch};
use hellojohn_service::audit::Requester;
use hellojohn_service::own_account::OwnAccountService;

use crate::ApiResult;
use crate::server::extract::{Caller, Extracted, JsonBody};

pub(super) async fn edit(
    State(account): State<OwnAccountService>,
    Caller(principal): Caller,
    Extracted(requester): Extracted<Requester>,
    JsonBody(patch): JsonBody<ProfilePatch>,
) -> ApiResult<Json<MeBody>> {
    let user = account.edit_profile(&requester, &principal, patch).await?;
    super::me_response(&account, user, principal)
}
