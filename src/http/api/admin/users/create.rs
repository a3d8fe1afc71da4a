//! POST /v1/admin/users.

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use hellojohn_control::Slug;
use hellojohn_crypto::secret::SecretString;
use hellojohn_service::audit::Administrator;
use hellojohn_service::users::{NewUser, UserService};
use serde::Deserialize;
use serde_json::{Map, Value};

use crate::ApiResult;
use crate::server::extract::{Extracted, JsonBody};

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct CreateUserBody {
    #[serde(alias = "tenantId")]
    tenant_id: Slug,
    email: String,
    #[serde(default, alias = "emailVerified")]
    email_verified: bool,
    #[serde(default)]
    password: Option<SecretString>,
    #[serde(default, alias = "givenName")]
    given_name: Option<String>,
    #[serde(default, alias = "familyName")]
    family_name: Option<String>,
    #[serde(default)]
    picture: Option<String>,
    #[serde(default)]
    locale: Option<String>,
    #[serde(default)]
    custom: Map<String, Value>,
    #[serde(default)]
    disabled: bool,
}

pub(super) async fn create(
    State(users): State<UserService>,
    Extracted(by): Extracted<Administrator>,
    JsonBody(body): JsonBody<CreateUserBody>,
) -> ApiResult<Response> {
    let wanted = NewUser {
        email: body.email,
        email_verified: body.email_verified,
        password: body.password,
        given_name: body.given_name,
        family_name: body.family_name,
        picture: body.picture,
        locale: body.locale,
        custom: body.custom,
        disabled: body.disabled,
    };
    let user = users.create_user(&by, &body.tenant_id, &wanted).await?;
    Ok((StatusCode::CREATED, super::shown(user)).into_response())
}
