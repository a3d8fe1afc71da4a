//! Keeps the fragment of a protected site's URL during a login.
//!
//! Browsers carry a fragment through redirects, but not through forms. So `page.js` puts it into a cookie, and the redirect to
//! the site's callback gets it back. The cookie also has the end of the login's `state`, so no other login receives it.

use axum::http::HeaderMap;
use hellojohn_control::documents::PROXY_CALLBACK_PATH;
use percent_encoding::percent_decode_str;

use crate::server::cookies::value_of;

const COOKIE: &str = "hj_fragment";

/// The URL of an authorization response with the kept fragment, if that belongs to this login at a site.
pub(crate) fn with_site_fragment(location: &str, headers: &HeaderMap) -> Option<String> {
    let (_, query) = location.split_once('?').filter(|(uri, _)| uri.ends_with(PROXY_CALLBACK_PATH))?;
    let state = query.split('&').find_map(|pair| pair.strip_prefix("state="))?;
    let cookie = value_of(headers, COOKIE)?;
    let kept = percent_decode_str(cookie.expose()).decode_utf8().ok()?;
    let (end, fragment) = kept.split_once('#')?;
    let fits =
        !end.is_empty() && state.ends_with(end) && fragment.bytes().all(|byte| byte.is_ascii_graphic());
    fits.then(|| format!("{location}#{fragment}"))
}

#[cfg(test)]
mod tests {
    use axum::http::{HeaderValue, header};
    use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_site_fragment_returns_only_to_its_own_login(fragment in "[!-~]{1,30}") {
            let kept = format!("{COOKIE}=345%23{}", utf8_percent_encode(&fragment, NON_ALPHANUMERIC));
            let headers = HeaderMap::from_iter([(header::COOKIE, HeaderValue::from_str(&kept).unwrap())]);
            let own = "https://wiki.example/_hellojohn/callback?code=c&state=12345";
            prop_assert_eq!(with_site_fragment(own, &headers), Some(format!("{own}#{fragment}")));
            for other in [own.replace("345", "346"), own.replace("_hellojohn", "app")] {
                prop_assert_eq!(with_site_fragment(&other, &headers), None);
            }
        }
    }
}
