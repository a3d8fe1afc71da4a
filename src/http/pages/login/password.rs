//! `/password`: the step of a login in which the user replaces the password, because an administrator has demanded it.

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use hellojohn_service::audit::Requester;
use hellojohn_service::login::{LoginService, NewPasswordAnswer, PendingLoginStep};
use hellojohn_service::oauth::Params;
use hellojohn_service::{Code, Error, Payload, Result};
use minijinja::context;

use super::pending_login_cookie;
use crate::ApiResult;
use crate::pages::frame::form_page::{FormPage, form_error};
use crate::pages::frame::password_rules::{describe_password_errors, describe_password_rules};
use crate::pages::login;
use crate::server::extract::Extracted;

const PAGE: &str = "password";
const STEP: PendingLoginStep = PendingLoginStep::NewPassword;

pub(crate) async fn show(
    State(login_service): State<LoginService>,
    form_page: FormPage,
) -> ApiResult<Response> {
    Ok(form(&login_service, &form_page, None).await?)
}

pub(crate) async fn submit(
    State(login_service): State<LoginService>,
    Extracted(requester): Extracted<Requester>,
    form_page: FormPage,
    Extracted(params): Extracted<Params>,
) -> ApiResult<Response> {
    let Some(token) = pending_login_cookie::read(&form_page) else {
        return Ok(login::leave_step(&login_service, &form_page, STEP).await?);
    };
    let answer = NewPasswordAnswer {
        token,
        new_password: params.secret("new_password").cloned().unwrap_or_else(|| "".into()),
        sessions: form_page.request.sessions(),
        no_cookie: None,
    };
    let started = match form_page.check(&params) {
        Ok(()) => login_service.finish_with_new_password(&requester, &answer).await,
        Err(error) => Err(error),
    };
    match started {
        Ok(session) => Ok(login::finish_step(&login_service, &form_page, session).await?),
        Err(error) if error.code() == Code::TermsRequired => Ok(login::go_to_terms(&form_page, error)?),
        Err(error) => Ok(form(&login_service, &form_page, Some(error)).await?),
    }
}

async fn form(login_service: &LoginService, form_page: &FormPage, error: Option<Error>) -> Result<Response> {
    let Some(token) = pending_login_cookie::read(form_page) else {
        return login::leave_step(login_service, form_page, STEP).await;
    };
    let Some(user) = login_service.user_of_password_token(&token).await? else {
        return login::leave_step(login_service, form_page, STEP).await;
    };
    let language = form_page.request.language;
    let wrong = match error.as_ref().map(Error::payload) {
        Some(Payload::Fields(fields)) => Some(describe_password_errors(language, fields)),
        _ => None,
    };
    let values = context! {
        email => user.label(),
        wrong => wrong.as_deref(),
        rules => describe_password_rules(language, &login_service.password_policy(form_page.tenant.slug())),
    };
    let Some(error) = error else { return form_page.show(PAGE, values) };
    let told =
        if wrong.is_some() { Some((StatusCode::UNPROCESSABLE_ENTITY, "")) } else { form_error(&error) };
    form_page.show_error(PAGE, values, error, told)
}
