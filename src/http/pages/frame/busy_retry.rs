//! Lets the login page try again by itself when the node is busy or its database is unavailable.
//!
//! A page with status 503 would replace the form, and the password must not be sent back or stored. So `page.js` adds
//! `retry=NUMBER` to the form's URL, and a busy node answers that with 204. The browser stays on the page with its fields.
//! A script cannot read the headers of a navigation, so the wait comes in a cookie. The number tells tabs apart.

use axum::body::Body;
use axum::http::{HeaderValue, StatusCode, Uri, header};
use axum::response::Response;
use hellojohn_service::Code;

use crate::api::oauth2;
use crate::server::middleware::failover::HadEffect;

/// Seconds between two tries during an outage. The script makes only a few.
const OUTAGE_PAUSE: &str = "15";

/// Turns the 503 of a form into 204, if the page's script has asked for that.
pub(crate) fn keep_page_for_retry(response: &mut Response, code: Code, uri: &Uri, https: bool) {
    let Some(cookie) = wait_cookie(response, code, uri, https) else { return };
    *response.status_mut() = StatusCode::NO_CONTENT;
    *response.body_mut() = Body::empty();
    let headers = response.headers_mut();
    headers.remove(header::CONTENT_TYPE);
    headers.remove(header::CONTENT_LENGTH);
    headers.append(header::SET_COOKIE, cookie);
}

fn wait_cookie(response: &Response, code: Code, uri: &Uri, https: bool) -> Option<HeaderValue> {
    let page: u32 = oauth2::parse_query(uri.query()).ok()?.get("retry")?.parse().ok()?;
    let seconds = match code {
        Code::Busy => response.headers().get(header::RETRY_AFTER)?.to_str().ok()?,
        // A wrong password may have been counted already.
        Code::StorageUnavailable if response.extensions().get::<HadEffect>().is_none() => OUTAGE_PAUSE,
        _ => return None,
    };
    let secure = if https { "; Secure" } else { "" };
    HeaderValue::try_from(format!("hj_retry={page}.{seconds}; Path=/; Max-Age=120; SameSite=Lax{secure}"))
        .ok()
}
