//! The cookie by which an account's devices are known, for the notice of a new device.
//!
//! Only a login sets it. Its first value is derived from the form cookie, so the login knows the value before the browser has it.

use std::time::Duration;

use axum::http::{HeaderMap, HeaderValue, header};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hellojohn_crypto::secret::SecretString;
use hellojohn_service::Result;
use sha2::{Digest as _, Sha256};

use crate::api::social::reads_pages;
use crate::pages::frame::csrf::FORM_COOKIE;
use crate::server::cookies::{CookieRules, value_of};

const COOKIE: &str = "hj_browser";
/// As long as an account remembers a device. Each login renews both.
const LIFE: Duration = Duration::from_secs(180 * 24 * 60 * 60);
/// A SHA-256 hash in base64url.
const LENGTH: usize = 43;

/// The name that this browser has, or gets with its login on a page.
pub(crate) fn read_browser_name(headers: &HeaderMap, is_https: bool) -> Option<SecretString> {
    // Every request comes by here, and programs send no cookies.
    headers.get(header::COOKIE)?;
    // Another host of the domain can set the cookies without the prefix. A proxy may hide that the request came by https.
    let prefixes: &[&str] = if is_https { &["__Host-"] } else { &["__Host-", ""] };
    prefixes.iter().find_map(|prefix| {
        let kept =
            value_of(headers, &format!("{prefix}{COOKIE}")).filter(|name| name.expose().len() == LENGTH);
        kept.or_else(|| {
            let form =
                value_of(headers, &format!("{prefix}{FORM_COOKIE}")).filter(|_| reads_pages(headers))?;
            let hash = Sha256::new_with_prefix(COOKIE).chain_update(form.expose()).finalize();
            Some(SecretString::from(URL_SAFE_NO_PAD.encode(hash)))
        })
    })
}

/// The header that sets or renews the cookie.
pub(crate) fn keep_browser_name(rules: &CookieRules, headers: &HeaderMap) -> Result<Option<HeaderValue>> {
    read_browser_name(headers, rules.is_https())
        .map(|name| rules.set(&rules.own_name(COOKIE), &name, LIFE))
        .transpose()
}
