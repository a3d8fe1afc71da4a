//! GET and POST /userinfo (OpenID Connect Core §5.3). The token comes in the header, or in the form of a POST (RFC
//! 6750 §2.1, §2.2).

use axum::Json;
use axum::extract::{Request, State};
use axum::http::{HeaderMap, header};
use hellojohn_service::oauth::OAuthService;
use hellojohn_service::request::presenter::Presenter;
use hellojohn_service::{Code, Error};
use serde_json::{Map, Value};

use super::parameters;
use crate::ApiResult;
use crate::server::bearer::bearer_of;
use crate::server::extract::{Extracted, PathTenant};

pub(super) async fn get(
    State(oauth): State<OAuthService>,
    PathTenant(path): PathTenant,
    Extracted(presenter): Extracted<Presenter>,
    headers: HeaderMap,
) -> ApiResult<Json<Map<String, Value>>> {
    Ok(Json(oauth.userinfo(path.as_ref(), bearer_of(&headers)?.expose(), &presenter).await?))
}

pub(super) async fn post(
    State(oauth): State<OAuthService>,
    PathTenant(path): PathTenant,
    Extracted(presenter): Extracted<Presenter>,
    request: Request,
) -> ApiResult<Json<Map<String, Value>>> {
    if request.headers().contains_key(header::AUTHORIZATION) {
        let bearer = bearer_of(request.headers())?;
        let (_, params) = parameters::read_form_or_json(request).await?;
        if params.get("access_token").is_some() {
            return Err(
                Error::bad_input(Code::InvalidParameter, "the token is sent in two ways at once").into()
            );
        }
        return Ok(Json(oauth.userinfo(path.as_ref(), bearer.expose(), &presenter).await?));
    }
    let (_, params) = parameters::read_form(request).await?;
    let token = params.get("access_token").ok_or_else(Error::no_credentials)?;
    Ok(Json(oauth.userinfo(path.as_ref(), token, &presenter).await?))
}
