//! A step of a login that finds the user logged in, by another tab or after the back button.
//!
//! Such a page never leads on by itself. That would hold users who go back, and could loop.

use axum::response::Response;
use hellojohn_service::Result;
use hellojohn_service::audit::Requester;
use hellojohn_service::login::LoginService;
use hellojohn_service::oauth::{AuthorizeInput, PageTenant};
use hellojohn_service::sessions::BrowserUser;
use hellojohn_texts::{fill, text};
use minijinja::{Value, context};

use crate::pages::frame::form_page::FormPage;
use crate::pages::frame::html_page::HtmlPage;
use crate::pages::frame::page_request::PageRequest;

/// The user who is logged in at this browser.
pub(crate) async fn find_user(
    login_service: &LoginService,
    form_page: &FormPage,
) -> Result<Option<BrowserUser>> {
    match form_page.request.sessions().of(form_page.tenant.slug()) {
        Some(token) => login_service.sessions().browser_user(token, form_page.request.ip).await,
        None => Ok(None),
    }
}

/// The page of a step that is finished. Its button leads to `link`.
pub(crate) fn show_logged_in(
    request: &PageRequest,
    tenant: &PageTenant,
    login: &BrowserUser,
    link: &str,
) -> Result<Response> {
    let language = request.language;
    let words = fill(language, "account_as", &[("email", login.user.label())]);
    HtmlPage::new(language, Some(tenant), text(language, "login_title")).show_link(
        &words,
        link,
        text(language, "go_on"),
    )
}

/// The value `session` of `continue_as.html`, if the browser's session suffices for the page's target.
pub(crate) async fn offer_session(
    login_service: &LoginService,
    requester: &Requester,
    form_page: &FormPage,
) -> Option<Value> {
    // The form works without the offer, also during an outage.
    Box::pin(find_offer(login_service, requester, form_page))
        .await
        .inspect_err(|error| tracing::debug!(?error, "the login page could not check the browser's session"))
        .ok()?
}

async fn find_offer(
    login_service: &LoginService,
    requester: &Requester,
    form_page: &FormPage,
) -> Result<Option<Value>> {
    let request = &form_page.request;
    if request.asks_again {
        return Ok(None);
    }
    let login = find_user(login_service, form_page).await?;
    let Some(login) = login.filter(|login| !request.two_factors || login.has_both_factors()) else {
        return Ok(None);
    };
    let link = match request.authorization_request().ok() {
        Some((path, params)) => {
            let sessions = request.sessions();
            let asked = AuthorizeInput {
                impersonation: None,
                requester,
                path,
                params: &params,
                sessions: &sessions,
                browser: request.form_cookie.cookie(),
                bearer: None,
                consent_answer: None,
            };
            let target = request.oauth.resume_with_session(&asked).await?;
            target.map(|target| request.relative(target.as_str()))
        }
        None => Some(request.target()),
    };
    Ok(link.map(|link| context! { link, email => login.user.label() }))
}
