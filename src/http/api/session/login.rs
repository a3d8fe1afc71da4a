//! POST /v1/session/login.

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use hellojohn_control::{ClientId, Slug};
use hellojohn_crypto::recovery_code::RecoveryCode;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::mfa::TotpCode;
use hellojohn_domain::return_to::ReturnTo;
use hellojohn_service::audit::Requester;
use hellojohn_service::login::{BrowserLogin, Credentials, LoginService};
use serde::Deserialize;

use crate::ApiResult;
use crate::api::auth::login_response;
use crate::api::mfa::proof_of;
use crate::server::cookies::{self, CookieRules};
use crate::server::extract::{Extracted, JsonBody};
use crate::server::same_origin::SameOrigin;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct BrowserLoginBody {
    #[serde(alias = "tenantId")]
    tenant_id: Slug,
    #[serde(default, alias = "clientId")]
    client_id: Option<ClientId>,
    email: String,
    password: SecretString,
    #[serde(default, alias = "mfaCode")]
    mfa_code: Option<TotpCode>,
    #[serde(default, alias = "recoveryCode")]
    recovery_code: Option<RecoveryCode>,
    #[serde(default, alias = "returnTo")]
    return_to: Option<ReturnTo>,
}

pub(super) async fn login(
    State(login_service): State<LoginService>,
    State(rules): State<CookieRules>,
    Extracted(requester): Extracted<Requester>,
    headers: HeaderMap,
    _: SameOrigin,
    JsonBody(body): JsonBody<BrowserLoginBody>,
) -> ApiResult<Response> {
    let BrowserLoginBody { tenant_id, client_id, email, password, mfa_code, recovery_code, return_to } = body;
    let proof = proof_of(mfa_code, recovery_code)?;
    let device = cookies::value_of(&headers, cookies::DEVICE);
    let credentials = Credentials { tenant: tenant_id, email, password, proof, device };
    let login = BrowserLogin { credentials, client_id, return_to, sessions: rules.sessions_in(&headers) };
    Ok(login_response(&login_service.log_in_browser(&requester, &login).await?, &rules, &headers)?)
}
