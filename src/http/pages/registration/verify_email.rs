//! `/verify-email`: confirms an email address with a button.

use axum::extract::State;
use axum::response::Response;
use hellojohn_service::audit::Requester;
use hellojohn_service::oauth::{PageTenant, Params};
use hellojohn_service::registration::RegistrationService;
use hellojohn_service::{Code, Result};
use hellojohn_texts::{fill, text};
use minijinja::context;

use super::mailed_link::{self, MailedLinkQuery, invalid_link_page};
use crate::ApiResult;
use crate::pages::frame::html_page::HtmlPage;
use crate::pages::frame::page_request::PageRequest;
use crate::pages::frame::page_step::PageStep;
use crate::pages::required_field;
use crate::server::extract::{Extracted, PathTenant, Query};

/// The page that mails a new link.
const NEW: &str = "account";

pub(crate) async fn show(
    PathTenant(below): PathTenant,
    visit: PageRequest,
    Query(MailedLinkQuery { token }): Query<MailedLinkQuery>,
) -> ApiResult<Response> {
    if visit.step == Some(PageStep::Done) {
        return Ok(show_done(&visit)?);
    }
    let token = token.and_then(|token| mailed_link::parse_token(below.as_ref(), &token));
    let Some(token) = token else { return Ok(invalid_link_page(visit, None, NEW)?) };
    let (action, here) = (visit.link_to("verify-email"), mailed_link::address_of(&token));
    let visit = visit.on_kept_way(token.tenant(), None);
    let hosted = visit.find_tenant().ok();
    let page = HtmlPage { here: Some(&here), ..visit.page(hosted.as_ref(), "verify_title") };
    Ok(page.show("verify_email.html", context! { token => token.expose(), action })?)
}

pub(crate) async fn confirm(
    State(registration_service): State<RegistrationService>,
    Extracted(requester): Extracted<Requester>,
    PathTenant(below): PathTenant,
    visit: PageRequest,
    Extracted(params): Extracted<Params>,
) -> ApiResult<Response> {
    let sent = required_field(&params, "token")?;
    let Some(token) = mailed_link::parse_token(below.as_ref(), &sent) else {
        return Ok(invalid_link_page(visit, None, NEW)?);
    };
    let shown = match registration_service.verify_email(&requester, &sent, &visit.sessions()).await {
        Ok(client_id) => show_done(&visit.on_kept_way(token.tenant(), client_id.as_ref())),
        Err(error) if error.code() == Code::InvalidMailToken => invalid_link_page(visit, Some(&token), NEW),
        Err(error) => Err(error),
    };
    Ok(shown?)
}

/// The URL and the words of the link: to the login that this browser has begun, else to the application, else to the account.
fn link_onward(visit: &PageRequest, hosted: Option<&PageTenant>) -> (String, String) {
    if visit.return_to.is_none()
        && let Some(hosted) = hosted
        && let Some(client) = hosted.client().filter(|client| client.enabled)
        && let Some(url) = visit.oauth.end_of_invitation(hosted)
    {
        let words = fill(visit.language, "to_client", &[("client", client.name.as_str())]);
        return (visit.link_to_application(url), words);
    }
    let words = text(visit.language, if visit.return_to.is_some() { "go_on" } else { "to_account" });
    (visit.target(), words.to_owned())
}

fn show_done(visit: &PageRequest) -> Result<Response> {
    let (language, hosted) = (visit.language, visit.find_tenant().ok());
    let (link, words) = link_onward(visit, hosted.as_ref());
    let here = visit.link_to_step("verify-email", PageStep::Done);
    let page = HtmlPage { here: Some(&here), ..visit.page(hosted.as_ref(), "verify_done_title") };
    page.show_link(text(language, "verify_done_text"), &link, &words)
}
