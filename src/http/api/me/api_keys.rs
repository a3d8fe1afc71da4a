//! GET and POST /v1/me/keys, DELETE /v1/me/keys/{key_id}.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use hellojohn_api::operations::api_keys::{ApiKeyList, CreatedApiKey, NewApiKey};
use hellojohn_domain::sessions::api_key::ApiKeyId;
use hellojohn_service::audit::Requester;
use hellojohn_service::own_account::OwnAccountService;

use crate::ApiResult;
use crate::server::extract::{Caller, Extracted, JsonBody, Segment};

pub(super) async fn list(
    State(account): State<OwnAccountService>,
    Caller(principal): Caller,
) -> ApiResult<Json<ApiKeyList>> {
    Ok(Json(ApiKeyList { items: account.list_own_api_keys(&principal).await? }))
}

pub(super) async fn create(
    State(account): State<OwnAccountService>,
    Caller(principal): Caller,
    Extracted(requester): Extracted<Requester>,
    JsonBody(wanted): JsonBody<NewApiKey>,
) -> ApiResult<(StatusCode, Json<CreatedApiKey>)> {
    let client_id = principal.client_id.as_deref().unwrap_or_default();
    let created = Box::pin(account.create_api_key(&requester, &principal, client_id, &wanted)).await?;
    Ok((StatusCode::CREATED, Json(created)))
}

pub(super) async fn revoke(
    State(account): State<OwnAccountService>,
    Caller(principal): Caller,
    Extracted(requester): Extracted<Requester>,
    Segment(key): Segment<ApiKeyId>,
) -> ApiResult<StatusCode> {
    account.revoke_own_api_key(&requester, &principal, key).await?;
    Ok(StatusCode::NO_CONTENT)
}
