//! `/account/denied`: says that an application does not allow the user, and whom to ask.

use axum::http::StatusCode;
use axum::response::Response;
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
    let Some((client, access)) =
        page.tenant.client().and_then(|client| Some((client, client.access.as_ref()?)))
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
        contact => access.contact.as_deref(),
        another => request.link_to("login"),
        again => request.target(),
        account => request.link_and_return("account", None, None),
    };
    Ok(html.show("account_denied.html", values)?)
}
