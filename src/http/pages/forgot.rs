//! `/forgot`: mails a link that sets a new password. The answer does not tell whether the account exists.

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use hellojohn_service::Code;
use hellojohn_service::audit::Requester;
use hellojohn_service::login::{LinkRequest, LoginService};
use hellojohn_service::oauth::Params;
use minijinja::{Value, context};

use super::form_page::{FormPage, form_error};
use crate::ApiResult;
use crate::server::extract::Extracted;

pub(super) async fn show(State(accounts): State<LoginService>, desk: FormPage) -> ApiResult<Response> {
    if !accounts.sends_links(desk.tenant.slug()) {
        return Ok(desk.show_message("forgot_title", "forgot_impossible")?);
    }
    Ok(desk.show("forgot", values(desk.request.login_hint.as_deref()))?)
}

pub(super) async fn submit(
    State(accounts): State<LoginService>,
    Extracted(requester): Extracted<Requester>,
    desk: FormPage,
    Extracted(params): Extracted<Params>,
) -> ApiResult<Response> {
    let asked = LinkRequest {
        tenant: desk.tenant.slug().clone(),
        client_id: desk.request.client_id.clone(),
        email: params.get("email").unwrap_or_default().to_owned(),
    };
    let mailed = match desk.check(&params) {
        Ok(()) => accounts.request_password_reset(&requester, &asked).await,
        Err(error) => Err(error),
    };
    let desk = desk.with_typed_address(&params);
    let Err(error) = mailed else { return Ok(desk.show_mailed("forgot", "forgot_sent")?) };
    let told = match error.code() {
        Code::ValidationFailed => Some((StatusCode::UNPROCESSABLE_ENTITY, "email_wrong")),
        _ => form_error(&error),
    };
    Ok(desk.show_error("forgot", values(Some(&asked.email)), error, told)?)
}

fn values(email: Option<&str>) -> Value {
    context! { email => email.unwrap_or_default() }
}
