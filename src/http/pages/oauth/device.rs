//! `/device`: asks for the code that a device shows (RFC 8628 §3.3). The consent page then asks the user, and leads back here.

use axum::extract::RawQuery;
use axum::http::StatusCode;
use axum::response::Response;
use hellojohn_service::audit::Requester;
use hellojohn_service::{Code, Error, Result};
use hellojohn_texts::text;
use minijinja::context;

use crate::ApiResult;
use crate::api::oauth2;
use crate::pages::frame::form_page::{FormPage, form_error};
use crate::pages::frame::html_page::HtmlPage;
use crate::server::extract::Extracted;

pub(crate) async fn show(
    Extracted(requester): Extracted<Requester>,
    page: FormPage,
    RawQuery(query): RawQuery,
) -> ApiResult<Response> {
    let params = oauth2::parse_query(query.as_deref())?;
    let FormPage { request, tenant } = &page;
    if params.get("answered").is_some() {
        let (title, words) = match params.get("error") {
            None => ("device_allowed_title", "device_allowed"),
            Some("invalid_grant") => return Ok(show_form(&page, "", Some(Code::InvalidLoginCode.into()))?),
            Some(_) => ("device_denied_title", "device_denied"),
        };
        return Ok(request.page(Some(tenant), title).show_message(text(request.language, words))?);
    }
    let Some(typed) = params.get("user_code") else { return Ok(show_form(&page, "", None)?) };
    match request.oauth.find_device_request(&requester, tenant.document(), typed).await {
        Ok(path) => {
            let onward = request.relative(&path);
            Ok(HtmlPage { go_to: Some(&onward), ..request.page(Some(tenant), "one_moment") }
                .show_message("")?)
        }
        Err(error) => Ok(show_form(&page, typed, Some(error))?),
    }
}

fn show_form(page: &FormPage, typed: &str, error: Option<Error>) -> Result<Response> {
    // The form replaces the query, so the path names the tenant.
    let values =
        context! { typed, target => page.request.relative(&format!("/t/{}/device", page.tenant.slug())) };
    let Some(error) = error else { return page.show("device", values) };
    let told = match error.code() {
        Code::InvalidLoginCode => Some((StatusCode::BAD_REQUEST, "device_wrong")),
        _ => form_error(&error),
    };
    page.show_error("device", values, error, told)
}
