//! `/` and `/t/{slug}` lead users to their account.

use axum::response::Response;
use hellojohn_texts::text;

use super::frame::html_page::HtmlPage;
use super::frame::page_request::PageRequest;
use super::redirect;
use crate::ApiResult;
use crate::server::extract::PathTenant;

pub(super) async fn show(PathTenant(below): PathTenant, visit: PageRequest) -> ApiResult<Response> {
    if below.is_some() || visit.find_tenant().is_ok() || visit.last_tenant().is_some() {
        return Ok(redirect(&visit.link_to("account"))?);
    }
    let page = HtmlPage { here: Some(""), ..visit.page(None, "home_title") };
    Ok(page.show_message(text(visit.language, "home_text"))?)
}
