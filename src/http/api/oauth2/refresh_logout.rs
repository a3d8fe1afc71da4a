//! POST /oauth2/logout with `refresh_token`, as Keycloak's libraries send it.

use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse as _, Response};
use hellojohn_service::Result;
use hellojohn_service::audit::Requester;
use hellojohn_service::oauth::{OAuthService, Params, TenantHint};

use super::client_credentials;
use super::token::error_of_client;
use crate::server::error::oauth::ErrorForProgram;

/// Ends the session of the form's refresh token. `None` if the form is for the logout page.
///
/// That page responds with 200 even if it ends nothing. So at a realm's URL, no form with a refresh token goes there.
pub(crate) async fn try_refresh_logout(
    oauth: &OAuthService,
    requester: &Requester,
    tenant_hint: &TenantHint,
    headers: &HeaderMap,
    params: &Params,
    is_at_realm: bool,
) -> Option<Response> {
    let token = params.get("refresh_token")?;
    let outcome: Result<bool> = async {
        let name = client_credentials::name_in(headers, params);
        if !is_at_realm && !oauth.is_refresh_logout(tenant_hint, name.as_deref(), token).await? {
            return Ok(false);
        }
        let presented = client_credentials::read_client(headers, params)?;
        oauth.log_out_by_refresh_token(requester, tenant_hint.clone(), &presented, token).await?;
        Ok(true)
    }
    .await;
    match outcome {
        Ok(ended) => ended.then(|| StatusCode::NO_CONTENT.into_response()),
        Err(error) => {
            let mut response = error_of_client(oauth, headers, params, tenant_hint, error).into_response();
            response.extensions_mut().insert(ErrorForProgram);
            Some(response)
        }
    }
}
