//! PATCH /v1/admin/users/{user_id}: a merge patch.

use axum::extract::State;
use axum::response::Response;
use hellojohn_control::documents::Patch;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::user::UserId;
use hellojohn_service::audit::Administrator;
use hellojohn_service::own_account::ProfilePatch;
use hellojohn_service::users::{UserPatch, UserService};
use serde::Deserialize;
use serde_json::{Map, Value};

use crate::ApiResult;
use crate::server::extract::{Extracted, JsonBody, QueryTenant, Segment};

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct EditUserBody {
    #[serde(default)]
    email: Patch<String>,
    #[serde(default, alias = "emailVerified")]
    email_verified: Patch<bool>,
    #[serde(default)]
    password: Patch<SecretString>,
    #[serde(default, alias = "givenName")]
    given_name: Patch<String>,
    #[serde(default, alias = "familyName")]
    family_name: Patch<String>,
    #[serde(default)]
    picture: Patch<String>,
    #[serde(default)]
    locale: Patch<String>,
    #[serde(default)]
    custom: Patch<Map<String, Value>>,
}

pub(super) async fn edit(
    State(users): State<UserService>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
    Extracted(by): Extracted<Administrator>,
    JsonBody(body): JsonBody<EditUserBody>,
) -> ApiResult<Response> {
    let EditUserBody { email, email_verified, password, given_name, family_name, picture, locale, custom } =
        body;
    let profile = ProfilePatch { given_name, family_name, picture, locale };
    let patch = UserPatch { email, email_verified, password, profile, custom };
    Ok(super::shown(users.edit_user(&by, &tenant, id, patch).await?))
}
