//! `/recover`: keeps a recovery link in a cookie and leads to the login. `/mfa` then takes the link for the second factor.

use std::time::Duration;

use axum::http::{HeaderValue, StatusCode, header};
use axum::response::Response;
use hellojohn_crypto::opaque_token::{OpaqueToken, TokenKind};
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::factors::sent_code::CodePurpose;
use hellojohn_domain::login::return_to::ReturnTo;
use hellojohn_service::{Error, Result};
use hellojohn_texts::text;

use crate::ApiResult;
use crate::pages::frame::form_page::FormPage;
use crate::pages::frame::html_page::HtmlPage;
use crate::pages::registration::mailed_link::MailedLinkQuery;
use crate::server::cookies::held_in;
use crate::server::extract::Query;

const COOKIE: &str = "hj_recovery";

pub(crate) async fn show(
    mut form_page: FormPage,
    Query(MailedLinkQuery { token }): Query<MailedLinkQuery>,
) -> ApiResult<Response> {
    // A trusted device would skip the step that takes the link.
    form_page.request.two_factors = true;
    let FormPage { request, tenant } = &form_page;
    let token = token.and_then(|token| OpaqueToken::parse_of(TokenKind::RecoveryLink, token.expose()).ok());
    let Some(token) = token.filter(|token| token.tenant() == tenant.slug()) else {
        let page =
            HtmlPage { status: StatusCode::BAD_REQUEST, ..request.page(Some(tenant), "link_dead_title") };
        return Ok(page.show_message(text(request.language, "recover_dead"))?);
    };
    let security =
        format!("/t/{}/account/security", tenant.slug()).parse::<ReturnTo>().map_err(Error::internal)?;
    let mut response = request.page(Some(tenant), "recover_title").show_link(
        text(request.language, "recover_text"),
        &request.link_to_new_login_and_return(None, Some(&security)),
        text(request.language, "log_in"),
    )?;
    let cookie = set_cookie(&form_page, token.secret(), CodePurpose::RecoveryLink.life())?;
    response.headers_mut().append(header::SET_COOKIE, cookie);
    Ok(response)
}

/// The token of the link that this browser has opened in this tenant.
pub(crate) fn read(form_page: &FormPage) -> Option<OpaqueToken> {
    let FormPage { request, tenant } = form_page;
    let held = held_in(&request.headers, &request.rules.own_name(COOKIE), TokenKind::RecoveryLink);
    held.of(tenant.slug()).cloned()
}

/// Lets the browser forget the link, if it has one.
pub(super) fn forget(form_page: &FormPage, mut response: Response) -> Result<Response> {
    if read(form_page).is_some() {
        let cookie = set_cookie(form_page, &SecretString::from(""), Duration::ZERO)?;
        response.headers_mut().append(header::SET_COOKIE, cookie);
    }
    Ok(response)
}

fn set_cookie(form_page: &FormPage, value: &SecretString, life: Duration) -> Result<HeaderValue> {
    let rules = &form_page.request.rules;
    rules.set(&rules.own_name(COOKIE), value, life)
}
