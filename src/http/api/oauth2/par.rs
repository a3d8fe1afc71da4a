//! POST /oauth2/par (RFC 9126 §2).

use axum::Json;
use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use hellojohn_service::audit::Requester;
use hellojohn_service::oauth::OAuthService;
use serde_json::json;

use super::token::{error_of_client, tenant_hint};
use super::{client_credentials, parameters};
use crate::ApiResult;
use crate::server::extract::{Extracted, PathTenant};

pub(super) async fn push(
    State(oauth): State<OAuthService>,
    Extracted(requester): Extracted<Requester>,
    PathTenant(path): PathTenant,
    request: Request,
) -> ApiResult<Response> {
    oauth.check_push_endpoint(path.as_ref())?;
    let (headers, params) = parameters::read_form(request).await?;
    let hint = tenant_hint(path, &params);
    let pushed = async {
        let presented = client_credentials::read_client(&headers, &params)?;
        oauth.push_request(&requester, &hint, &presented, &params).await
    };
    let pushed = pushed.await.map_err(|error| error_of_client(&oauth, &headers, &params, &hint, error))?;
    let body = json!({"request_uri": pushed.request_uri, "expires_in": pushed.expires_in.as_secs()});
    Ok((StatusCode::CREATED, Json(body)).into_response())
}
