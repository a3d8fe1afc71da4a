//! POST /v1/auth/social/exchange: an application collects the tokens of a login.

use axum::extract::State;
use axum::http::HeaderMap;
use hellojohn_api::operations::accounts::{LoginResponse, TokensBody};
use hellojohn_api::operations::social::CollectLoginBody;
use hellojohn_service::audit::Requester;
use hellojohn_service::federation::{FederationService, LoginCodeRequest};

use super::COOKIE;
use crate::ApiResult;
use crate::api::auth::login_response;
use crate::server::cookies::{self, CookieRules};
use crate::server::extract::{Extracted, JsonBody};
use crate::server::router::TypedResponse;

pub(super) async fn exchange(
    State(federation): State<FederationService>,
    State(rules): State<CookieRules>,
    Extracted(requester): Extracted<Requester>,
    headers: HeaderMap,
    JsonBody(body): JsonBody<CollectLoginBody>,
) -> ApiResult<TypedResponse<LoginResponse<TokensBody>>> {
    let CollectLoginBody { code, code_verifier, tenant_id, client_id, organization } = body;
    let shown = LoginCodeRequest {
        code,
        verifier: code_verifier,
        cookie: cookies::value_of(&headers, &rules.own_name(COOKIE)),
        tenant: tenant_id,
        client_id,
        organization,
        device: cookies::value_of(&headers, cookies::DEVICE),
    };
    Ok(login_response(federation.redeem_login_code(&requester, &shown).await?, &rules, &headers)?)
}
