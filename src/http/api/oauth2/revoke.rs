//! POST /oauth2/revoke (RFC 7009). The token comes in a form, in JSON, or as the bearer token of the request.

use axum::extract::{Request, State};
use axum::http::{StatusCode, header};
use hellojohn_service::audit::Requester;
use hellojohn_service::oauth::OAuthService;

use super::introspect::missing_token;
use super::token::{error_of_client, tenant_hint};
use super::{client_credentials, parameters};
use crate::ApiResult;
use crate::server::bearer::bearer_of;
use crate::server::extract::{Extracted, PathTenant};

pub(super) async fn revoke(
    State(oauth): State<OAuthService>,
    Extracted(requester): Extracted<Requester>,
    PathTenant(path): PathTenant,
    request: Request,
) -> ApiResult<StatusCode> {
    let (headers, params) = parameters::read_form_or_json(request).await?;
    let authorization = headers.get(header::AUTHORIZATION).and_then(|value| value.to_str().ok());
    let is_bearer = authorization
        .and_then(|text| text.get(..7))
        .is_some_and(|scheme| scheme.eq_ignore_ascii_case("bearer "));
    match params.get("token") {
        None if is_bearer => oauth.revoke_bearer(&requester, bearer_of(&headers)?.expose()).await?,
        None => return Err(missing_token().into()),
        Some(token) => {
            let is_nameless = client_credentials::name_in(&headers, &params).is_none()
                && (authorization.is_none() || is_bearer);
            if is_nameless && oauth.revoke_of_public_client(&requester, token).await? {
                return Ok(StatusCode::OK);
            }
            let tenant_hint = tenant_hint(path, &params);
            let revoked = async {
                let presented = client_credentials::read_client(&headers, &params)?;
                oauth.revoke(&requester, tenant_hint.clone(), &presented, token).await
            };
            revoked.await.map_err(|error| error_of_client(&oauth, &headers, &params, &tenant_hint, error))?;
        }
    }
    Ok(StatusCode::OK)
}
