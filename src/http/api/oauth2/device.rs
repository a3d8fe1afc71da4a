//! POST /oauth2/device_authorization (RFC 8628 §3.1).

use axum::Json;
use axum::extract::{Request, State};
use hellojohn_service::audit::Requester;
use hellojohn_service::oauth::OAuthService;
use serde_json::{Value, json};

use super::token::{error_of_client, tenant_hint};
use super::{client_credentials, parameters};
use crate::ApiResult;
use crate::server::extract::{Extracted, PathTenant};

pub(super) async fn start(
    State(oauth): State<OAuthService>,
    Extracted(requester): Extracted<Requester>,
    PathTenant(path): PathTenant,
    request: Request,
) -> ApiResult<Json<Value>> {
    let (headers, params) = parameters::read_form(request).await?;
    let hint = tenant_hint(path, &params);
    let started = async {
        let presented = client_credentials::read_client(&headers, &params)?;
        oauth.start_device_grant(&requester, &hint, &presented, &params).await
    };
    let codes = started.await.map_err(|error| error_of_client(&oauth, &headers, &params, &hint, error))?;
    let (page, user_code) = (&codes.verification_uri, codes.user_code.expose());
    Ok(Json(json!({
        "device_code": codes.device_code.expose(),
        "user_code": user_code,
        "verification_uri": page,
        "verification_uri_complete": format!("{page}?user_code={user_code}"),
        "expires_in": codes.expires_in.as_secs(),
        "interval": codes.poll_seconds,
    })))
}
