//! Security headers for every answer, unless the handler has set its own.

use axum::http::{HeaderMap, HeaderName, HeaderValue, header};

/// An answer of the API loads, frames and submits nothing. Hosted pages set their own policy.
const CSP: &str = "default-src 'none'; frame-ancestors 'none'; base-uri 'none'; form-action 'none'";
/// Two years, as the preload lists ask.
const HSTS: &str = "max-age=63072000; includeSubDomains";

/// Marks a response that any site may show in a frame. It needs its own `Content-Security-Policy`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Frameable;

/// Adds the headers. An answer without `Cache-Control` gets `no-store`, because most answers have tokens, profiles or
/// keys.
pub fn add(headers: &mut HeaderMap, public_https: bool) {
    absent(headers, header::CONTENT_SECURITY_POLICY, const { HeaderValue::from_static(CSP) });
    absent(headers, header::X_FRAME_OPTIONS, const { HeaderValue::from_static("DENY") });
    absent(headers, header::X_CONTENT_TYPE_OPTIONS, const { HeaderValue::from_static("nosniff") });
    absent(headers, header::REFERRER_POLICY, const { HeaderValue::from_static("no-referrer") });
    if public_https {
        absent(headers, header::STRICT_TRANSPORT_SECURITY, const { HeaderValue::from_static(HSTS) });
    }
    if !headers.contains_key(header::CACHE_CONTROL) {
        no_store(headers);
    }
}

/// `Cache-Control: no-store` and `Pragma: no-cache`, whatever was set before.
pub fn no_store(headers: &mut HeaderMap) {
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    headers.insert(header::PRAGMA, HeaderValue::from_static("no-cache"));
}

fn absent(headers: &mut HeaderMap, name: HeaderName, value: HeaderValue) {
    headers.entry(name).or_insert(value);
}
