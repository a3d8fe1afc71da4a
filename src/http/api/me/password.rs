//! POST /v1/me/password.

use axum::extract::State;
use axum::http::HeaderMap;
use hellojohn_api::operations::accounts::TokensBody;
use hellojohn_api::operations::me::ChangePasswordBody;
use hellojohn_service::audit::Requester;
use hellojohn_service::own_account::{OwnAccountService, PasswordChange};

use crate::ApiResult;
use crate::api::auth::tokens_response;
use crate::api::mfa::proof_of;
use crate::server::cookies::CookieRules;
use crate::server::extract::{Caller, Extracted, JsonBody};
use crate::server::router::TypedResponse;

pub(super) async fn change(
    State(account): State<OwnAccountService>,
    Caller(principal): Caller,
    Extracted(requester): Extracted<Requester>,
    State(rules): State<CookieRules>,
    headers: HeaderMap,
    JsonBody(body): JsonBody<ChangePasswordBody>,
) -> ApiResult<TypedResponse<TokensBody>> {
    let proof = proof_of(body.mfa_code, body.recovery_code)?;
    let change = PasswordChange { current: body.current_password, new: body.new_password, proof };
    let tokens = account.change_password(&requester, &principal, &change).await?;
    Ok(tokens_response(tokens, &rules, &headers)?)
}
