//! POST /v1/auth/refresh.

use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use hellojohn_control::{ClientId, Slug};
use hellojohn_crypto::secret::SecretString;
use hellojohn_service::audit::Requester;
use hellojohn_service::login::LoginService;
use hellojohn_service::sessions::RefreshRequest;
use serde::Deserialize;

use super::response::TokensBody;
use crate::ApiResult;
use crate::server::extract::{Extracted, JsonBody};

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RefreshBody {
    #[serde(alias = "refreshToken")]
    refresh_token: SecretString,
    #[serde(default, alias = "tenantId")]
    tenant_id: Option<Slug>,
    #[serde(default, alias = "clientId")]
    client_id: Option<ClientId>,
}

pub(super) async fn refresh(
    State(login_service): State<LoginService>,
    Extracted(requester): Extracted<Requester>,
    JsonBody(body): JsonBody<RefreshBody>,
) -> ApiResult<Response> {
    let exchange = RefreshRequest {
        token: body.refresh_token,
        tenant: body.tenant_id,
        client_id: body.client_id,
        at_token_endpoint: None,
    };
    let tokens = login_service.sessions().refresh(&requester, &exchange).await?;
    Ok(Json(TokensBody::from(&tokens)).into_response())
}
