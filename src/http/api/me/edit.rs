//! PUT /v1/me: a merge patch of the fields that people may edit themselves.

use axum::extract::State;
use axum::response::Response;
use hellojohn_control::documents::Patch;
use hellojohn_service::audit::Requester;
use hellojohn_service::own_account::{OwnAccountService, ProfilePatch};
use serde::Deserialize;

use crate::ApiResult;
use crate::server::extract::{Caller, Extracted, JsonBody};

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct EditProfileBody {
    #[serde(default, alias = "givenName")]
    given_name: Patch<String>,
    #[serde(default, alias = "familyName")]
    family_name: Patch<String>,
    #[serde(default)]
    picture: Patch<String>,
    #[serde(default)]
    locale: Patch<String>,
}

pub(super) async fn edit(
    State(account): State<OwnAccountService>,
    Caller(principal): Caller,
    Extracted(requester): Extracted<Requester>,
    JsonBody(body): JsonBody<EditProfileBody>,
) -> ApiResult<Response> {
    let EditProfileBody { given_name, family_name, picture, locale } = body;
    let patch = ProfilePatch { given_name, family_name, picture, locale };
    let user = account.edit_profile(&requester, &principal, patch).await?;
    Ok(super::me_response(&user, &principal))
}
