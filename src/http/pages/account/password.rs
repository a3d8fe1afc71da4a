//! `/account/password`: changes the password. All other sessions end, and this browser gets a new one.

use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::Response;
use hellojohn_crypto::secret::SecretString;
use hellojohn_service::audit::Requester;
use hellojohn_service::oauth::Params;
use hellojohn_service::own_account::PasswordChange;
use hellojohn_service::{Code, Payload, Result};
use minijinja::{Value, context};

use super::account_page::{AccountPage, account_error};
use super::security::{asks_for_code, parse_proof};
use crate::ApiResult;
use crate::pages::login::stay;
use crate::pages::password_rules::{describe_password_errors, describe_password_rules};
use crate::server::extract::Extracted;
use crate::server::state::AppState;

const PAGE: &str = "account_password";

pub(super) async fn show(State(state): State<AppState>, seated: AccountPage) -> ApiResult<Response> {
    Ok(seated.show(PAGE, values(&state, &seated, "").await?)?)
}

pub(super) async fn submit(
    State(state): State<AppState>,
    Extracted(requester): Extracted<Requester>,
    mut seated: AccountPage,
    Extracted(params): Extracted<Params>,
) -> ApiResult<Response> {
    let typed = |name| params.secret(name).cloned().unwrap_or_else(|| SecretString::from(""));
    let changed = match seated.check(&params).and_then(|()| parse_proof(&params)) {
        Ok(proof) => {
            let change = PasswordChange { current: typed("password"), new: typed("new_password"), proof };
            state.own_account.change_password_in_browser(&requester, &seated.login, &change).await
        }
        Err(error) => Err(error),
    };
    let error = match changed {
        Ok(start) => {
            let stays = seated.request.rules.stays(&seated.request.headers, &seated.token);
            seated.token = start.token;
            let mut response = seated.show_done(PAGE, context! { changed => true }, "password_changed")?;
            let cookie = seated.request.rules.add_session(&seated.request.headers, &seated.token)?;
            response.headers_mut().append(header::SET_COOKIE, cookie);
            if stays {
                stay(&state.accounts, &seated.request, &seated.token, &mut response).await?;
            }
            return Ok(response);
        }
        Err(error) if error.code() == Code::InvalidToken => {
            return Ok(seated.show_error(PAGE, context! {}, error, None)?);
        }
        Err(error) => error,
    };
    let (wrong, told) = match error.payload() {
        Payload::Fields(fields) => {
            let words = describe_password_errors(seated.request.language, fields);
            (words, Some((StatusCode::UNPROCESSABLE_ENTITY, "")))
        }
        _ => (String::new(), account_error(&error)),
    };
    Ok(seated.show_error(PAGE, values(&state, &seated, &wrong).await?, error, told)?)
}

async fn values(state: &AppState, seated: &AccountPage, wrong: &str) -> Result<Value> {
    let policy = state.accounts.password_policy(seated.tenant.slug());
    Ok(context! {
        wrong,
        new_rules => describe_password_rules(seated.request.language, &policy),
        asks_for_code => asks_for_code(&state.own_account, seated).await?,
    })
}
