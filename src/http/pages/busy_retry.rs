//! Lets the login page try again by itself when the node is busy.
//!
//! A page with status 503 would replace the form, and the password must not be sent back or stored. So `page.js` adds
//! `retry=NUMBER` to the form's URL, and a busy node answers that with 204. The browser stays on the page with its fields.
//! A script cannot read the headers of a navigation, so the wait comes in a cookie. The number tells tabs apart.

use axum::body::Body;
use axum::http::{HeaderValue, StatusCode, Uri, header};
use axum::response::Response;

use crate::api::oauth2;

/// Turns the 503 `busy` of a form into 204, if the page's script has asked for that.
pub(crate) fn keep_page_for_retry(response: &mut Response, uri: &Uri, https: bool) {
    let Some(cookie) = wait_cookie(response, uri, https) else { return };
    *response.status_mut() = StatusCode::NO_CONTENT;
    *response.body_mut() = Body::empty();
    let headers = response.headers_mut();
    headers.remove(header::CONTENT_TYPE);
    headers.remove(header::CONTENT_LENGTH);
    headers.append(header::SET_COOKIE, cookie);
}

fn wait_cookie(response: &Response, uri: &Uri, https: bool) -> Option<HeaderValue> {
    let page: u32 = oauth2::parse_query(uri.query()).ok()?.get("retry")?.parse().ok()?;
    let seconds = response.headers().get(header::RETRY_AFTER)?.to_str().ok()?;
    let secure = if https { "; Secure" } else { "" };
    HeaderValue::try_from(format!("hj_retry={page}.{seconds}; Path=/; Max-Age=120; SameSite=Lax{secure}"))
        .ok()
}
