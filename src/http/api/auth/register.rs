//! POST /v1/auth/register.

use axum::Json;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use hellojohn_control::{ClientId, Slug};
use hellojohn_crypto::secret::SecretString;
use hellojohn_service::audit::Requester;
use hellojohn_service::login::{FirstSession, LoginService, Registration, RegistrationOutcome};
use hellojohn_service::sessions::NewSession;
use serde::{Deserialize, Serialize};

use super::refresh_cookie::add_refresh_cookie;
use super::response::{OwnAccountBody, TokensBody};
use crate::ApiResult;
use crate::api::oauth2::optional_client;
use crate::server::cookies::CookieRules;
use crate::server::extract::{Extracted, JsonBody};

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RegisterBody {
    #[serde(alias = "tenantId")]
    tenant_id: Slug,
    #[serde(alias = "clientId")]
    client_id: ClientId,
    email: String,
    password: SecretString,
    #[serde(default, alias = "givenName")]
    given_name: Option<String>,
    #[serde(default, alias = "familyName")]
    family_name: Option<String>,
}

#[derive(Serialize)]
struct RegisteredBody<'a> {
    user: OwnAccountBody<'a>,
    #[serde(flatten)]
    tokens: Option<TokensBody<'a>>,
}

pub(super) async fn register(
    State(login_service): State<LoginService>,
    Extracted(requester): Extracted<Requester>,
    State(rules): State<CookieRules>,
    headers: HeaderMap,
    JsonBody(body): JsonBody<RegisterBody>,
) -> ApiResult<Response> {
    let registration = Registration {
        tenant: body.tenant_id,
        client_id: body.client_id,
        email: body.email,
        password: body.password,
        given_name: body.given_name,
        family_name: body.family_name,
        first_session: FirstSession::Tokens(optional_client(&headers)),
    };
    let registered = match login_service.register(&requester, &registration).await? {
        RegistrationOutcome::Made(registered) => registered,
        RegistrationOutcome::ToldByMail => return Ok(super::accepted()),
    };
    let tokens = match &registered.started {
        Some(NewSession::Tokens(tokens)) => Some(tokens),
        Some(NewSession::Browser(_)) | None => None,
    };
    let answer =
        RegisteredBody { user: OwnAccountBody::from(&registered.user), tokens: tokens.map(TokensBody::from) };
    let mut response = (StatusCode::CREATED, Json(answer)).into_response();
    if let Some(tokens) = tokens {
        add_refresh_cookie(&mut response, tokens, &rules, &headers)?;
    }
    Ok(response)
}
