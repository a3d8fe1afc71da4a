//! POST /v1/mfa/totp/challenge.

use axum::extract::State;
use axum::http::{HeaderMap, header};
use axum::response::Response;
use hellojohn_crypto::recovery_code::RecoveryCode;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::mfa::TotpCode;
use hellojohn_service::audit::Requester;
use hellojohn_service::login::{LoginService, PendingLoginAnswer};
use serde::Deserialize;

use super::proof::proof_of_login;
use crate::ApiResult;
use crate::api::auth::session_response;
use crate::server::cookies::CookieRules;
use crate::server::extract::{Extracted, JsonBody};

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ChallengeBody {
    #[serde(alias = "mfaToken")]
    mfa_token: SecretString,
    #[serde(default)]
    code: Option<TotpCode>,
    #[serde(default, alias = "recoveryCode")]
    recovery_code: Option<RecoveryCode>,
    #[serde(default, alias = "mailCode")]
    mail_code: Option<SecretString>,
    #[serde(default, alias = "rememberDevice")]
    remember_device: bool,
}

pub(super) async fn challenge(
    State(login_service): State<LoginService>,
    State(rules): State<CookieRules>,
    Extracted(requester): Extracted<Requester>,
    headers: HeaderMap,
    JsonBody(body): JsonBody<ChallengeBody>,
) -> ApiResult<Response> {
    let ChallengeBody { mfa_token, code, recovery_code, mail_code, remember_device } = body;
    let challenge = PendingLoginAnswer {
        token: mfa_token,
        proof: proof_of_login(code, recovery_code, mail_code)?,
        remember_device,
        sessions: rules.sessions_in(&headers),
        no_cookie: rules.pages().check(&headers).err(),
    };
    let passed = login_service.finish_pending_login(&requester, &challenge).await?;
    let mut response = session_response(&passed.started, &rules, &headers)?;
    if let Some(device) = &passed.device {
        response.headers_mut().append(header::SET_COOKIE, rules.add_device(&headers, device)?);
    }
    Ok(response)
}
