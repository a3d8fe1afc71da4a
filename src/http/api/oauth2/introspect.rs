//! POST /oauth2/introspect (RFC 7662).

use std::net::IpAddr;

use axum::Json;
use axum::extract::{Request, State};
use axum::http::HeaderMap;
use hellojohn_service::oauth::{Introspection, IntrospectionCaller, OAuthService, Params};
use hellojohn_service::{Code, Error};

use super::token::{error_of_client, tenant_hint};
use super::{client_credentials, parameters};
use crate::ApiResult;
use crate::server::extract::{ClientInfo, PathTenant};

pub(super) fn missing_token() -> Error {
    let detail = "the parameter token is missing: send the token in the form";
    Error::bad_input(Code::InvalidParameter, detail)
}

/// The operator, or a client whose credentials are still to be checked.
pub(crate) fn read_caller(
    oauth: &OAuthService,
    ip: IpAddr,
    headers: &HeaderMap,
    params: &Params,
) -> Result<IntrospectionCaller, Error> {
    let presented = client_credentials::read_client(headers, params)?;
    Ok(if oauth.is_operator(&presented) {
        IntrospectionCaller::Operator
    } else {
        IntrospectionCaller::Client { presented: Box::new(presented), ip }
    })
}

pub(super) async fn introspect(
    State(oauth): State<OAuthService>,
    PathTenant(path): PathTenant,
    client: ClientInfo,
    request: Request,
) -> ApiResult<Json<Introspection>> {
    let (headers, params) = parameters::read_form(request).await?;
    let tenant_hint = tenant_hint(path, &params);
    let told = async {
        let introspector = read_caller(&oauth, client.ip, &headers, &params)?;
        let token = params.get("token").ok_or_else(missing_token)?;
        oauth.introspect(&tenant_hint, &introspector, token).await
    };
    Ok(Json(told.await.map_err(|error| error_of_client(&oauth, &headers, &params, &tenant_hint, error))?))
}
