//! `/account/denied`: says that an application does not allow the user, and whom to ask.

use axum::http::StatusCode;
use axum::response::Response;
use hellojohn_control::documents::GrantType;
use hellojohn_texts::fill;
use minijinja::context;

use super::account_page::AccountPage;
use crate::ApiResult;
use crate::pages::html_page::HtmlPage;
use crate::pages::redirect;

pub(super) async fn show(page: AccountPage) -> ApiResult<Response> {
    // The hint would offer the refused account again.
    let mut request = page.request;
    request.login_hint = None;
    // The user of a device also comes here if an API refuses them.
    let Some(client) = page
        .tenant
        .client()
        .filter(|client| client.access.is_some() || client.grant_types.contains(&GrantType::DeviceCode))
    else {
        return Ok(redirect(&request.target())?);
    };
    let here = request.link_to("account/denied");
    let html = HtmlPage {
        status: StatusCode::FORBIDDEN,
        here: Some(&here),
        ..request.page(Some(&page.tenant), "account_denied_title")
    };
    let values = context! {
        text => fill(request.language, "denied_text", &[("email", page.login.user.label()), ("client", &client.name)]),
        contact => client.access.as_ref().and_then(|access| access.contact.as_deref()),
        another => request.link_to("login"),
        again => request.target(),
        account => request.link_and_return("account", None, None),
    };
    Ok(html.show("account_denied.html", values)?)
}
