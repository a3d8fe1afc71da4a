//! An answer that the browser posts to the client (OAuth 2.0 Form Post Response Mode §2). Without scripts there is
//! a button.

use axum::response::Response;
use hellojohn_service::Result;
use hellojohn_service::oauth::AuthorizationResponse;
use hellojohn_texts::{Language, text};
use minijinja::context;

use crate::pages::frame::html_page::HtmlPage;

/// The page that posts the answer.
///
/// # Errors
/// `internal` for an address that cannot be put into a header. Registered ones can.
pub(crate) fn post_back(back: &AuthorizationResponse, language: Language) -> Result<Response> {
    post_form(&back.redirect_uri, &back.params, language)
}

/// The page that posts any fields.
pub(crate) fn post_form(to: &str, fields: &[(&'static str, String)], language: Language) -> Result<Response> {
    let page = HtmlPage { posts_to: Some(to), ..HtmlPage::new(language, None, text(language, "one_moment")) };
    page.show("form_post.html", context! { fields => fields.to_vec() })
}
