//! GET /v1/auth/providers: the ways to log in at a client.

use axum::Json;
use axum::extract::{Request, State};
use hellojohn_api::operations::social::{LOGIN_CLIENT, LOGIN_TENANT, LoginMethodBody, LoginMethodsBody};
use hellojohn_control::ClientId;
use hellojohn_service::login::LoginMethod;
use hellojohn_service::oauth::{OAuthService, PageTenant, TenantHint};
use hellojohn_service::{Code, Error, Result};
use url::form_urlencoded::Serializer;

use crate::ApiResult;
use crate::api::oauth2;

pub(super) async fn list(
    State(oauth): State<OAuthService>,
    request: Request,
) -> ApiResult<Json<LoginMethodsBody>> {
    let params = oauth2::parse_query(request.uri().query())?;
    let hosted = find_page_tenant(&oauth, params.get(LOGIN_TENANT.name), params.get(LOGIN_CLIENT.name))?;
    let offers = oauth.login_methods(&hosted).into_iter().filter(|offer| offer.has_button);
    let providers = offers.map(|LoginMethod { name, kind, .. }| LoginMethodBody {
        start_url: (kind != "password").then(|| start_path(&hosted, &name, &[])),
        name,
        kind,
    });
    Ok(Json(LoginMethodsBody { providers: providers.collect() }))
}

/// The named tenant and client.
///
/// # Errors
/// As [`OAuthService::hosted`]; `invalid_client_id`.
pub(super) fn find_page_tenant(
    oauth: &OAuthService,
    tenant: Option<&str>,
    client: Option<&str>,
) -> Result<PageTenant> {
    let client_id = client.map(ClientId::parse).transpose();
    let client_id =
        client_id.map_err(|error| Error::bad_input(Code::InvalidClientId, format!("client_id: {error}")))?;
    let tenant_hint = TenantHint { path: None, named: tenant.map(str::to_owned), token: None };
    oauth.find_page_tenant(&tenant_hint, client_id.as_ref())
}

/// The path that starts a login with this provider.
pub(crate) fn start_path(hosted: &PageTenant, provider: &str, more: &[(&str, Option<&str>)]) -> String {
    let mut query = Serializer::new(String::new());
    query.append_pair("tenant_id", hosted.slug().as_str());
    let client = [("client_id", hosted.client().map(|client| client.client_id.as_str()))];
    query.extend_pairs(client.iter().chain(more).filter_map(|(name, value)| Some((*name, (*value)?))));
    format!("/v1/auth/social/{provider}/start?{}", query.finish())
}
