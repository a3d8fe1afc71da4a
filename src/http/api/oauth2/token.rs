//! POST /oauth2/token.

use axum::Json;
use axum::extract::{Request, State};
use axum::http::HeaderMap;
use axum::response::{IntoResponse as _, Response};
use hellojohn_control::documents::client::EXCHANGE_GRANT;
use hellojohn_crypto::secret::SecretString;
use hellojohn_service::Error;
use hellojohn_service::audit::Requester;
use hellojohn_service::oauth::{ACCESS_TOKEN_TYPE, OAuthService, Params, TenantHint};
use serde::Serialize;

use super::{client_credentials, parameters};
use crate::server::extract::{Extracted, PathTenant};
use crate::{ApiError, ApiResult};

/// RFC 6749 §5.1; OpenID Connect Core §3.1.3.3.
#[derive(Serialize)]
struct TokenResponse<'a> {
    access_token: &'a str,
    /// RFC 8693 §2.2.1.
    #[serde(skip_serializing_if = "Option::is_none")]
    issued_token_type: Option<&'static str>,
    token_type: &'static str,
    expires_in: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    refresh_token: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    refresh_expires_in: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    id_token: Option<&'a str>,
    scope: &'a str,
}

pub(super) async fn token(
    State(oauth): State<OAuthService>,
    Extracted(requester): Extracted<Requester>,
    PathTenant(path): PathTenant,
    request: Request,
) -> ApiResult<Response> {
    let (headers, params) = parameters::read_form(request).await?;
    let tenant_hint = tenant_hint(path, &params);
    let redeemed = async {
        let presented = client_credentials::read_client(&headers, &params)?;
        oauth.redeem(&requester, tenant_hint.clone(), &presented, &params).await
    };
    let tokens =
        redeemed.await.map_err(|error| error_of_client(&oauth, &headers, &params, &tenant_hint, error))?;
    let body = TokenResponse {
        access_token: tokens.access.token.expose(),
        issued_token_type: (params.get("grant_type") == Some(EXCHANGE_GRANT)).then_some(ACCESS_TOKEN_TYPE),
        token_type: tokens.access.token_type,
        expires_in: tokens.access.expires_in,
        refresh_token: tokens.refresh.as_ref().map(SecretString::expose),
        refresh_expires_in: tokens.refresh_expires_in,
        id_token: tokens.id.as_ref().map(SecretString::expose),
        scope: &tokens.access.scope,
    };
    Ok(Json(body).into_response())
}

/// The error, as that of the client that calls itself the sender.
pub(crate) fn error_of_client(
    oauth: &OAuthService,
    headers: &HeaderMap,
    params: &Params,
    tenant_hint: &TenantHint,
    error: Error,
) -> ApiError {
    let name = client_credentials::name_in(headers, params);
    ApiError::from(error).of_client(oauth.name_client(tenant_hint, name.as_deref(), params))
}

/// What the request says about its tenant.
pub(crate) fn tenant_hint(path: Option<hellojohn_control::Slug>, params: &Params) -> TenantHint {
    TenantHint { path, named: params.get("tenant_id").map(str::to_owned), token: None }
}
