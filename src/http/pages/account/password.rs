//! `/account/password`: changes the password. All other sessions end, and this browser gets a new one.

use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::Response;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::login::first_factor::PASSWORD;
use hellojohn_service::audit::Requester;
use hellojohn_service::oauth::Params;
use hellojohn_service::own_account::PasswordChange;
use hellojohn_service::{Code, Payload, Result};
use minijinja::{Value, context};

use super::account_page::{AccountPage, account_error};
use super::security::{asks_for_code, parse_proof};
use crate::ApiResult;
use crate::pages::frame::password_rules::{describe_password_errors, describe_password_rules};
use crate::pages::login::stay;
use crate::server::extract::Extracted;
use crate::server::state::AppState;

const PAGE: &str = "account_password";

pub(super) async fn show(State(state): State<AppState>, page: AccountPage) -> ApiResult<Response> {
    Ok(page.show(PAGE, values(&state, &page, "").await?)?)
}

pub(super) async fn submit(
    State(state): State<AppState>,
    Extracted(requester): Extracted<Requester>,
    mut page: AccountPage,
    Extracted(params): Extracted<Params>,
) -> ApiResult<Response> {
    let typed = |name| params.secret(name).cloned().unwrap_or_else(|| SecretString::from(""));
    let changed = match page.check(&params).and_then(|()| parse_proof(&params)) {
        Ok(proof) => {
            let change = PasswordChange { current: typed("password"), new: typed("new_password"), proof };
            state.own_account.change_password_in_browser(&requester, &page.login, &change).await
        }
        Err(error) => Err(error),
    };
    let error = match changed {
        Ok(start) => {
            let stays = page.request.rules.stays(&page.request.headers, &page.token);
            page.token = start.token.clone();
            let mut response = page.show_done(PAGE, context! { changed => true }, "password_changed")?;
            let cookie = page.request.rules.add_session(&page.request.headers, &page.token)?;
            response.headers_mut().append(header::SET_COOKIE, cookie);
            if stays && start.way == PASSWORD {
                stay(&state.login_service, &page.request, &start, &mut response).await?;
            } else if stays {
                // The password renews no session of another login method.
                let left = page.login.session.expires_at.since(page.login.at);
                let cookie = page.request.rules.add_staying(&page.request.headers, &page.token, left)?;
                response.headers_mut().append(header::SET_COOKIE, cookie);
            }
            return Ok(response);
        }
        Err(error) if error.code() == Code::InvalidToken => {
            return Ok(page.show_error(PAGE, context! {}, error, None)?);
        }
        Err(error) => error,
    };
    let (wrong, told) = match error.payload() {
        Payload::Fields(fields) => {
            let words = describe_password_errors(page.request.language, fields);
            (words, Some((StatusCode::UNPROCESSABLE_ENTITY, "")))
        }
        _ => (String::new(), account_error(&error)),
    };
    Ok(page.show_error(PAGE, values(&state, &page, &wrong).await?, error, told)?)
}

async fn values(state: &AppState, page: &AccountPage, wrong: &str) -> Result<Value> {
    let policy = state.login_service.password_policy(page.tenant.slug());
    Ok(context! {
        wrong,
        new_rules => describe_password_rules(page.request.language, &policy),
        asks_for_code => asks_for_code(&state.own_account, page).await?,
    })
}
