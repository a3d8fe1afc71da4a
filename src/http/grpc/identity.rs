//! `auth.IdentityService`.

use std::net::IpAddr;

use axum::http::HeaderMap;
use hellojohn_control::Slug;
use hellojohn_control::documents::is_same_resource;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_service::oauth::{OAuthService, Params, UserRights};
use hellojohn_service::{Code, Error, Result};

use super::messages::{PermissionResponse, UserRequest, VerifyTokenRequest, VerifyTokenResponse};
use crate::ApiResult;
use crate::api::oauth2::{error_of_client, read_caller, tenant_hint};

/// Metadata that stands for a parameter of introspection. Proxies drop headers with underscores.
const PARAMETERS: [(&str, &str); 3] = [
    ("tenant-id", "tenant_id"),
    ("client-assertion", "client_assertion"),
    ("client-assertion-type", "client_assertion_type"),
];

pub(super) async fn verify_token(
    oauth: &OAuthService,
    ip: IpAddr,
    headers: &HeaderMap,
    request: &VerifyTokenRequest,
) -> ApiResult<VerifyTokenResponse> {
    let params = read_params(headers)?;
    let hint = tenant_hint(None, &params);
    let refused = |error: Error| error_of_client(oauth, headers, &params, &hint, error);
    let caller = read_caller(oauth, ip, headers, &params).map_err(refused)?;
    let permission = (!request.permission.is_empty()).then_some(request.permission.as_str());
    let verified = oauth.verify_token(&hint, &caller, &request.token, permission).await.map_err(refused)?;
    let verified = verified.filter(|(token, _)| {
        request.audience.is_empty()
            || token.aud.iter().any(|named| is_same_resource(named, &request.audience))
    });
    let Some((token, rights)) = verified else { return Ok(VerifyTokenResponse::default()) };
    let (org_id, org_name, org_roles, org_permissions) =
        rights.organization.map_or_else(Default::default, |own| {
            (own.id.to_string(), own.slug.to_string(), own.roles, own.permissions)
        });
    Ok(VerifyTokenResponse {
        active: true,
        impersonator_id: token.impersonator_id().unwrap_or_default().to_owned(),
        tenant_id: token.tid.unwrap_or_default(),
        sub: token.sub.unwrap_or_default(),
        client_id: token.client_id.unwrap_or_default(),
        scopes: token.scope.unwrap_or_default().split_ascii_whitespace().map(str::to_owned).collect(),
        roles: rights.roles,
        exp: token.exp.unwrap_or_default(),
        allowed: rights.allowed,
        audience: token.aud,
        org_id,
        org_name,
        org_roles,
        org_permissions,
    })
}

pub(super) async fn get_user_permissions(
    oauth: &OAuthService,
    ip: IpAddr,
    headers: &HeaderMap,
    request: &UserRequest,
) -> ApiResult<PermissionResponse> {
    let tenant = Slug::parse(&request.tenant_id)
        .map_err(|error| Error::bad_input(Code::InvalidSlug, format!("tenant_id: {error}")))?;
    let user: UserId = request.user_id.parse().map_err(|_| {
        Error::bad_input(Code::InvalidParameter, "user_id: is no UUID; send the sub of a user's token")
    })?;
    let params = read_params(headers)?;
    let hint = tenant_hint(Some(tenant.clone()), &params);
    let refused = |error: Error| error_of_client(oauth, headers, &params, &hint, error);
    // Refuses metadata that names another tenant.
    hint.slug().map_err(refused)?;
    let caller = read_caller(oauth, ip, headers, &params).map_err(refused)?;
    let UserRights { roles, permissions } =
        oauth.read_user_rights(&caller, &tenant, user).await.map_err(refused)?;
    Ok(PermissionResponse { roles, permissions })
}

fn read_params(headers: &HeaderMap) -> Result<Params> {
    let mut pairs = Vec::new();
    for (header, name) in PARAMETERS {
        for value in headers.get_all(header) {
            let value = String::from_utf8_lossy(value.as_bytes()).into_owned();
            pairs.push((name.to_owned(), SecretString::from(value)));
        }
    }
    Params::new(pairs).map_err(|error| Error::bad_input(Code::InvalidHeader, error.to_string()))
}
