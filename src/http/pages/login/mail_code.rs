//! `/code`: takes the code that was mailed to the address in `login_hint`.

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use hellojohn_service::Code;
use hellojohn_service::audit::Requester;
use hellojohn_service::login::LoginService;
use hellojohn_service::oauth::Params;
use minijinja::{Value, context};

use crate::ApiResult;
use crate::pages::frame::form_page::{FormPage, form_error};
use crate::pages::{login, redirect};
use crate::server::extract::Extracted;

const PAGE: &str = "code";

pub(crate) async fn show(page: FormPage) -> ApiResult<Response> {
    Ok(match page.request.login_hint {
        Some(_) => page.show(PAGE, values(&page)),
        None => redirect(&page.request.link_to("login")),
    }?)
}

pub(crate) async fn submit(
    State(login_service): State<LoginService>,
    Extracted(requester): Extracted<Requester>,
    page: FormPage,
    Extracted(params): Extracted<Params>,
) -> ApiResult<Response> {
    let page = FormPage { request: page.request.begin_anew(&requester), ..page };
    let (entry, email) = (page.entry(), page.request.login_hint.as_deref().unwrap_or_default());
    let reached = match (page.check(&params), params.secret("code").filter(|_| params.get("do").is_none())) {
        (Err(error), _) => Err(error),
        (Ok(()), Some(code)) => {
            login_service.log_in_with_mail_code(&requester, &entry, (email, code)).await.map(Some)
        }
        (Ok(()), None) => login_service.send_login_code(&requester, &entry, email).await.map(|()| None),
    };
    Ok(match reached {
        Ok(Some(reached)) => login::go_on(&login_service, &page, reached).await,
        Ok(None) => redirect(&page.request.link_to(PAGE)),
        Err(error) => {
            let told = match error.code() {
                Code::InvalidCredentials => Some((StatusCode::UNAUTHORIZED, "email_code_wrong")),
                _ => form_error(&error),
            };
            page.show_error(PAGE, values(&page), error, told)
        }
    }?)
}

fn values(page: &FormPage) -> Value {
    context! { email => page.request.login_hint.as_deref().unwrap_or_default() }
}
