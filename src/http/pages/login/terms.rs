//! `/terms`: the step of a login in which the user accepts the tenant's terms.

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use hellojohn_service::audit::Requester;
use hellojohn_service::login::{LoginService, PendingLoginStep, TermsAnswer};
use hellojohn_service::oauth::Params;
use hellojohn_service::{Code, Error, Result};
use minijinja::context;

use super::{finish_step, leave_step, pending_login_cookie};
use crate::ApiResult;
use crate::pages::frame::form_page::{FormPage, form_error};
use crate::server::extract::Extracted;

pub(crate) const PAGE: &str = "terms";
const STEP: PendingLoginStep = PendingLoginStep::Terms;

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
        return Ok(leave_step(&login_service, &form_page, STEP).await?);
    };
    let answer = TermsAnswer {
        token,
        version: params.get("version").unwrap_or_default().to_owned(),
        sessions: form_page.request.sessions(),
        no_cookie: None,
    };
    let started = match form_page.check(&params) {
        Ok(()) => login_service.finish_with_terms(&requester, &answer).await,
        Err(error) => Err(error),
    };
    Ok(match started {
        Ok(session) => finish_step(&login_service, &form_page, session).await,
        Err(error) if error.code() == Code::InvalidMfaToken => {
            leave_step(&login_service, &form_page, STEP).await
        }
        Err(error) => form(&login_service, &form_page, Some(error)).await,
    }?)
}

async fn form(login_service: &LoginService, form_page: &FormPage, error: Option<Error>) -> Result<Response> {
    let waiting =
        pending_login_cookie::read(form_page).zip(form_page.tenant.document().settings.terms.as_ref());
    let Some((token, terms)) = waiting else { return leave_step(login_service, form_page, STEP).await };
    let Some(user) = login_service.user_of_terms_token(&token).await? else {
        return leave_step(login_service, form_page, STEP).await;
    };
    let values = context! { email => user.label(), version => terms.version.as_str(), terms_url => terms.url.as_str() };
    let Some(error) = error else { return form_page.show(PAGE, values) };
    let told = match error.code() {
        Code::TermsRequired => Some((StatusCode::CONFLICT, "terms_changed")),
        _ => form_error(&error),
    };
    form_page.show_error(PAGE, values, error, told)
}
