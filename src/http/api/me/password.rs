//! POST /v1/me/password.

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use hellojohn_crypto::recovery_code::RecoveryCode;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::mfa::TotpCode;
use hellojohn_service::audit::Requester;
use hellojohn_service::own_account::{OwnAccountService, PasswordChange};
use serde::Deserialize;

use crate::ApiResult;
use crate::api::auth::tokens_response;
use crate::api::mfa::proof_of;
use crate::server::cookies::CookieRules;
use crate::server::extract::{Caller, Extracted, JsonBody};

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ChangePasswordBody {
    #[serde(alias = "currentPassword")]
    current_password: SecretString,
    #[serde(alias = "newPassword")]
    new_password: SecretString,
    #[serde(default, alias = "mfaCode")]
    mfa_code: Option<TotpCode>,
    #[serde(default, alias = "recoveryCode")]
    recovery_code: Option<RecoveryCode>,
}

pub(super) async fn change(
    State(account): State<OwnAccountService>,
    Caller(principal): Caller,
    Extracted(requester): Extracted<Requester>,
    State(rules): State<CookieRules>,
    headers: HeaderMap,
    JsonBody(body): JsonBody<ChangePasswordBody>,
) -> ApiResult<Response> {
    let proof = proof_of(body.mfa_code, body.recovery_code)?;
    let change = PasswordChange { current: body.current_password, new: body.new_password, proof };
    let tokens = account.change_password(&requester, &principal, &change).await?;
    Ok(tokens_response(&tokens, &rules, &headers)?)
}
